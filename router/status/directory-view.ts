/** The directory as users see it: the name and host of an address. */

import type { FlowEndView } from "../../api/mesh-map.ts";
import { formatIpv4 } from "../../base/address.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import type { DirectoryEntry, DirectoryView } from "../../features/containers/directory.ts";
import type { RouterStatus } from "./router-status.ts";
import { namesIn } from "./status-view.ts";

/** Returns a function that describes an end of a flow. The ring knows the host of an address that the directory lacks. */
export function flowEnds(status: RouterStatus, directory: DirectoryView): (address: string) => FlowEndView {
  const named = namesIn(status);
  const own = directory.of(status.mesh.key).filter(({ kind, outside }) => kind === "container" && outside.length > 0);
  const ownCluster = directory.of(status.mesh.key)[0]?.cluster;
  const nameOf = ({ id, name = id, cluster }: DirectoryEntry) =>
    cluster === undefined || cluster === ownCluster ? name : `${name}@${cluster}`;
  return (address) => {
    // A host's record has only its IPv4 addresses.
    const ipv4 = parseAsIpv4(status.ipam.ipv6Prefix, address);
    const text = ipv4 === undefined ? address : formatIpv4(ipv4);
    const present = directory.at(address) ?? directory.at(text) ?? own.find(({ outside }) => outside.includes(address));
    const entry = present ?? directory.formerlyAt(address);
    const key = entry?.host ?? (ipv4 === undefined ? undefined : status.ipam.ownerOf(ipv4));
    const host = key === undefined ? undefined : named(key);
    const name = entry?.kind === "host" ? host?.name : entry && nameOf(entry);
    return { address, name: name ?? null, host: host?.id ?? null, ...(entry !== present && { ended: true }) };
  };
}
