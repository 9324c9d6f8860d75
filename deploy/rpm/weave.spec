# build.sh sets the macros weave_version, glibc, gcc and deploy, and unpacks the files.

# Leave the files as they are, and record nothing of the machine that builds.
%global __os_install_post %{nil}
%global _build_id_links none
%global _buildhost localhost
%global use_source_date_epoch_as_buildtime 1
%global clamp_mtime_to_source_date_epoch 1
%global _binary_payload w9.zstdio
# SHA-256.
%global _binary_filedigest_algorithm 8

Name: weave
Version: %{weave_version}
Release: 1
Summary: Container network without a central server
License: Apache-2.0
AutoReqProv: no
Requires: glibc >= %{glibc}, libstdc++ >= %{gcc}
Requires: gzip, iproute, iputils, libatomic, procps-ng, tar, util-linux
Suggests: nftables, tcpdump

%description
Routers on each host find each other, share one range of addresses, and carry
containers' traffic over an encrypted mesh.

%install
mv %{_topdir}/tree/usr %{buildroot}/
mv %{buildroot}/usr/share/zsh/vendor-completions %{buildroot}/usr/share/zsh/site-functions

%post
# rpm passes the number of installed versions; dpkg passes the previous version.
if [ "$1" = 1 ]; then set -- configure ''; else set -- configure previous; fi
%include %{deploy}/debian/postinst

%preun
[ "$1" = 0 ] || exit 0
systemctl --quiet disable weave.service 2>/dev/null || true
set -- remove
%include %{deploy}/debian/prerm

%postun
[ ! -d /run/systemd/system ] || systemctl daemon-reload

%files
/usr/bin/weave
/usr/lib/NetworkManager/conf.d/weave.conf
/usr/lib/systemd/network/00-weave.network
/usr/lib/systemd/system/*
/usr/libexec/netavark
/usr/libexec/weave
/usr/share/bash-completion/completions/*
/usr/share/fish/vendor_completions.d/*
/usr/share/zsh/site-functions/*
/usr/share/doc/weave
/usr/share/man/man1/*
/usr/share/weave
