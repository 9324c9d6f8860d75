/**
 * Other meshes that this host can reach: their ids and sizes, and which mesh should be reset. Both ends show the same.
 * A mesh has one row, whether it was met at handshakes (mesh/connections/foreign-meshes.ts) or through connected hosts
 * (ipam-crdt/foreign-meshes.ts). Pure, O(rows + peers).
 */

import { hostLabel } from "../../api/host-label.ts";
import type { OtherMeshView, RouterView } from "../../api/status.ts";
import { formatCidr } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Named } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

const namesMax = 8;

/** `now`: of the clock that drives the machines. */
export function otherMeshesView(
  status: RouterStatus,
  named: (key: PeerKey) => Named,
  now: number,
): readonly OtherMeshView[] {
  const { ipam, mesh } = status;
  const rows = new Map<string, Omit<OtherMeshView, "advice">>();
  for (const { key, meshId, range } of ipam.foreignPeers) {
    const id = toHex(meshId);
    const names = [...(rows.get(id)?.names ?? []), hostLabel(named(key))];
    const via = rows.get(id)?.via ?? [];
    rows.set(id, {
      meshId: id,
      range: formatCidr(range),
      hosts: names.length,
      names,
      via,
      connected: true,
      metMs: null,
    });
  }
  for (const { meshId, summary, id: hostId, name, address, metAt } of mesh.otherMeshes) {
    const id = toHex(meshId);
    const known = rows.get(id);
    rows.set(id, {
      meshId: id,
      range: known?.range ?? (summary?.range || null),
      hosts: Math.max(known?.hosts ?? 0, summary?.hosts ?? 0) || null,
      names: summary && summary.names.length > (known?.names.length ?? 0) ? summary.names : (known?.names ?? [name]),
      via: [...(known?.via ?? []), `${hostLabel({ id: hostId, name })} at ${address}`],
      connected: known !== undefined,
      metMs: Math.max(0, Math.round(now - metAt)),
    });
  }
  const own = ownMesh(status);
  return [...rows.values()].map((row) => ({
    ...row,
    names: row.names.slice(0, namesMax),
    advice: adviceFor(row, own, status.members.admission),
  }));
}

/** The hosts of our own mesh, without those known to belong to another. */
function ownMesh({ mesh, ipam }: RouterStatus): { readonly id: string; readonly names: readonly string[] } {
  const foreign = new Set(ipam.foreignPeers.map(({ key }) => key));
  const peers = [...mesh.peers.values()].filter(
    ({ key, reachable }) => (reachable || key === mesh.key) && !foreign.has(key),
  );
  const own = peers.filter(({ key }) => key === mesh.key);
  const others = peers.filter(({ key }) => key !== mesh.key);
  const names = [...own, ...others].map(hostLabel);
  return { id: mesh.meshId ?? "", names: names.length > 0 ? names : [mesh.name] };
}

/** Both ends count alike, and so name the same mesh. */
function adviceFor(
  row: Pick<OtherMeshView, "meshId" | "hosts" | "names">,
  own: { readonly id: string; readonly names: readonly string[] },
  kind: RouterView["admission"],
): string {
  const theirs = row.hosts ?? row.names.length;
  const weGiveWay = own.names.length < theirs || (own.names.length === theirs && own.id > row.meshId);
  const hosts = weGiveWay ? hostsText(own.names, own.names.length) : hostsText(row.names, theirs);
  const to = weGiveWay ? (row.names[0] ?? "a host of the other") : (own.names[0] ?? "a host of this one");
  // Hosts with different secrets never learn each other's mesh, so the other mesh admits hosts as ours does.
  const join = {
    invitation: `weave join TOKEN (TOKEN: from weave invite on an admin of ${to}'s mesh)`,
    password: `weave launch --password-file FILE ADDRESS (FILE: as before; ADDRESS: of ${to})`,
    open: `weave launch --open ADDRESS (ADDRESS: of ${to})`,
  }[kind];
  return `on ${hosts} (the smaller mesh; its containers must be attached again) run weave reset --force, then ${join}`;
}

function hostsText(names: readonly string[], count: number): string {
  const some = names.slice(0, namesMax).join(", ");
  return count > Math.min(names.length, namesMax)
    ? `${some} and ${count - Math.min(names.length, namesMax)} more`
    : some;
}

/** Warnings for `weave status`, one a mesh. */
export function otherMeshWarnings(status: RouterStatus, others: readonly OtherMeshView[]): readonly string[] {
  const own = ownMesh(status);
  const range = status.ipam.range ? formatCidr(status.ipam.range) : null;
  const ours = meshText(own.id, range, hostsText(own.names, own.names.length));
  return others.map(({ meshId, range: theirs, hosts, names, connected, metMs, advice }) => {
    const other = meshText(meshId, theirs, hostsText(names, hosts ?? names.length));
    const when = connected || metMs === null ? "meet here" : `met here ${Math.round(metMs / 1_000)} s ago`;
    return `two separate meshes ${when}. This one: ${ours}. The other: ${other}. To join them: ${advice}`;
  });
}

/** @example "3f2a9c00, range 10.32.0.0/12, with h1, h2" */
function meshText(id: string, range: string | null, hosts: string): string {
  return `${id.slice(0, 8)}${range === null ? "" : `, range ${range}`}, with ${hosts}`;
}
