/**
 * Other meshes that this host can reach, and how to merge two meshes. Each mesh has one row, whether this host learned
 * of it from a failed handshake (mesh/connections/failed-connections.ts) or from connected hosts
 * (ipam-crdt/messages.ts). Pure, O(rows).
 */
import { hostLabel } from "../../api/host-label.ts";
import type { OtherMeshView } from "../../api/status.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { abridged } from "../../base/lists.ts";
import type { HostWithName } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

const hostsShownMax = 8;
/**
 * The command that joins the other mesh, by this mesh's way of admitting hosts. The other mesh uses the same way,
 * because hosts with different secrets never learn of each other's mesh.
 */
const join = {
  invitation: "weave join TOKEN (get TOKEN by running weave invite on an admin host in the other mesh)",
  password:
    "weave launch --password-file FILE ADDRESS (use the same FILE as before, and the ADDRESS of a host in the other mesh)",
  open: "weave launch --open ADDRESS (use the ADDRESS of a host in the other mesh)",
};

export function otherMeshesView(
  { ipam, mesh, members }: RouterStatus,
  named: (key: PeerKey) => HostWithName,
): readonly OtherMeshView[] {
  const met = [
    ...ipam.foreignPeers.map(({ key, meshId }) => ({ meshId, host: hostLabel(named(key)) })),
    ...mesh.otherMeshes.map((seen) => ({ meshId: seen.meshId, host: `${hostLabel(seen)} at ${seen.address}` })),
  ];
  const advice = `on each host in the smaller mesh, run weave reset --force, then ${join[members.admission]}, and reattach the host's containers`;
  return Array.from(
    Map.groupBy(met, ({ meshId }) => toHex(meshId)),
    ([meshId, rows]) => ({ meshId, hosts: rows.map(({ host }) => host), advice }),
  );
}

/** Returns the warning that this host can reach another mesh. `ownId` is the id of this host's own mesh. */
export function otherMeshWarning(ownId: string, { meshId, hosts, advice }: OtherMeshView): string {
  const otherMesh = `${meshId.slice(0, 8)}, which includes ${abridged(hosts, hostsShownMax)}`;
  return `two separate meshes are in contact: this host's mesh ${ownId.slice(0, 8)} and mesh ${otherMesh}. To merge them: ${advice}`;
}
