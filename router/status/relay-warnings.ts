/** Warns if this host does not relay, but is the only connection between other hosts. Pure, O(links) with `--relay off`. */

import { hostLabel } from "../../api/host-label.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Named } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

const namesMax = 4;

export function relayWarnings(
  { mesh, datapath }: Pick<RouterStatus, "mesh" | "datapath">,
  named: (key: PeerKey) => Named,
): readonly string[] {
  if (datapath.relayKbits !== 0) return [];
  const parts = partsWithoutUs(mesh);
  if (parts.length < 2) return [];
  const names = parts.slice(0, namesMax).map((part) => hostLabel(named(part[0] as PeerKey)));
  const last = parts.length > namesMax ? `${parts.length - names.length} more` : names.pop();
  const list = `${names.join(", ")} and ${last}`;
  return [
    `only this host connects ${list}, and it does not relay (--relay off). They reach each other only where UDP passes directly between them. Broadcasts still pass`,
  ];
}

/** The reachable others, in groups that are linked without this host. */
function partsWithoutUs(mesh: RouterStatus["mesh"]): readonly (readonly PeerKey[])[] {
  const left = new Set([...mesh.peers.values()].filter((peer) => peer.reachable).map(({ key }) => key));
  left.delete(mesh.key);
  const parts: PeerKey[][] = [];
  for (const first of left) {
    const part = [first];
    left.delete(first);
    // Grows while it is walked.
    for (const key of part) {
      for (const { peer } of mesh.peers.get(key)?.connections ?? []) {
        if (left.delete(peer)) part.push(peer);
      }
    }
    parts.push(part);
  }
  return parts;
}
