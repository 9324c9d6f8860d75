#!/bin/sh
# glibc.sh PATH...: prints the version of glibc that the programs and addons below the paths need, by their symbols.
# Fails if one needs a library or a symbol that RHEL 9 or Ubuntu 22.04 lacks.
set -eu
# The newest symbol versions that are allowed: those of glibc 2.34 and GCC 11.
newest='GLIBC_2.34 GLIBCXX_3.4.29 CXXABI_1.3.13 GCC_7.0.0'

refuse() {
  echo "glibc.sh: $file needs $1, which RHEL 9 or Ubuntu 22.04 lacks. Build on Debian 12; objdump -T shows the symbols" >&2
  exit 65
}

is_available() {
  for limit in $newest; do
    if [ "${limit%_*}" = "${1%_*}" ] && printf '%s\n' "$1" "$limit" | sort --version-sort --check=quiet; then return; fi
  done
  return 1
}

# Prints the symbol versions of $file.
check_file() {
  headers=$(LC_ALL=C readelf --wide --dynamic --version-info "$file")
  for library in $(echo "$headers" | sed -n 's/.*(NEEDED).*\[\(.*\)\]/\1/p'); do
    case $library in
      ld-linux-* | libc.so.6 | libm.so.6 | libdl.so.2 | libpthread.so.0 | libstdc++.so.6 | libgcc_s.so.1) ;;
      *) refuse "$library" ;;
    esac
  done
  for version in $(echo "$headers" | awk '$2 == "Name:" { print $3 }'); do
    is_available "$version" || refuse "$version"
    echo "$version"
  done
}

files=$(find "$@" -type f -perm -u+x)
versions=$(echo "$files" | while read -r file; do
  if [ "$(head -c 4 "$file" | tail -c 3)" = ELF ]; then check_file; fi
done)
echo "$versions" | sed -n 's/^GLIBC_//p' | sort --version-sort | tail -n 1 | grep .
