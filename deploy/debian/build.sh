#!/bin/sh
# build.sh DIR [ARCHITECTURE]: builds weave's Debian package in DIR, by default for this machine's architecture. The rpm
# and the archive are made from it. The same commit gives the same package, byte for byte.
set -eu
case "$#:${2:-}" in 1: | 2:amd64 | 2:arm64) ;; *) echo "usage: build.sh DIR [ARCHITECTURE]" >&2; exit 64 ;; esac
mkdir -p "$1"
out=$(readlink -f "$1")
cd "$(dirname "$0")/../.."
SOURCE_DATE_EPOCH=${SOURCE_DATE_EPOCH:-$(git log -1 --format=%ct 2>/dev/null || date +%s)}
export SOURCE_DATE_EPOCH
architecture=${2:-$(dpkg --print-architecture)}
version=$(sed -n 's/^  "version": "\(.*\)",/\1/p' package.json)
umask 022
tree=$(mktemp -d)
work=$(mktemp -d)
trap 'rm -rf "$tree" "$work"' EXIT
chmod 755 "$tree"
# SELinux lets systemd run programs below /usr/libexec as services, but not those below /usr/lib.
place=$tree/usr/libexec/weave
share=$tree/usr/share
units=$tree/usr/lib/systemd/system
mkdir -p "$place/node_modules" "$tree/usr/bin" "$share/doc/weave" "$share/man/man1" "$share/bash-completion/completions" \
  "$share/zsh/vendor-completions" "$share/fish/vendor_completions.d" "$units" "$tree/DEBIAN"

# Download the version of Node that the lock file names, and keep only its executable and its licence file.
node=node-linux-$(echo "$architecture" | sed s/amd64/x64/)
cp package-lock.json "$work"
printf '{"dependencies": {"%s": "*"}}' "$node" >"$work/package.json"
# --force allows a package for another processor. Debian's npm is too old for --cpu, and needs NODE_PATH if the
# pinned Node comes first in PATH.
(cd "$work" && NODE_PATH=/usr/share/nodejs npm install --no-save --force --ignore-scripts --prefer-offline --no-audit --no-fund) >&2
mkdir -p "$place/node_modules/$node/bin"
cp "$work/node_modules/$node/LICENSE" "$place/node_modules/$node/"
install -m 755 "$work/node_modules/$node/bin/node" "$place/node_modules/$node/bin/"

sh deploy/package/build.sh "$place" "$architecture"
# Strip Node's symbols, which take 18 MB. For a cross-build, the line above has installed the matching `strip`.
"$(echo "$architecture" | sed 's/amd64/x86_64/; s/arm64/aarch64/')-linux-gnu-strip" "$place/node_modules/$node/bin/node"
ln -s ../libexec/weave/weave "$tree/usr/bin/weave"
mkdir -p "$tree/usr/libexec/netavark"
ln -s ../weave/build/weave-cni "$tree/usr/libexec/netavark/weave"
for unit in deploy/systemd/*.service; do
  sed -e "s|@root@|/usr/libexec/weave|g" "$unit" >"$units/${unit##*/}"
done
libraries=$(sed -En 's,.*"purl": "[^#]*/((boring|libc6|libsodium)[^"#]*).*,\1,p' "$place/sbom.cdx.json" | paste -sd,)
printf '%s\n' '# An upgrade restarts this unit only if the version of BoringSSL, glibc or libsodium changes.' \
  "Environment=WEAVE_LIBRARIES=$libraries" >>"$units/weave-datapath.service"
./weave completion bash >"$share/bash-completion/completions/weave"
./weave completion zsh >"$share/zsh/vendor-completions/_weave"
./weave completion fish >"$share/fish/vendor_completions.d/weave.fish"
install -D -m 644 -t "$share/weave" weave-cli/mesh-file/mesh.schema.json
install -D -m 644 -t "$tree/usr/lib/systemd/network" deploy/neighbours/00-weave.network
install -D -m 644 -t "$tree/usr/lib/NetworkManager/conf.d" deploy/neighbours/weave.conf
# Move the manual pages and the documentation to Debian's standard locations.
mv "$place"/man/*.1 "$share/man/man1/"
gzip -9n "$share"/man/man1/*.1
about=$share/doc/weave
mkdir "$about/deploy"
mv "$place/deploy/monitoring" "$place/deploy/cloud-init" "$about/deploy/"
mv "$place/README.md" "$place/CHANGELOG.md" "$place/docs" "$place/sbom.cdx.json" "$about/"
cat "$place/LICENSE" "$place/third-party-licenses.txt" >"$about/copyright"
rm -r "$place/LICENSE" "$place/third-party-licenses.txt" "$place/man" "$place/deploy/systemd"

minimum=$(sh deploy/package/glibc.sh "$place")
for script in preinst postinst prerm postrm; do install -m 755 "deploy/debian/$script" "$tree/DEBIAN/$script"; done
# 0.3.0~rc.1 sorts before 0.3.0. The file's name keeps the hyphen, because GitHub renames downloads that contain a tilde.
sed -e "s/@version@/$(echo "$version" | tr - '~')/" -e "s/@architecture@/$architecture/" \
  -e "s/@glibc@/${minimum% *}/" -e "s/@gcc@/${minimum#* }/" \
  -e "s/@size@/$(du -sk --apparent-size --exclude=DEBIAN "$tree" | cut -f1)/" deploy/debian/control >"$tree/DEBIAN/control"
find "$tree" -exec touch -hd "@$SOURCE_DATE_EPOCH" {} +
dpkg-deb --root-owner-group -Zzstd -z9 --build "$tree" "$out/weave_${version}_$architecture.deb" >&2
echo "$out/weave_${version}_$architecture.deb"
