#!/bin/sh
# new-key.sh: prints a new private signing key for repositories.sh. It is an RSA key, because all versions of apt and
# rpm accept RSA, also in FIPS mode. The key does not expire, because hosts would get no more updates after its expiry.
set -eu
GNUPGHOME=$(mktemp -d)
export GNUPGHOME
trap 'gpgconf --kill all; rm -rf "$GNUPGHOME"' EXIT
gpg --batch --quiet --passphrase '' --quick-generate-key 'weave releases' rsa3072 sign never
gpg --armor --export-secret-keys
