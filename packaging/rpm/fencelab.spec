# `cargo xtask package` fills in the words in braces from manifest.toml, and passes the folder with the files as `tree`.
%global debug_package %{nil}
%global _build_id_links none
%global __os_install_post %{nil}

Name:           {name}
Version:        {version}
Release:        1
Summary:        {summary}
License:        MIT OR Apache-2.0
Group:          System/Clustering
Conflicts:      {conflicts}

%description
{description}

%install
cp -a %{tree}/. %{buildroot}

%files
%license /usr/share/licenses/{name}
%doc /usr/share/man/man1/*
{files}
