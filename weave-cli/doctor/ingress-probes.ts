/**
 * Probes whether firewalld lets the host's other networks connect to containers, as `weave expose --from` and
 * `weave route add --two-way` need. One probe comes from each network. Weave's own rules run before firewalld's, and
 * drop the probes from networks that the user has not let in.
 */
import { type Cidr, formatIpv4, networkOf, parseAddressWithPrefix } from "../../base/address.ts";
import { isOverlayDevice } from "../../host/devices/network-devices.ts";
import { firewalldTable } from "../../host/filter/firewall.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { hasTable } from "../../host/nftables/listing.ts";
import { sendAnnouncedProbes } from "../diagnosis/probes.ts";
import { type Finding, fail, unchecked } from "./finding.ts";
import { firewalldCommand, firewalldIngress, obstacleText } from "./firewall.ts";

const probesMax = 64;

/** Returns no findings on a host without firewalld. @throws the errors of `sendProbes` */
export async function ingressFindings(range: Cidr): Promise<readonly Finding[]> {
  if (!(await hasTable(firewalldTable))) return [];
  const neighbours = (await listAddresses()).flatMap(({ device, address }) => {
    const own = parseAddressWithPrefix(address);
    if (own === undefined || own.prefixLength > 30 || device === "lo") return [];
    const first = networkOf(own) + 1;
    return { device, address: formatIpv4(first === own.address ? first + 1 : first) };
  });
  const inside = neighbours.filter(({ device }) => isOverlayDevice(device));
  const outside = neighbours.filter(({ device }) => !isOverlayDevice(device));
  const probes = outside.flatMap(({ device, address: from }) =>
    inside.map(({ address: to }) => ({ origin: { device }, protocol: "tcp" as const, from, to, port: 9 })),
  );
  for (const { fate, origin } of await sendAnnouncedProbes(probes.slice(0, probesMax))) {
    if (fate.kind !== "dropped" || fate.by.table.name !== firewalldTable.name || !/_(FWD|FORWARD)/.test(fate.by.chain))
      continue;
    const what = `IPv4 from ${origin.device} to containers is ${obstacleText(fate)}`;
    const why = "machines behind this interface cannot connect to containers";
    return [fail("firewall-forward", what, why, firewalldCommand(firewalldIngress(range)))];
  }
  if (probes.length <= probesMax) return [];
  const what = `${probes.length - probesMax} paths from this host's other networks to containers were not probed, because there are too many`;
  return [
    unchecked(
      "firewall-forward",
      what,
      "try connecting to a container from each network that needs access to containers",
    ),
  ];
}
