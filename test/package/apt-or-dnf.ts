/** Hosts whose package manager is apt or dnf. The tests cannot download RHEL, so both are Debian 12, which has RHEL 9's dnf 4.14. */
import { dockerHostFiles, Machine } from "./machine.ts";

/** Debian's packages bring the programs, and an empty rpm registers them under the names and versions of RHEL 9. */
const switchToDnf = `apt-get install --yes --no-install-recommends iproute2 iputils-ping libatomic1 procps
rm /etc/debian_version
mkdir -p /etc/rpm
echo '%_dbpath /var/lib/rpm' >/etc/rpm/macros
cat >/tmp/base.spec <<END
Name: base
Version: 9
Release: 1
Summary: none
License: none
Provides: system-release, /bin/sh, glibc = 2.34, libstdc++ = 11.2.1
Provides: gzip, iproute, iputils, libatomic, procps-ng, tar, util-linux
%description
%files
END
rpmbuild -bb --define '_topdir /tmp/base' /tmp/base.spec
rpm --install /tmp/base/RPMS/*/*.rpm`;

/** `packages` is a folder that it sees as `/packages`. */
export async function bootHostWith(manager: "apt" | "dnf", packages: string): Promise<Machine> {
  const files = await dockerHostFiles(12, ["dnf", "rpm", "unattended-upgrades"]);
  const host = await Machine.boot(`${manager}-${process.pid}`, files, packages);
  try {
    await host.ok("sh", "-ec", manager === "dnf" ? switchToDnf : "systemctl stop 'apt-daily*'");
  } catch (error) {
    await host.end();
    throw error;
  }
  return host;
}
