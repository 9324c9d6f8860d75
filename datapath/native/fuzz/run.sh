#!/bin/sh
# run.sh fuzz|pair|kernel [SECONDS] [SEED]: builds and runs a fuzzer. The first lines of its source describe it.
set -eu
cd "$(dirname "$0")/../../.."
program=$1
shift
make -s sanitized >&2
exec "build/sanitized/fuzz/$program" "$@"
