#!/bin/sh
# newer-nft.sh: prints the path of the nft program of Debian 13, unpacked with its libraries into build/ and not installed. Hosts often
# have another version of it than our packages' Debian 12, and both read the same rules. The first time needs Debian's mirror.
set -eu
cd "$(dirname "$0")/../../.."
root=$PWD/build/newer-nft
exec 9>"$root.lock"
flock 9
if [ ! -x "$root/nft" ]; then
  new=$root.new
  rm -rf "$new"
  sh test/unpack-debian.sh trixie "$new/files" nftables libnftables1 libnftnl11 libmnl0 libjansson4 libc6 libedit2 libgmp10 \
    libxtables12 libtinfo6 libbsd0 libmd0
  # Its own loader, because the machine's C library is older.
  loader=$(cd "$new/files" && ls usr/lib*/ld-linux-*.so.* | head -n 1)
  libraries=$(cd "$new/files" && echo usr/lib/*-linux-gnu)
  cat >"$new/nft" <<EOF
#!/bin/sh
exec "$root/files/$loader" --library-path "$root/files/$libraries" "$root/files/usr/sbin/nft" "\$@"
EOF
  chmod +x "$new/nft"
  rm -rf "$root"
  mv "$new" "$root"
fi
echo "$root/nft"
