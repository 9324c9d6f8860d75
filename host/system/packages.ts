/** The distributions' packages of the programs that weave starts. */
import { existsSync } from "node:fs";

const packages: readonly { readonly programs: readonly string[]; readonly apt: string; readonly dnf: string }[] = [
  { programs: ["ip", "bridge", "ss"], apt: "iproute2", dnf: "iproute" },
  { programs: ["nsenter", "unshare"], apt: "util-linux", dnf: "util-linux" },
  { programs: ["iptables", "ip6tables"], apt: "iptables", dnf: "iptables-nft" },
  { programs: ["nft"], apt: "nftables", dnf: "nftables" },
  { programs: ["ping"], apt: "iputils-ping", dnf: "iputils" },
  { programs: ["sysctl"], apt: "procps", dnf: "procps-ng" },
  { programs: ["tcpdump"], apt: "tcpdump", dnf: "tcpdump" },
];

/** The command that installs a program on this host. Undefined for an unknown program or package manager. */
export function installCommand(program: string): string | undefined {
  const found = packages.find(({ programs }) => programs.includes(program));
  if (found === undefined) return undefined;
  if (existsSync("/etc/debian_version")) return `apt-get install ${found.apt}`;
  return existsSync("/usr/bin/dnf") ? `dnf install ${found.dnf}` : undefined;
}
