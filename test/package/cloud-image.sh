#!/bin/sh
# cloud-image.sh DIR URL: boots a distribution's cloud image, with its own kernel and SELinux. There it installs the release that
# deploy/release/build.sh made in DIR, signed with a temporary key, and runs journey.sh. Then it installs Docker or podman, and
# runs reboot-journey.sh around a reboot. Needs root, KVM and the internet.
set -eu
[ $# = 2 ] || { echo "usage: cloud-image.sh DIR URL" >&2; exit 64; }
clone=$(readlink -f "$(dirname "$0")/../..")
apt-get update
apt-get install -y --no-install-recommends apt-utils busybox-static cloud-image-utils createrepo-c qemu-system-x86 qemu-utils rpm
work=$(mktemp -d)
cp -r "$1/files" "$work"
cd "$work"
mkdir served
python3 -m http.server --bind 127.0.0.1 --directory served 8000 &
server=$!
trap 'set +e; tail -n 30 console; kill $server $(cat pid); rm -rf "$work"' EXIT
# QEMU passes this address to the machine's loopback interface.
repository=http://10.0.2.2:8000

version=$(dpkg-deb --field files/*_amd64.deb Version | tr '~' -)
SIGNING_KEY=$(sh "$clone/deploy/release/new-key.sh") sh "$clone/deploy/release/repositories.sh" . $repository "$version"
mkdir -p releases/download releases/latest
mv files "releases/download/v$version"
mv repodata releases/download
ln -s "../download/v$version" releases/latest/download
mv releases served

curl --fail --silent --show-error --location --retry 3 --output disk "$2"
qemu-img resize disk +4G
ssh-keygen -q -t ed25519 -N '' -f key
cat >user-data <<END
#cloud-config
users:
  - name: tester
    sudo: "ALL=(ALL) NOPASSWD:ALL"
    ssh_authorized_keys: ["$(cat key.pub)"]
END
cloud-localds seed user-data
qemu-system-x86_64 -enable-kvm -cpu host -smp 2 -m 3G -display none -serial file:console -daemonize -pidfile pid \
  -drive file=disk,if=virtio -drive file=seed,if=virtio,format=raw -nic user,model=virtio-net-pci,hostfwd=tcp:127.0.0.1:2222-:22

in_vm() {
  ssh -i key -p 2222 -o BatchMode=yes -o ConnectTimeout=5 -o StrictHostKeyChecking=no -o UserKnownHostsFile=known tester@127.0.0.1 sudo "$@"
}
# wait_for COMMAND...: repeats a command in the virtual machine until it succeeds.
wait_for() {
  for _ in $(seq 60); do
    if in_vm "$@"; then return; fi
    sleep 5
  done
  return 1
}
run_journey() { in_vm sh "$@" || { in_vm journalctl --no-pager --lines 200; exit 1; }; }

wait_for test -e /var/lib/cloud/instance/boot-finished
for file in "$clone/test/package/journey.sh" "$clone/test/package/reboot-journey.sh" /bin/busybox; do
  in_vm tee "/srv/${file##*/}" <"$file" >/dev/null
done
in_vm chmod +x /srv/busybox
echo '[ -e /etc/debian_version ] || getenforce | grep -x Enforcing' | in_vm sh
in_vm sh <served/releases/latest/download/install.sh
run_journey /srv/journey.sh

echo 'if [ -e /etc/debian_version ]; then apt-get update && apt-get install -y docker.io; else dnf install -y podman; fi </dev/null' | in_vm sh
run_journey /srv/reboot-journey.sh before /srv/busybox
# The reboot deletes this file, and may close the connection before systemctl exits.
in_vm touch /run/first-boot
in_vm systemctl reboot || true
wait_for test ! -e /run/first-boot
run_journey /srv/reboot-journey.sh after
