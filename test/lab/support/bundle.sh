#!/bin/sh
# bundle.sh NODE: updates build/bundle, an installation of this tree whose programs are bundled as in the packages.
set -eu
cd "$(dirname "$0")/../../.."
exec 9>build/bundle.lock
flock 9
umask 022
tree=build/bundle.new
rm -rf $tree
mkdir -p $tree/build
"$1" deploy/package/bundle.ts $tree
for script in weave router/supervisor.sh weave-cli/lab/namespaces.sh; do install -D $script $tree/$script; done
ln -s ../../deploy ../../node_modules $tree
for part in build/*.node build/*.bpf.o build/weave-* build/map; do ln -s "../../../$part" $tree/build; done
cp test/lab/support/bytecode.cjs $tree
for program in router/main router/offline weave-cli/main; do
  mv $tree/$program.js $tree/$program.js.source
  echo 'require("../bytecode.cjs").start(module);' >$tree/$program.js
done
# Another run on the same sources may be using the installation.
if diff -rq --no-dereference --exclude='*.bytecode' $tree build/bundle >/dev/null 2>&1; then
  rm -r $tree
else
  # shellcheck disable=SC2046 # several flags
  "$1" $(sed -n "s/^flags='\(.*\)'$/\1/p" weave) $tree/bytecode.cjs
  rm -rf build/bundle
  mv $tree build/bundle
fi
