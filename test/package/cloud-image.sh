#!/bin/sh
# cloud-image.sh DIR URL: boots a distribution's cloud image, with its own kernel and SELinux. There it installs the release that
# deploy/release/build.sh made in DIR, signed with a temporary key, and runs journey.sh. Needs root, KVM and the internet.
set -eu
[ $# = 2 ] || { echo "usage: cloud-image.sh DIR URL" >&2; exit 64; }
clone=$(readlink -f "$(dirname "$0")/../..")
apt-get update
apt-get install -y --no-install-recommends apt-utils cloud-image-utils createrepo-c qemu-system-x86 qemu-utils rpm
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
for _ in $(seq 60); do
  if in_vm test -e /var/lib/cloud/instance/boot-finished; then break; fi
  sleep 5
done
in_vm tee /srv/journey.sh <"$clone/test/package/journey.sh" >/dev/null
echo '[ -e /etc/debian_version ] || getenforce | grep -x Enforcing' | in_vm sh
in_vm sh <served/releases/latest/download/install.sh
in_vm sh /srv/journey.sh || { in_vm journalctl --no-pager --lines 200; exit 1; }
