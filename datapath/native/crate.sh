#!/bin/sh
# crate.sh NAME VERSION SHA256: prints the path of that crate's archive. cargo downloads it if necessary; nothing of it is run.
set -eu

find_archive() {
  for archive in "${CARGO_HOME:-$HOME/.cargo}"/registry/cache/*/"$1-$2.crate"; do
    [ -e "$archive" ] && return
  done
  return 1
}

if ! find_archive "$1" "$2"; then
  # `cargo info` downloads a crate without its dependencies. Debian 12 has such a recent cargo as cargo-web.
  if ! cargo info --help >/dev/null 2>&1; then
    package=cargo
    ! grep -qsx VERSION_CODENAME=bookworm /etc/os-release || package=cargo-web
    sh "$(dirname "$0")/../../deploy/clone/apt-install.sh" ca-certificates $package >&2
    cargo info --help >/dev/null 2>&1 || { echo "crate.sh: cannot download the crate $1. Install cargo 1.82 or later" >&2; exit 69; }
  fi
  cargo info "$1@$2" >/dev/null
  find_archive "$1" "$2" || { echo "crate.sh: cargo did not store $archive. Check CARGO_HOME" >&2; exit 69; }
fi
if ! echo "$3  $archive" | sha256sum --check --status; then
  echo "crate.sh: the SHA-256 of $archive is not $3. Delete the file and try again" >&2
  exit 65
fi
echo "$archive"
