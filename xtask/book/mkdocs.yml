# The manual as a site: `cargo xtask book`. The chapters are in docs/SUMMARY.md.
site_name: fencelab
site_description: Test fence agents, devices and clusters, and judge them by the true power state.
docs_dir: ../../docs
site_dir: ../../target/book
hooks: [hooks.py]
extra_css: [book.css]

# The pages then have the same relative paths as in the repository.
use_directory_urls: false
exclude_docs: |
  /SUMMARY.md
# Their folder has an index.
not_in_nav: |
  /findings/

validation:
  omitted_files: warn
  absolute_links: warn
  unrecognized_links: warn
  anchors: warn

theme:
  name: material
  # Nothing is loaded from other servers.
  font: false
  icon: { logo: material/power-plug }
  # The examples and tables need the room of a second sidebar, so a page's headings are a part of the navigation.
  features: [content.code.copy, navigation.footer, search.highlight, toc.integrate]
  palette:
    - media: "(prefers-color-scheme: light)"
      scheme: default
      primary: teal
    - media: "(prefers-color-scheme: dark)"
      scheme: slate
      primary: teal

plugins:
  - search:
      # Names such as `power_wait` stay whole, and options are found without their hyphens. The names of agents are
      # split, or the word "fence" would match each of them, and find only lists of agents.
      separator: '[\s\-,;:!?=\[\]()"`/]+|\.(?!\d)|(?<=fence)_'
      # By default, one word in a title outweighs all the others in a text.
      fields:
        title: { boost: 8.0 }

markdown_extensions:
  - md_in_html
  - pymdownx.highlight
  - pymdownx.superfences
  - tables
  - toc:
      permalink: true
      # The anchors are those of GitHub, so that one link works in both places.
      slugify: !!python/object/apply:pymdownx.slugs.slugify { kwds: { case: lower } }
