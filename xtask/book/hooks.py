"""Makes a book of pages that are written to be read in the repository.

The chapters come from docs/SUMMARY.md, which may also name pages outside docs. A link to any other file of the
repository leads to its web page, below the address in FENCELAB_SOURCE_URL. Without that address it becomes text.
The generated parts of the reference come from the folder in FENCELAB_GENERATED_PAGES.
"""

import logging
import os
import posixpath
import re
from pathlib import Path
from typing import Any, Union

from mkdocs.config.defaults import MkDocsConfig
from mkdocs.structure.files import File, Files
from mkdocs.structure.pages import Page

ROOT = Path(__file__).resolve().parents[2]
# The folder of the book for the pages outside docs.
OUTSIDE = "repository"
# A search for a word should find the page that explains it before a page that merely has it.
SEARCH_WEIGHTS = {
    "findings/reports.md": 0.0,
    "findings/": 0.4,
    "design.md": 0.3,
    "safety.md": 0.5,
    # These two have so many words that they match almost any question.
    f"{OUTSIDE}/transcripts/catalogue.md": 0.1,
    "reference/commands.md": 0.5,
    # The search takes the word "fence" for the beginning of each of its names.
    "reference/environment.md": 0.1,
    f"{OUTSIDE}/lab/REPORTS.md": 0.5,
    f"{OUTSIDE}/CHANGELOG.md": 0.3,
    f"{OUTSIDE}/": 0.6,
}

# The line of a page below which the book has generated text.
GENERATED = "<!-- In the book, the rest of this page is generated. -->"

ENTRY = re.compile(r"- \[(?P<title>.+?)\]\((?P<path>[^)#]+)\)")
# Code comes first, so that nothing in it is taken for a link.
CODE_OR_LINK = re.compile(
    r"^ *(?P<fence>`{3,}).*?^ *(?P=fence)|`[^`\n]+`|\[(?P<text>(?:`[^`\n]+`|[^\]`])*)\]\((?P<target>[^)\s]+)\)",
    re.MULTILINE | re.DOTALL,
)

log = logging.getLogger("mkdocs.hooks")


def read_chapters() -> "dict[str, list[tuple[str, str]]]":
    """Returns the titles of the pages of each chapter, with their paths in the repository."""
    chapters: dict[str, list[tuple[str, str]]] = {}
    for section in (ROOT / "docs/SUMMARY.md").read_text(encoding="utf-8").split("\n## ")[1:]:
        name, _, entries = section.partition("\n")
        chapters[name] = [(title, posixpath.normpath(f"docs/{path}")) for title, path in ENTRY.findall(entries)]
    return chapters


def path_in_book(path: str) -> str:
    """Returns where a file of the repository is in the book."""
    return path.removeprefix("docs/") if path.startswith("docs/") else f"{OUTSIDE}/{path}"


def path_in_repository(path: str) -> str:
    """Returns where a file of the book is in the repository."""
    return path.removeprefix(f"{OUTSIDE}/") if path.startswith(f"{OUTSIDE}/") else f"docs/{path}"


def on_config(config: MkDocsConfig) -> None:
    """Sets the navigation."""
    navigation: list[dict[str, Any]] = [{"Welcome": "README.md"}]
    for name, pages in read_chapters().items():
        navigation.append({name: [{title: path_in_book(path)} for title, path in pages]})
    config.nav = navigation


def on_files(files: Files, config: MkDocsConfig) -> None:
    """Adds the style sheet, and the pages outside docs."""
    files.append(File.generated(config, "book.css", abs_src_path=str(ROOT / "xtask/book/book.css")))
    for pages in read_chapters().values():
        for _, path in pages:
            if not path.startswith("docs/"):
                files.append(File.generated(config, path_in_book(path), abs_src_path=str(ROOT / path)))


def on_page_markdown(markdown: str, page: Page, files: Files, **_: object) -> str:
    """Sets the weight of a page in the search, and adapts its text to the book."""
    own = page.file.src_uri
    weight = next((weight for start, weight in SEARCH_WEIGHTS.items() if own.startswith(start)), 1.0)
    page.meta["search"] = {"boost": weight} if weight else {"exclude": True}

    return CODE_OR_LINK.sub(lambda found: adapt(found, own, files), with_generated_text(markdown, own))


def with_generated_text(markdown: str, page: str) -> str:
    """Returns the text of a page with the part that was generated for it, if it has one."""
    written, mark, _ = markdown.partition(GENERATED)
    if not mark:
        return markdown

    generated = Path(os.environ["FENCELAB_GENERATED_PAGES"]) / posixpath.basename(page)
    return written + generated.read_text(encoding="utf-8")


def adapt(found: "re.Match[str]", page: str, files: Files) -> str:
    """Returns a piece of code or a link as the book needs it."""
    if found["fence"]:
        return found[0]
    if not found["target"]:
        # In a table, GitHub needs this backslash even in code, and MkDocs would show it.
        line = found.string[found.string.rfind("\n", 0, found.start()) + 1 :]
        return found[0].replace("\\|", "|") if line.startswith("|") else found[0]

    target = link_target(found["target"], page, files)
    return f"[{found['text']}]({target})" if target else found["text"]


def link_target(link: str, page: str, files: Files) -> Union[str, None]:
    """Returns where a link of a page leads in the book, or None if that has no address."""
    name, mark, anchor = link.partition("#")
    if not name or "://" in name:
        return link

    path = posixpath.normpath(posixpath.join(posixpath.dirname(path_in_repository(page)), name))
    if path == "docs/SUMMARY.md":
        path = "docs/README.md"
    if files.get_file_from_path(path_in_book(path)):
        return posixpath.relpath(path_in_book(path), posixpath.dirname(page) or ".") + mark + anchor

    if not (ROOT / path).exists():
        log.warning("%s has a link to %s, which does not exist", path_in_repository(page), path)
    source = os.environ.get("FENCELAB_SOURCE_URL")
    return f"{source}/{path}{mark}{anchor}" if source else None
