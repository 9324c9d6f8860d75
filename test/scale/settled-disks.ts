/**
 * The disks of hosts whose mesh was idle when they lost their power. Each contains the records of all hosts, with the
 * connections that they need then (`mesh/connections/connection-choice.ts`; all, without a limit). So one restart of
 * all hosts creates the mesh. This takes a fraction of the time of growing it, so a thousand hosts can be measured.
 * Each disk also gets the founder's members and ring.
 */
import { assert } from "../../base/assert.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { ringKindName } from "../../ipam-crdt/record.ts";
import { genesisKey } from "../../ipam-crdt/replica.ts";
import { ConnectionChoice } from "../../mesh/connections/connection-choice.ts";
import { rememberedPrefix } from "../../mesh/known-mesh.ts";
import { membersKindName } from "../../mesh/members/statement.ts";
import { ownRecordKey, storedRecord } from "../../mesh/own-record.ts";
import type { Link } from "../../mesh/packed-links.ts";
import { signRecord } from "../../mesh/peer-record.ts";
import type { Host } from "../simulation/host.ts";
import { addressOf, routerPort } from "../simulation/network.ts";
import type { LargeMesh } from "./large-mesh.ts";
import type { LightDatapath } from "./light-datapath.ts";
import { admit } from "./members.ts";

/** Longer than the founder takes to store an admission. */
const storeMs = 10;

/** Call it before any host but the founder has started. Leaves the first `count` hosts switched off. */
export function writeSettledDisks(mesh: LargeMesh, count: number, connectionLimit: number): void {
  const hosts = mesh.hosts.slice(0, count);
  const founder = mesh.host(0);
  for (const host of hosts.slice(1)) admit(founder, host);
  mesh.run(count * storeMs);
  founder.powerCut(false);
  const isShared = (key: string) =>
    key === genesisKey || [membersKindName, ringKindName].includes(key.split("/")[0] ?? "");
  const shared = [...founder.disk.copy()].filter(([key]) => isShared(key));
  const byKey = new Map(hosts.map((host) => [host.identity.key, host]));
  const records = hosts.map(({ index, identity }) =>
    signRecord(standInCrypto, identity.seed, {
      publicKey: identity.publicKey,
      shortId: index + 1,
      incarnation: 2,
      version: 1,
      port: routerPort,
      links: linksOf(identity.key, byKey, connectionLimit),
      withdrawn: false,
    }),
  );
  const remembered = new Map(records.map(({ key, bytes }) => [rememberedPrefix + key, bytes]));
  for (const [index, host] of hosts.entries()) {
    const record = records[index];
    assert(record, "each host has a record");
    const disk = new Map([...host.disk.copy(), ...shared, ...remembered]);
    disk.delete(rememberedPrefix + host.identity.key);
    host.disk.restore(disk.set(ownRecordKey, storedRecord(record)));
  }
}

/** The one with the lower key dialled. */
function linksOf(self: PeerKey, hosts: ReadonlyMap<PeerKey, Host<LightDatapath>>, connectionLimit: number): Link[] {
  const others = new Set(hosts.keys());
  others.delete(self);
  let linked: ReadonlySet<PeerKey> = others;
  if (connectionLimit > 0) {
    const choice = new ConnectionChoice(self, connectionLimit);
    choice.update(others, () => true);
    linked = choice.choose(() => false).needed;
  }
  return [...linked].map((peer) => {
    const host = addressOf((hosts.get(peer) as Host<LightDatapath>).index);
    const outbound = self < peer;
    return { peer, remote: outbound ? `${host}:${routerPort}` : host, outbound };
  });
}
