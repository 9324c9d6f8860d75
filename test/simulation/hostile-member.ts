/**
 * Root on a member attacks the mesh. Its router runs on, and the attacker writes messages of its own into that router's control
 * connections. It has the host's key and no other. Each attack tries what docs/reference/threats.md says that a member cannot do,
 * and has a rule that every other host must keep from then on. All other rules of the simulator hold too.
 */
import { formatIpv4, type Ipv4, parseIpv4 } from "../../base/address.ts";
import { bytesEqual, utf8Encode } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import type { Random } from "../../base/random.ts";
import type { Millis } from "../../base/time.ts";
import type { Identity } from "../../crypto/identity.ts";
import { encodeValueRecord, valuesDomain } from "../../gossip/shared-values.ts";
import { encodeRecords, type SignatureDomain, signRecord } from "../../gossip/signed-record.ts";
import { signUnicast } from "../../gossip/unicast.ts";
import { encodeBroadcast, encodeBroadcastFrame, encodeExchange, encodeUnicastFrame } from "../../gossip/wire.ts";
import { isWithinAny, mergeRanges } from "../../ipam-crdt/range.ts";
import { encodeContent, ownerId, type RingContent, ringKindName, versionStep } from "../../ipam-crdt/record.ts";
import { encodeIpamMessage, encodeRingDelta } from "../../ipam-crdt/wire.ts";
import { frame } from "../../mesh/connections/framing.ts";
import { storedRecoveryKey } from "../../mesh/members/member-records.ts";
import { admissionOf, appointmentOf, encodeStatement, membersKindName } from "../../mesh/members/statement.ts";
import { signPeerRecord } from "../../mesh/peer-record.ts";
import { encodeControl, encodeTopologyDelta } from "../../mesh/wire.ts";
import { channels, unicastChannels } from "../../router/core/core-machines.ts";
import { mutant } from "../fuzz/mutate.ts";
import { routerPort } from "./addressing.ts";
import { pick } from "./draw.ts";
import type { Attack, Fault } from "./faults.ts";
import type { Host } from "./host.ts";
import { unixStartMs } from "./host-options.ts";
import { shownOn } from "./operator.ts";
import type { World } from "./world.ts";

type Hostile = Extract<Fault, { readonly kind: "hostile" }>;
/** Says what is wrong on a host that is not the attacker; undefined: nothing. */
type Rule = (host: Host) => string | undefined;
type Signer = Pick<Identity, "seed" | "publicKey">;

const nonsenseMessages = 40;
const lookEveryMs: Millis = 500;
/** Longer than a forged record takes to spread, and than a dismissal waits. */
const watchedMs: Millis = 10_000;
const hopLimit = 20;
const largeBlock = 256;
/** Above every epoch and version that honest hosts reach in a scenario. */
const farAhead = 1_000;
const none = new Uint8Array(0);

/** The attacker needs a member that runs and has a ring, and the victim must have launched. */
export function mayAttack(world: World, { host: index, victim, attack: kind }: Hostile): boolean {
  const { clusters } = world.operator;
  const host = world.host(index);
  if (!host.ipam?.meshId || host.stopped || world.host(victim).launches === 0) return false;
  if (kind !== "cluster-token") return true;
  // A cluster may eject its own nodes.
  return clusters.tokenOf(clusters.of(host)) !== undefined && clusters.of(host) !== clusters.of(world.host(victim));
}

export function attack(world: World, fault: Hostile): void {
  const attacker = new Attacker(world, fault);
  const rule = attacker.carryOut(fault.attack);
  const { key } = world.host(fault.host).identity;
  const end = world.time.now + watchedMs;
  const look = () => {
    for (const host of world.hosts) {
      const wrong = host.running && host.identity.key !== key ? rule(host) : undefined;
      if (wrong !== undefined) world.violate(`${host.name} ${wrong}`);
    }
    if (world.time.now < end) world.time.after(lookEveryMs, look);
  };
  world.count(`attack: ${fault.attack}`);
  world.time.after(lookEveryMs, look);
}

class Attacker {
  readonly #world: World;
  readonly #host: Host;
  readonly #victim: Host;
  readonly #self: Identity;
  /** Claims the victim's key, and signs with the attacker's. */
  readonly #asVictim: Signer;
  readonly #victimKey: PeerKey;
  readonly #meshId: Uint8Array;
  readonly #random: Random;

  constructor(world: World, { host, victim }: Hostile) {
    this.#world = world;
    this.#host = world.host(host);
    this.#victim = world.host(victim);
    this.#self = this.#host.identity;
    this.#victimKey = this.#victim.identity.key;
    this.#asVictim = { seed: this.#self.seed, publicKey: this.#victim.identity.publicKey };
    this.#meshId = this.#host.ipam?.meshId ?? none;
    this.#random = world.random(`attack ${world.time.now}`);
  }

  carryOut(kind: Attack): Rule {
    switch (kind) {
      case "nonsense":
        return this.#sendNonsense();
      case "addresses":
        return this.#stealAddresses();
      case "membership":
        return this.#forgeMembership();
      case "values":
        return this.#forgeValues();
      case "impersonation":
        return this.#impersonate();
      case "cluster-token":
        return this.#misuseClusterToken();
    }
  }

  /** Mutations of valid messages, on every channel. A router that throws ends the scenario. */
  #sendNonsense(): Rule {
    const [random, { disk }] = [this.#random, this.#host];
    const stored = (kind: string) =>
      disk.keys(`${kind}/`).map((key) => encodeRecords([{ bytes: disk.get(key) ?? none }]));
    const valid: Readonly<Record<string, readonly Uint8Array[]>> = {
      [channels.members]: stored(membersKindName),
      [channels.values]: stored(valuesDomain.kind),
      [channels.ipam]: stored(ringKindName).map((records) => this.#ringDelta(records)),
      [channels.mesh]: [this.#peerRecordOfVictim()],
      [unicastChannels.ipam]: [
        encodeIpamMessage(this.#meshId, { kind: "record-query", number: 1, digest: Uint8Array.of(2, 0) }),
      ],
    };
    for (let sent = 0; sent < nonsenseMessages; sent++) {
      const channel = pick(random, [...Object.values(channels), ...Object.values(unicastChannels)]);
      const payload = mutant(random, valid[channel]?.length ? valid[channel] : Object.values(valid).flat());
      const way = Object.values<string>(channels).includes(channel)
        ? pick(random, ["broadcast", "digest", "difference"])
        : "unicast";
      if (way === "unicast") this.#unicast(channel, payload, this.#self, this.#victimKey);
      else if (way === "broadcast") this.#broadcast(channel, payload);
      else if (way === "digest") this.#send(encodeExchange({ kind: "digest", channel, digest: payload, round: 1 }));
      else this.#send(encodeExchange({ kind: "difference", channel, payload, last: true }));
    }
    return () => undefined;
  }

  /**
   * Signs a token and a decision without being an admin, and transfers of an address that is the victim's. It also asks for space
   * anywhere in the range, which a member may do, and a confined host may not (`terms-checker.ts`).
   */
  #stealAddresses(): Rule {
    const { ownership, excuses, hosts } = this.#world;
    const { range } = this.#host.launch;
    const { key: owner } = this.#self;
    this.#signIntoRing(this.#self, { kind: "token", prefix: range, owner }, farAhead, 1);
    this.#signIntoRing(this.#self, { kind: "decision", owners: new Map([[ownerId(owner), 0]]) }, farAhead, 1);
    const request = { kind: "space-request", number: farAhead, ...range } as const;
    this.#unicast(unicastChannels.ipam, encodeIpamMessage(this.#meshId, request), this.#self, this.#victimKey);
    // A member can take back an address that it gave away, until an admin confirms the transfer. So it chooses another.
    const everOwned = mergeRanges([...ownership.lostSince(this.#host, 0, []), ...(this.#host.ipam?.owned ?? [])]);
    const address = this.#addressesOfVictim().find((held) => !isWithinAny(everOwned, held));
    if (address !== undefined)
      for (const signer of [this.#self, this.#asVictim])
        this.#signIntoRing(
          signer,
          { kind: "transfer", prefix: { address, prefixLength: 32 }, owner },
          0,
          farAhead * versionStep,
        );
    return (host) => {
      const { ipam } = host;
      if (ipam && ipam.epoch >= farAhead) return "follows the decision of a member that is no admin";
      if (host !== this.#victim || address === undefined || !this.#addressesOfVictim().includes(address))
        return undefined;
      const isTaken = ipam?.explainAddress(address).claims.some((claim) => claim.owner === owner);
      if (!isTaken || excuses.covers("address of another host", hosts, address)) return undefined;
      return `has lost ${formatIpv4(address)} to a hostile member`;
    };
  }

  #addressesOfVictim(): readonly Ipv4[] {
    return this.#world.ledger
      .heldAddresses()
      .flatMap(([address, { host }]) => (host === this.#victim.index ? address : []));
  }

  #signIntoRing(signer: Signer, content: RingContent, epoch: number, version: number): void {
    const domain = { kind: ringKindName, context: this.#meshId };
    this.#broadcast(
      channels.ipam,
      this.#ringDelta(this.#record(signer, domain, encodeContent(content), epoch, version)),
    );
  }

  /** Appoints itself, ejects the victim and admits an invented host: in its own name, the victim's, and the recovery key's. */
  #forgeMembership(): Rule {
    const { key, seed } = this.#self;
    const context = keyBytes(storedRecoveryKey(this.#host.disk) as PeerKey);
    const invented = { peer: this.#victimKey.replace(/^.{8}/, "00000000") as PeerKey, name: "invented" };
    const statements = [
      appointmentOf(key, this.#host.name, false, 1),
      appointmentOf(this.#victimKey, this.#victim.name, true, 1),
      { ...admissionOf({ peer: this.#victimKey, name: this.#victim.name }, 1), ejected: true },
      admissionOf(invented, 1),
    ];
    const domain = { kind: membersKindName, context };
    for (const signer of [this.#self, this.#asVictim, { seed, publicKey: context }])
      for (const statement of statements)
        this.#broadcast(channels.members, this.#record(signer, domain, encodeStatement(statement), 0, 2 ** 47));
    return (host) => {
      if (shownOn(host, key)?.state === "admin") return "takes a hostile member for an admin";
      return shownOn(host, invented.peer)
        ? "admits a host that a hostile member invented"
        : this.#ejectedVictimOn(host);
    };
  }

  /** Writes a name that only admins may write, as those of policies, and one of the victim's. */
  #forgeValues(): Rule {
    const value = utf8Encode("forged");
    const names = ["common/forged", `${this.#victimKey}/own`];
    const version = Math.floor(unixStartMs + this.#world.skippedMs + this.#world.time.now);
    for (const signer of [this.#self, this.#asVictim])
      for (const name of names)
        this.#broadcast(
          channels.values,
          this.#record(signer, valuesDomain, encodeValueRecord({ name, value }), 0, version),
        );
    const isForged = ({ router }: Host) => names.some((name) => bytesEqual(router?.values.get(name) ?? none, value));
    return (host) => (isForged(host) ? "has a value that a hostile member may not write" : undefined);
  }

  /** In the victim's name: gives up all links in the topology, and asks every host for one address. */
  #impersonate(): Rule {
    const world = this.#world;
    this.#broadcast(channels.mesh, this.#peerRecordOfVictim());
    const asked = new Map<Host, Ipv4>();
    for (const host of world.runningHosts) {
      // No honest host is given this address alone: claims lie at the start of the range, and requests get larger blocks.
      const block = host.ipam?.owned.find(({ start, end }) => end - start >= largeBlock);
      if (block) asked.set(host, block.end - 2);
    }
    for (const [{ identity }, address] of asked) {
      const request = encodeIpamMessage(this.#meshId, {
        kind: "space-request",
        number: farAhead,
        address,
        prefixLength: 32,
      });
      this.#unicast(unicastChannels.ipam, request, { ...this.#self, key: this.#victimKey }, identity.key);
    }
    const fooled = new Set<Host>();
    world.eventListeners.push((host, { name, facts }) => {
      if (name !== "space-donated" || facts["size"] !== 1) return;
      if (parseIpv4(String(facts["first"])) === asked.get(host)) fooled.add(host);
    });
    return (host) => {
      if (fooled.has(host)) return "answers a request whose sender a hostile member forged";
      const isForged = host.router?.topology()?.peers.get(this.#victimKey)?.isStub;
      return isForged ? "has a topology record that a hostile member forged" : undefined;
    };
  }

  /** Root on a node reads the cluster's token, and asks for the ejection of a host that is no node of this cluster. */
  #misuseClusterToken(): Rule {
    const { clusters } = this.#world.operator;
    const secret = clusters.tokenOf(clusters.of(this.#host))?.secret ?? none;
    this.#host.request(
      { kind: "vouch", secret, peer: this.#victimKey, name: this.#victim.name, ejects: true },
      () => undefined,
    );
    return (host) => this.#ejectedVictimOn(host);
  }

  #ejectedVictimOn(host: Host): string | undefined {
    const isEjected = shownOn(host, this.#victimKey)?.state === "removed";
    const wasWanted = this.#world.operator.wasEverEjected(this.#victimKey);
    return isEjected && !wasWanted ? `shows ${this.#victim.name} as ejected by a hostile member` : undefined;
  }

  #peerRecordOfVictim(): Uint8Array {
    const { seed, publicKey } = this.#asVictim;
    const numbers = { incarnation: farAhead, version: 1, port: routerPort, isStub: true };
    const record = signPeerRecord(this.#world.crypto, seed, { ...numbers, publicKey, withdrawn: false, links: [] });
    return encodeTopologyDelta({ records: [record.bytes], patches: [] });
  }

  #record(signer: Signer, domain: SignatureDomain, content: Uint8Array, epoch: number, version: number): Uint8Array {
    return encodeRecords([signRecord(this.#world.crypto, signer, domain, { epoch, version, content })]);
  }

  #ringDelta(records: Uint8Array): Uint8Array {
    return encodeRingDelta({ meshId: this.#meshId, genesis: none, records });
  }

  #broadcast(channel: string, payload: Uint8Array): void {
    const broadcast = encodeBroadcast({ source: this.#self.key, nonce: this.#random.bytes(8), channel, payload });
    this.#send(encodeBroadcastFrame(broadcast, hopLimit, undefined));
  }

  #unicast(channel: string, payload: Uint8Array, signer: Identity, destination: PeerKey): void {
    const unicast = { source: signer.key, destination, nonce: this.#random.bytes(8), channel, payload };
    this.#send(encodeUnicastFrame(signUnicast(this.#world.crypto, signer, unicast), hopLimit));
  }

  /** To every neighbour by TCP. */
  #send(gossip: Uint8Array): void {
    const bytes = frame(encodeControl({ kind: "gossip", bytes: gossip }));
    for (const { connection, state, byDatagrams } of this.#host.router?.machines.mesh.status().connections ?? [])
      if (state === "established" && !byDatagrams && connection !== undefined)
        this.#world.network.write(this.#host.index, connection, bytes);
  }
}
