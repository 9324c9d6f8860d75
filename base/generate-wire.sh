#!/bin/sh
# generate-wire.sh [PROTO...]: generates base/generated/FOLDER.js and FOLDER.d.ts from each FOLDER/wire.proto, without comments.
# The result is committed, and a test compares it. WIRE_FOLDER: write into this folder instead.
set -eu
cd "$(dirname "$0")/.."
commented="$(mktemp --suffix .js)"
trap 'rm -f "$commented"' EXIT
generate() {
  node_modules/.bin/pbjs --target static-module --root "weave-$module" --wrap es6 --es6 --force-number \
    --no-verify --no-convert --no-delimited --no-create --no-service "$@"
}
for proto in ${*:-*/wire.proto */*/wire.proto}; do
  module="$(dirname "$proto")"
  out="${WIRE_FOLDER:-base/generated}/$(basename "$module")"
  notice="// Generated from $proto by base/generate-wire.sh. Do not edit."
  generate --no-comments --out "$out.js" "$proto"
  # pbts reads the types from the comments.
  generate --out "$commented" "$proto"
  node_modules/.bin/pbts --no-comments --out "$out.d.ts" "$commented"
  sed -i "1i $notice" "$out.js" "$out.d.ts"
done
