/** Messages of a member, an ejected host and a dismissed admin to a mesh's admin: a router without its shell. */
import { describe, expect, it } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { keyBytes } from "../../base/host-id.ts";
import { seededRandom } from "../../base/random.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { encodeRecords, signRecord } from "../../gossip/signed-record.ts";
import { encodeContent, ringKindName } from "../../ipam-crdt/record.ts";
import { encodeIpamMessage } from "../../ipam-crdt/wire.ts";
import { encodeCredentials } from "../../mesh/members/credentials.ts";
import { handshakeSecretOf } from "../../mesh/members/member-records.ts";
import {
  admissionOf,
  appointmentOf,
  encodeStatement,
  type MemberStatement,
  membersKindName,
} from "../../mesh/members/statement.ts";
import { signPeerRecord } from "../../mesh/peer-record.ts";
import { deltasOf } from "../../mesh/topology.ts";
import { credentialsBytesMax } from "../../mesh/wire.ts";
import { readConfig } from "../../router/config/config.ts";
import { coreOptions } from "../../router/config/core-options.ts";
import type { RouterInput, RouterOptions, RouterRequest } from "../../router/core/core-types.ts";
import { validateValue } from "../../router/core/shared-values.ts";
import { createRouterCore, type RouterCore } from "../../router/core.ts";
import { Disk } from "../simulation/durable.ts";
import { Member } from "./member.ts";

const random = seededRandom(1);
const newIdentity = () => deriveIdentity(crypto, random.bytes(32));
const [recoveryKey, admin, hostile, other] = [newIdentity(), newIdentity(), newIdentity(), newIdentity()];
const range = { address: 0x0a200000, prefixLength: 12 };
const rangeSize = 2 ** 19;
const startMs = 1_800_000_000_000;

/** The admin's router. It has admitted `hostile` and `other`. */
class Victim {
  router: RouterCore;
  writes = 0;
  signatureChecks = 0;
  readonly #disk = new Disk();
  readonly #visitors = new Map<number, Member>();
  #now = 0;

  constructor() {
    this.router = this.#launch({ found: recoveryKey, unixMs: startMs });
    this.pass(100);
    for (const { key: peer } of [hostile, other]) this.request({ kind: "admit", peer, name: "", isNewKey: true });
  }

  restart(): void {
    this.#visitors.clear();
    this.router = this.#launch({});
    this.pass(100);
  }

  pass(ms: number): void {
    for (const end = this.#now + ms; this.#now < end; this.#now += 100) {
      this.#feed({ kind: "wake" });
      this.#feed({ kind: "unix-time", unixMs: startMs + this.#now });
    }
  }

  request(body: RouterRequest): void {
    this.#feed({ kind: "request", request: 1, body });
  }

  eject({ key: peer }: Identity): void {
    this.request({ kind: "eject", peer, name: "", releaseSeconds: 0 });
  }

  connect(identity: Identity, credentials?: Uint8Array) {
    const member = new Member(random, handshakeSecretOf(crypto, recoveryKey.key), identity, credentials);
    const connection = 2 * (this.#visitors.size + 1);
    const send = (bytes: Uint8Array) => this.#feed({ kind: "bytes", connection, bytes });
    this.#visitors.set(connection, member);
    this.#feed({
      kind: "accepted",
      connection,
      remote: { host: "192.0.2.1", port: 1 },
      local: { host: "192.0.2.2", port: 6_783 },
    });
    const exporter = random.bytes(32);
    this.#feed({ kind: "secured", connection, channel: { publicKey: identity.publicKey, exporter } });
    for (const bytes of member.start({ publicKey: admin.publicKey, exporter })) send(bytes);
    if (member.isActive) {
      send(member.presence());
      this.pass(2_000);
    }
    return { member, send };
  }

  get meshId(): Uint8Array {
    return this.router.ipamStatus().meshId ?? new Uint8Array(0);
  }

  get owned(): number {
    return this.router.ipamStatus().owners.find(({ key }) => key === admin.key)?.addresses ?? 0;
  }

  get peers(): number {
    return this.router.status().mesh.peers.size;
  }

  #launch(membership: RouterOptions["membership"]): RouterCore {
    const config = readConfig({ arguments: [], environment: {}, file: "/nonexistent" });
    const verify: Crypto["verify"] = (...signed) => {
      this.signatureChecks++;
      return crypto.verify(...signed);
    };
    const deps = { crypto: { ...crypto, verify }, random, durable: this.#disk, secrets: () => [], validateValue };
    return createRouterCore(deps, {
      ...coreOptions(config, admin.seed, 1_400, membership),
      bootNonce: random.bytes(8),
    });
  }

  #feed(input: RouterInput): void {
    const answers: RouterInput[] = [];
    for (const output of this.router.step(this.#now, input)) {
      if (output.kind === "persist") {
        this.writes += output.writes.length;
        this.#disk.write(output.writes);
        this.#disk.sync();
      }
      if (output.kind !== "write") continue;
      const { connection } = output;
      for (const bytes of this.#visitors.get(connection)?.received(output.bytes) ?? [])
        answers.push({ kind: "bytes", connection, bytes });
    }
    for (const answer of answers) this.#feed(answer);
  }
}

function spaceRequest({ meshId }: Victim): Uint8Array {
  return encodeIpamMessage(meshId, { kind: "space-request", number: 1, ...range });
}

/** Gives the whole range to each of the owners. */
function handOver({ meshId }: Victim, author: Identity, ...owners: Identity[]): Uint8Array {
  const records = owners.flatMap(({ key: owner }) =>
    (["token", "transfer"] as const).map((kind) => {
      const content = encodeContent({ kind, prefix: range, owner });
      return signRecord(crypto, author, { kind: ringKindName, context: meshId }, { epoch: 99, version: 16, content });
    }),
  );
  return encodeIpamMessage(meshId, { kind: "hand-over", number: 1, records: encodeRecords(records) });
}

function statementBy(author: Identity, statement: MemberStatement) {
  const domain = { kind: membersKindName, context: keyBytes(recoveryKey.key) };
  return signRecord(crypto, author, domain, { epoch: 0, version: startMs, content: encodeStatement(statement) });
}

function statementAbout({ key: peer }: Identity): MemberStatement {
  return admissionOf({ peer, name: "" }, 0);
}

/** `hostile` connects, and claims to be the neighbour of these hosts. */
function connectWith(victim: Victim, neighbours: readonly Identity[]) {
  const { member, send } = victim.connect(hostile);
  const links = [{ peer: hostile.key, remote: "192.0.2.1", outbound: false }];
  const facts = { name: "", port: 6_783, withdrawn: false, incarnation: 1, version: 1, links };
  const records = neighbours.map(({ seed, publicKey }) => signPeerRecord(crypto, seed, { ...facts, publicKey }).bytes);
  for (const delta of deltasOf(records)) send(member.broadcast("topology", delta));
  send(member.presence(neighbours.map(({ key }) => key)));
  victim.pass(2_000);
  return { member, send };
}

describe("a member", () => {
  it("neither invents peers nor admits them", () => {
    const victim = new Victim();
    const invented = Array.from({ length: 100 }, newIdentity);
    const { member, send } = connectWith(victim, [other, ...invented]);
    expect(victim.peers).toBe(3);
    const appointment = appointmentOf(hostile.key, "", false, 0);
    const statements = [appointment, ...invented.map(statementAbout)].map((one) => statementBy(hostile, one));
    send(member.broadcast("members", encodeRecords(statements)));
    expect(
      victim.router
        .status()
        .members.hosts.map(({ state }) => state)
        .toSorted(),
    ).toEqual(["admin", "member", "member"]);
  });

  it("gets addresses only by asking in its own name, and loses them with its ejection", () => {
    const victim = new Victim();
    const invented = newIdentity();
    const { member, send } = connectWith(victim, [other, invented]);
    send(member.unicast("ipam", spaceRequest(victim), invented));
    send(member.unicast("ipam", spaceRequest(victim), hostile, other.key));
    send(member.unicast("ipam", handOver(victim, hostile, hostile)));
    expect(victim.owned).toBe(rangeSize);
    for (let i = 0; i < 10; i++) send(member.unicast("ipam", spaceRequest(victim)));
    send(member.unicast("ipam", handOver(victim, hostile, invented)));
    expect(victim.owned).toBeLessThan(rangeSize / 100);
    victim.eject(hostile);
    victim.pass(5_000);
    expect(victim.owned).toBe(rangeSize);
  });

  it("writes its own names and labels, but no policies and nothing for other hosts", () => {
    const victim = new Victim();
    const { member, send } = victim.connect(hostile);
    const namesOf = ({ key }: Identity) => [`${key}/endpoints/0`, `${key}/groups`];
    for (const name of [hostile, other].flatMap(namesOf))
      send(member.broadcast("values", member.value(name, utf8Encode("[]"))));
    for (const name of ["policy/shop/db", "namespace/shop"])
      send(member.broadcast("values", member.value(name, utf8Encode("{}"))));
    send(member.broadcast("values", new Member(random, undefined).ownValue("endpoints/0", utf8Encode("[]"))));
    expect(Array.from(victim.router.values.all(), ([name]) => name)).toEqual(namesOf(hostile));
  });

  it("makes a host store at most 4 MiB of values, also with invented authors", () => {
    const victim = new Victim();
    const { member, send } = victim.connect(hostile);
    for (let i = 0; i < 40; i++) {
      const author = i < 36 ? member : new Member(random, undefined);
      send(member.broadcast("values", author.ownValue(`other/${i}`, new Uint8Array(130_000))));
    }
    expect(victim.router.status().values.records).toBe(Math.floor(2 ** 22 / 130_000));
  });
});

describe("an ejected host", () => {
  it("leaves no records, also if the router ends at once, and a member cannot bring them back", () => {
    const victim = new Victim();
    const ejected = victim.connect(other);
    const labels = ejected.member.ownValue("endpoints/0", utf8Encode("[]"));
    ejected.send(ejected.member.broadcast("values", labels));
    victim.pass(6_000);
    const known = () => ({ peers: victim.peers, values: victim.router.status().values.records });
    expect(known()).toEqual({ peers: 2, values: 1 });
    victim.eject(other);
    expect(ejected.member.ended).toMatch(/^removed/);
    victim.restart();
    expect(known()).toEqual({ peers: 1, values: 0 });
    const { member, send } = connectWith(victim, [other]);
    send(member.broadcast("values", labels));
    send(member.unicast("ipam", spaceRequest(victim), other));
    expect([known(), victim.owned]).toEqual([{ peers: 2, values: 0 }, rangeSize]);
  });

  it("gets no more handshakes than a stranger, and the longest credentials cost 14 signature checks", () => {
    const victim = new Victim();
    victim.eject(hostile);
    const forged = Array.from({ length: 13 }, () =>
      statementBy({ ...admin, seed: hostile.seed }, statementAbout(newIdentity())),
    );
    const credentials = encodeCredentials({ records: encodeRecords(forged), invitation: undefined });
    expect(credentials.length).toBeGreaterThan(0.9 * credentialsBytesMax);
    victim.signatureChecks = victim.writes = 0;
    const ends = Array.from({ length: 40 }, () => victim.connect(hostile, credentials).member.ended);
    expect(ends.filter((end) => end?.startsWith("removed"))).toHaveLength(32);
    expect(victim.signatureChecks).toBeLessThanOrEqual(32 * 14);
    expect(victim.writes).toBe(0);
  });
});

describe("a dismissed admin", () => {
  const stolen = newIdentity();
  const afterDismissal = () => {
    const victim = new Victim();
    const helper = victim.connect(hostile);
    helper.send(
      helper.member.broadcast(
        "members",
        encodeRecords([statementBy(recoveryKey, appointmentOf(stolen.key, "", true, 0))]),
      ),
    );
    victim.eject(stolen);
    return { victim, ...helper };
  };

  it("makes no host store what it shows in handshakes", () => {
    const { victim } = afterDismissal();
    victim.writes = 0;
    const invented = newIdentity();
    const credentials = encodeCredentials({
      records: encodeRecords([statementBy(stolen, statementAbout(invented))]),
      invitation: undefined,
    });
    expect(victim.connect(stolen, credentials).member.ended).toMatch(/^removed/);
    expect(victim.connect(invented, credentials).member.ended).toMatch(/^not-a-member/);
    expect(victim.writes).toBe(0);
  });

  it.each([1, 2])("gives no address to %i invented hosts, even with a member's help", (count) => {
    const { victim, member, send } = afterDismissal();
    send(member.unicast("ipam", handOver(victim, stolen, ...Array.from({ length: count }, newIdentity))));
    expect([victim.owned, victim.router.status().ipam.owners.length]).toEqual([rangeSize, 1]);
  });
});
