/**
 * The disks of hosts whose mesh was idle when they lost their power. Each contains the records of all hosts, with the
 * connections that they need then (`mesh/connections/connection-choice.ts`). So one restart of
 * all hosts creates the mesh. This takes a fraction of the time of growing it, so a thousand hosts can be measured.
 * Each disk also gets the members, the ring and every host's usage record.
 */
import { assert } from "../../base/assert.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { IpamOutbox } from "../../ipam-crdt/outbox.ts";
import { ringKindName } from "../../ipam-crdt/record.ts";
import { genesisKey, Replica } from "../../ipam-crdt/replica.ts";
import { allAdmins } from "../../ipam-crdt/testing/roles.ts";
import { ConnectionChoice } from "../../mesh/connections/connection-choice.ts";
import { rememberedPrefix } from "../../mesh/known-mesh.ts";
import { recoveryKeyKey } from "../../mesh/members/member-records.ts";
import { membersKindName } from "../../mesh/members/statement.ts";
import { ownRecordKey, storedRecord } from "../../mesh/own-record.ts";
import type { PeerLink } from "../../mesh/packed-links.ts";
import { signPeerRecord } from "../../mesh/peer-record.ts";
import { routerPort } from "../simulation/addressing.ts";
import type { Host } from "../simulation/host.ts";
import type { LargeMesh } from "./large-mesh.ts";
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
  const ofFounder = [...founder.disk.copy()].filter(([key]) => isOnEveryDisk(key));
  const shared = [...ofFounder, ...hosts.slice(1).flatMap((host) => emptyUsageOf(host, founder))];
  const addresses = new Map(
    hosts.map(({ identity, index }) => [identity.key, mesh.network.addressing.publicAddress(index)]),
  );
  const records = hosts.map(({ identity }) =>
    signPeerRecord(standInCrypto, identity.seed, {
      publicKey: identity.publicKey,
      incarnation: 2,
      version: 1,
      port: routerPort,
      links: linksOf(identity.key, addresses, connectionLimit),
      withdrawn: false,
      connectionLimit,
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

function isOnEveryDisk(key: string): boolean {
  const kind = key.split("/")[0];
  return key === genesisKey || key === recoveryKeyKey || kind === membersKindName || kind === ringKindName;
}

/** The stored form of the usage record that a host without containers signs at its first launch. */
function emptyUsageOf({ identity }: Host, founder: Host): readonly (readonly [string, Uint8Array])[] {
  const durable = { get: (key: string) => (key === genesisKey ? founder.disk.get(key) : undefined), keys: () => [] };
  const outbox = new IpamOutbox();
  const replica = new Replica({ crypto: standInCrypto, durable, authority: allAdmins }, identity, outbox);
  replica.writeUsage({ kind: "usage", blocks: [], floating: [], borrowed: [] });
  const writes = outbox.flush(undefined).flatMap((output) => (output.kind === "persist" ? output.writes : []));
  return writes.flatMap(({ key, value }) => (value ? [[key, value] as const] : []));
}

/** The links of a host in a settled mesh. Of two hosts, the one with the lower key has dialled. */
function linksOf(self: PeerKey, addresses: ReadonlyMap<PeerKey, string>, connectionLimit: number): PeerLink[] {
  const others = new Set(addresses.keys());
  others.delete(self);
  const choice = new ConnectionChoice(self, connectionLimit);
  choice.update(others, () => true);
  return [...choice.choose(() => false).needed].map((peer) => {
    const host = addresses.get(peer) as string;
    const outbound = self < peer;
    return { peer, remote: outbound ? `${host}:${routerPort}` : host, outbound };
  });
}
