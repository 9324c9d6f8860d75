/**
 * Other meshes that this host can reach, and how to make one mesh of two. A mesh has one row, whether it was met at handshakes
 * (mesh/connections/failed-connections.ts) or through connected hosts (ipam-crdt/messages.ts). Pure, O(rows).
 */
import { hostLabel } from "../../api/host-label.ts";
import type { OtherMeshView } from "../../api/status.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { abridged } from "../../base/lists.ts";
import type { Named } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

const hostsShownMax = 8;
/** Hosts with different secrets never learn each other's mesh, so the other mesh admits hosts as ours does. */
const join = {
  invitation: "weave join TOKEN (TOKEN: from weave invite on an admin of the other mesh)",
  password: "weave launch --password-file FILE ADDRESS (FILE: as before; ADDRESS: of a host of the other mesh)",
  open: "weave launch --open ADDRESS (ADDRESS: of a host of the other mesh)",
};

export function otherMeshesView(
  { ipam, mesh, members }: RouterStatus,
  named: (key: PeerKey) => Named,
): readonly OtherMeshView[] {
  const met = [
    ...ipam.foreignPeers.map(({ key, meshId }) => ({ meshId, host: hostLabel(named(key)) })),
    ...mesh.otherMeshes.map((one) => ({ meshId: one.meshId, host: `${hostLabel(one)} at ${one.address}` })),
  ];
  const advice = `on each host of the smaller mesh (its containers must be attached again) run weave reset --force, then ${join[members.admission]}`;
  return Array.from(
    Map.groupBy(met, ({ meshId }) => toHex(meshId)),
    ([meshId, rows]) => ({ meshId, hosts: rows.map(({ host }) => host), advice }),
  );
}

/** `ownId`: this mesh's. */
export function otherMeshWarning(ownId: string, { meshId, hosts, advice }: OtherMeshView): string {
  const other = `${meshId.slice(0, 8)}, with ${abridged(hosts, hostsShownMax)}`;
  return `two separate meshes meet here. This one: ${ownId.slice(0, 8)}. The other: ${other}. To join them: ${advice}`;
}
