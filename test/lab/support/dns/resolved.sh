#!/bin/sh
# resolved.sh get FOLDER: unpacks systemd-resolved there; installed it would give this machine another /etc/resolv.conf.
# resolved.sh run FOLDER: runs it in the caller's network namespace until it is ended; FOLDER/resolvectl is its client.
set -eu
cd "$2"
if [ "$1" = get ]; then
  get() { apt-get -o APT::Sandbox::User=root download -q systemd-resolved libsystemd-shared; }
  get || { apt-get update -q && get; }
  for package in *.deb; do dpkg -x "$package" .; done
  exit
fi
cat >resolvectl <<EOF
#!/bin/sh
export LD_LIBRARY_PATH=$(echo "$PWD"/usr/lib/*/systemd) DBUS_SYSTEM_BUS_ADDRESS=unix:path=$PWD/bus
exec "\${PROGRAM:-$PWD/usr/bin/resolvectl}" "\$@"
EOF
chmod +x resolvectl
cat >bus.conf <<EOF
<busconfig>
  <type>system</type>
  <listen>unix:path=$PWD/bus</listen>
  <policy context="default">
    <allow user="*"/>
    <allow own="*"/>
    <allow send_destination="*"/>
    <allow receive_sender="*"/>
  </policy>
</busconfig>
EOF

children=
trap 'kill $children' EXIT
trap exit INT TERM
dbus-daemon --config-file=bus.conf --nofork --nopidfile &
children=$!
until [ -S bus ]; do
  kill -0 "$children"
  sleep 0.1
done
# Of another user, as systemd starts it: as root it would look for its own. It may come to this folder all the same.
PROGRAM=$PWD/lib/systemd/systemd-resolved unshare --mount sh -c '
  mount -t tmpfs -o mode=755 run /run
  mkdir -p /run/systemd/resolve
  chown nobody /run/systemd/resolve
  abilities=+setpcap,+net_raw,+net_bind_service,+dac_override
  exec setpriv --reuid nobody --clear-groups --inh-caps "$abilities" --ambient-caps "$abilities" ./resolvectl' &
children="$children $!"
wait $!
