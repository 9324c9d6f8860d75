#!/bin/sh
# Builds the packet thread's code with sanitizers into build/fuzz and runs a program on it (the head of its file says what
# it does): run.sh fuzz|pair|kernel [SECONDS] [SEED].
set -eu
cd "$(dirname "$0")/../../.."

program=$1
shift
sanitizers=address,undefined
objects=build/fuzz/objects
linked=$(cd datapath/native && for source in *.cc "fuzz/$program.cc"; do
  case $source in
    addon*.cc | aead_boringssl.cc | sandbox.cc) ;;
    *) echo "$objects/${source%.cc}.o" ;;
  esac
done)
# shellcheck disable=SC2086
make -s -j"$(nproc)" -f datapath/native/objects.mk OBJECTS=$objects SCRIPT=datapath/native/fuzz/run.sh $linked \
  FLAGS="-O1 -g -fno-omit-frame-pointer -fsanitize=$sanitizers -fno-sanitize-recover=all -D_GLIBCXX_ASSERTIONS"
# shellcheck disable=SC2086
g++ -fsanitize="$sanitizers" $linked -l:libsodium.a -lcrypto -lpthread -o "build/fuzz/$program"
exec "build/fuzz/$program" "$@"
