#!/bin/sh
# glibc.sh [--portable] PATH...: prints the oldest versions of glibc and of libstdc++ (as GCC's major version) with which the
# programs and addons below the paths run, for example "2.34 11". Fails if they need any other library. With --portable
# it also fails if they need newer versions than RHEL 9 and Ubuntu 22.04 have.
set -eu
oldest_glibc=2.34 oldest_gcc=11
portable=false
[ "$1" != --portable ] || { portable=true; shift; }

refuse() {
  echo "glibc.sh: $file needs $1" >&2
  exit 65
}

newest() { sort --version-sort | tail -n 1; }
is_at_most() { printf '%s\n' "$1" "$2" | sort --version-sort --check=quiet; }

# Prints the first release of glibc or GCC that has a symbol version. libstdc++'s manual lists them in "ABI Policy and
# Guidelines". An unknown version comes from this machine's libraries, so their release has it.
release_of() {
  case $1 in
    GLIBC_[0-9]*) echo "glibc ${1#*_}" ;;
    GLIBC_*) getconf GNU_LIBC_VERSION ;;
    GLIBCXX_3.4 | GLIBCXX_3.4.? | GLIBCXX_3.4.[12]? | CXXABI_1.3 | CXXABI_1.3.? | CXXABI_1.3.1[0-3] | GCC_?.* | LIBATOMIC_1.[0-2]) echo "gcc $oldest_gcc" ;;
    GLIBCXX_3.4.30) echo gcc 12 ;;
    *) echo "gcc $(/usr/bin/g++ -dumpversion | cut -d. -f1)" ;;
  esac
}

# Prints the releases that $file needs.
check_file() {
  headers=$(LC_ALL=C readelf --wide --dynamic --version-info "$file")
  for library in $(echo "$headers" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'); do
    case $library in
      ld-linux-* | libatomic.so.1 | libc.so.6 | libm.so.6 | libdl.so.2 | libpthread.so.0 | libstdc++.so.6 | libgcc_s.so.1) ;;
      *) refuse "$library, which the packages do not depend on. Link it statically" ;;
    esac
  done
  for version in $(echo "$headers" | awk '$2 == "Name:" { print $3 }'); do
    release=$(release_of "$version")
    case $release in glibc*) limit=$oldest_glibc ;; *) limit=$oldest_gcc ;; esac
    if $portable && ! is_at_most "${release#* }" $limit; then
      refuse "$version, which RHEL 9 or Ubuntu 22.04 does not have. Build on Debian 12; objdump -T shows the symbols"
    fi
    echo "$release"
  done
}

files=$(find "$@" -type f -perm -u+x)
releases=$(echo "$files" | while read -r file; do
  if [ "$(head -c 4 "$file" | tail -c 3)" = ELF ]; then check_file; fi
done)
glibc=$(echo "$releases" | sed -n 's/^glibc //p' | newest | grep .)
echo "$glibc $(printf '%s\n' "$releases" "gcc $oldest_gcc" | sed -n 's/^gcc //p' | newest)"
