#!/bin/sh
# build.sh DIR: builds a release without any credential. DIR/files gets the downloads, and DIR/image the image for both
# architectures as an OCI layout.
set -eu
. "$(dirname "$0")/context.sh"
files=$out/files

build_packages() {
  export WEAVE_IMAGE="$image:$version"
  for architecture in amd64 arm64; do
    package=$(sh deploy/debian/build.sh "$files" $architecture)
    dpkg-deb --extract "$package" "$work/$architecture"
    sh deploy/package/glibc.sh --portable "$work/$architecture"
    cp "$work/$architecture/usr/share/doc/weave/sbom.cdx.json" "${package%.deb}.cdx.json"
    sh deploy/rpm/build.sh "$files" "$package"
    sh deploy/archive/build.sh "$files" "$package"
  done
}

build_image() {
  images() { podman --root "$work/storage" --runroot "$work/run" --storage-driver vfs --events-backend none "$@"; }
  images manifest create weave
  for architecture in amd64 arm64; do
    sh deploy/image/rootfs.sh "$work/tree" "$files/weave_${version}_$architecture.deb"
    tar -C "$work/tree" --numeric-owner --xattrs -cf "$work/tree.tar" .
    images import --quiet --arch $architecture --change 'CMD ["weave", "--help"]' \
      --change 'ENV PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin' \
      --change "LABEL org.opencontainers.image.source=$repository" --change "LABEL org.opencontainers.image.version=$version" \
      "$work/tree.tar" "localhost/weave-$architecture"
    images manifest add weave "containers-storage:localhost/weave-$architecture"
    rm -r "$work/tree" "$work/tree.tar"
  done
  images manifest push --quiet --all --format oci weave "oci:$out/image"
  digest=$(digest_of "oci:$out/image")
}

# The chart and the manifest name the image by its digest, so their checksums cover the image too.
build_chart_and_manifest() {
  name_image() { sed "s|image: weave:latest\$|image: $image:$version@$digest|" "$@"; }
  cp -r deploy/helm/weave "$work/chart"
  name_image -i "$work/chart/values.yaml"
  helm package "$work/chart" --destination "$files"
  name_image deploy/kubernetes/weave.yaml >"$files/weave.yaml"
}

# Writes a release candidate's version into the sources, from which every package takes it, until this script exits.
stamp_version() {
  tar -cf "$work/unstamped.tar" package.json deploy/helm/weave/Chart.yaml
  trap 'tar -xf "$work/unstamped.tar"; rm -rf "$work"' EXIT
  trap 'exit 130' HUP INT TERM
  sed -i "s/^  \"version\": .*/  \"version\": \"$version\",/" package.json
  sed -Ei "s/^(version|appVersion): .*/\1: $version/" deploy/helm/weave/Chart.yaml
}

[ ! -e "$out" ] || [ -z "$(ls -A "$out")" ] || fail 73 "$out is not empty"
./weave --install dev
sh deploy/helm/clients.sh

if $is_candidate; then stamp_version; fi
build_packages
build_image
build_chart_and_manifest
renamed=$(find "$files" -type f -name '*[!A-Za-z0-9._-]*')
[ -z "$renamed" ] || fail 65 "GitHub would rename $renamed, which breaks its checksum. Use only letters, digits and ._- in names"
echo "built $tag in $out"
