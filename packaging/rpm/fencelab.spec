# `cargo xtask package` builds the programs, and passes their files as `tree` and the version as `release_version`.
%global debug_package %{nil}
%global _build_id_links none
%global __os_install_post %{nil}

Name:           fencelab
Version:        %{release_version}
Release:        1
Summary:        Test lab for the fence agents of high-availability clusters
License:        MIT OR Apache-2.0
Group:          System/Clustering

%description
fencelab emulates fencing devices (BMCs, power strips, management consoles),
tests fence agents against them, and judges an agent by what the plugs really
did. It also records real devices, and measures cluster interconnects.

The program fence-agents holds native agents for IPMI, SNMP, telnet and SSH.
It installs none of them under the name of an agent, so that the packages
fence-agents-* can be installed at the same time.

%install
cp -a %{tree}/. %{buildroot}

%files
%license /usr/share/licenses/fencelab
/usr/bin/fence-agents
/usr/bin/fencelab
/usr/bin/fencelab-fenced
/usr/bin/fencelab-kdump
/usr/lib/systemd/system/fencelab-*.service
/usr/share/fencelab
/usr/share/bash-completion/completions/fencelab
/usr/share/fish/vendor_completions.d/fencelab.fish
/usr/share/zsh/site-functions/_fencelab
%doc /usr/share/man/man1/*
