#!/bin/sh
# repositories.sh DIR REPOSITORY VERSION: makes signed repositories of the packages in DIR/files, and the install.sh
# that uses them.
# The variable SIGNING_KEY holds the private OpenPGP key. Below REPOSITORY/releases, serve
#
#   DIR/files     as download/vVERSION and as latest/download
#   DIR/repodata  as download/repodata
set -eu
case $#:${2:-}${3:-} in
  3:*[!A-Za-z0-9:/._-]*) echo "repositories.sh: not a valid URL and version: $2 $3" >&2; exit 65 ;;
  3:https://* | 3:http://*) ;;
  # Refuse file: URLs. apt keeps a link to such an index instead of a verified copy, so it would accept later changes.
  3:*) echo "repositories.sh: the URL must begin with https:// or http://: $2" >&2; exit 65 ;;
  *) echo "usage: repositories.sh DIR REPOSITORY VERSION" >&2; exit 64 ;;
esac
: "${SIGNING_KEY:?set it to the private key of the releases. See deploy/README.md}"
repository=$2
tag=v$3
installer=$(readlink -f "$(dirname "$0")/../install.sh")
cd "$1/files"

GNUPGHOME=$(mktemp -d)
export GNUPGHOME
trap 'gpgconf --kill all; rm -rf "$GNUPGHOME"' EXIT
printf '%s\n' batch yes quiet 'digest-algo SHA256' >"$GNUPGHOME/gpg.conf"
printf '%s\n' "$SIGNING_KEY" | gpg --import
unset SIGNING_KEY
gpg --armor --export >weave.asc

index_for_apt() {
  apt-ftparchive packages . >Packages
  # Remove the leading ./ from the file names, because apt would keep it in the download URL.
  sed -i 's|^Filename: \./|Filename: |' Packages
  release=$(apt-ftparchive -o APT::FTPArchive::Release::Origin=weave -o APT::FTPArchive::Release::Label=weave release .)
  echo "$release" | gpg --clearsign --output InRelease
}

index_for_dnf() {
  fingerprint=$(gpg --with-colons --list-secret-keys | awk -F: '$1 == "fpr" { print $10; exit }')
  for package in *.rpm; do
    [ ! -e "$package" ] || rpmsign --define "__gpg $(command -v gpg)" --key-id "$fingerprint" --addsign "$package" >&2
  done
  createrepo_c --quiet --no-database --general-compress-type gz --location-prefix "$tag" --outputdir .. .
  gpg --armor --detach-sign ../repodata/repomd.xml
}

write_installer() {
  while IFS= read -r line; do
    case $line in
      "repository=''") echo "repository='$repository'" ;;
      "key=''") echo "key='$(cat weave.asc)'" ;;
      *) printf '%s\n' "$line" ;;
    esac
  done <"$installer" >install.sh
}

index_for_apt
index_for_dnf
write_installer
