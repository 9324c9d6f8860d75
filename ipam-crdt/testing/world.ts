/**
 * A toy world for whole `Ipam` machines: virtual time, a network with delay, loss, duplication, reordering and
 * partitions, anti-entropy between random neighbours, disks that lose unsynced writes, and a checker from outside that
 * tracks the holder of each address. Everything is drawn from one seed.
 */

import { type Cidr, formatIpv4, type Ipv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { keyBytes } from "../../base/host-id.ts";
import type { DurableState, DurableWrite } from "../../base/machine.ts";
import { type Random, randomBelow, randomFraction, seededRandom } from "../../base/random.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity, hostIdOf, type Identity } from "../../crypto/identity.ts";
import type { MeshMode } from "../genesis.ts";
import { Ipam } from "../ipam.ts";
import type { AddressOwner, IpamInput, IpamOutput, IpamReply, IpamRequest } from "../ipam-types.ts";
import { Roles } from "./roles.ts";

const delayMaxMs = 50;

export class MemoryDisk implements DurableState {
  values = new Map<string, Uint8Array>();
  get(key: string): Uint8Array | undefined {
    return this.values.get(key);
  }
  keys(prefix: string): readonly string[] {
    return [...this.values.keys()].filter((key) => key.startsWith(prefix)).toSorted();
  }
  write(writes: readonly DurableWrite[]): void {
    for (const { key, value } of writes) {
      if (value === undefined) this.values.delete(key);
      else this.values.set(key, value);
    }
  }
}

export interface NodeOptions {
  /** Undefined: only the first node does. A founder is an admin. */
  readonly founds?: boolean;
  readonly defaultSubnet?: Cidr;
  readonly range: Cidr;
  readonly mode?: MeshMode | undefined;
}

export class WorldNode {
  readonly index: number;
  readonly identity: Identity;
  disk = new MemoryDisk();
  options: NodeOptions;
  ipam: Ipam | undefined;
  meshOutputs = 0;

  constructor(index: number, identity: Identity, options: NodeOptions) {
    this.index = index;
    this.identity = identity;
    this.options = options;
  }

  get founds(): boolean {
    return this.options.founds ?? this.index === 0;
  }

  get name(): string {
    return `h${this.index + 1}`;
  }
}

type Asked = { readonly node: WorldNode; readonly body: IpamRequest; readonly done: (reply: IpamReply) => void };

export class World {
  readonly random: Random;
  readonly crypto: Crypto;
  readonly nodes: WorldNode[] = [];
  /** All nodes are members. */
  readonly roles = new Roles();
  /** Group of each node; nodes of one group reach each other. */
  groups: number[] = [];
  loss = 0;
  duplication = 0;
  /** The holder of each address, according to the replies. */
  readonly held = new Map<Ipv4, string>();
  readonly events: string[] = [];
  violations: string[] = [];
  persists = 0;
  /** The node that makes this persist (counted from 0 over all nodes) crashes there, before or after it is durable. */
  crashAt: { readonly persist: number; readonly durable: boolean } | undefined;
  /** Called after a crash at a fail point. */
  onFailure: (node: WorldNode) => void = () => {};
  readonly #time = new EventQueue();
  #request = 0;
  readonly #asked = new Map<number, Asked>();

  constructor(seed: number, crypto: Crypto, count: number, options: (index: number) => NodeOptions) {
    this.random = seededRandom(seed);
    this.crypto = crypto;
    for (let i = 0; i < count; i++) {
      const identity = deriveIdentity(crypto, seededRandom(1000 + i).bytes(32));
      this.nodes.push(new WorldNode(i, identity, options(i)));
      this.groups.push(0);
      this.roles.admitted.add(identity.key);
      if (this.node(i).founds) this.roles.appointed.add(identity.key);
    }
  }

  get now(): number {
    return this.#time.now;
  }

  node(index: number): WorldNode {
    return this.nodes[index] as WorldNode;
  }

  start(node: WorldNode): void {
    const { identity } = node;
    const { range, defaultSubnet, mode } = node.options;
    node.ipam = new Ipam(
      {
        idOf: (peer) => hostIdOf(this.crypto, keyBytes(peer)),
        labelOf: (peer) => this.nodes.find((other) => other.identity.key === peer)?.name ?? peer,
        random: this.random,
        crypto: this.crypto,
        durable: node.disk,
        authority: this.roles,
      },
      {
        identity,
        range,
        founds: node.founds,
        hasTargets: this.nodes.length > 1,
        mode,
        ...(defaultSubnet && { defaultSubnet }),
      },
    );
    this.step(node, { kind: "wake" });
    this.refreshPeers();
    const exchange = () => {
      if (node.ipam !== running) return;
      this.exchange(node);
      this.at(500 + randomBelow(this.random, 1000), exchange);
    };
    const running = node.ipam;
    this.at(randomBelow(this.random, 500), exchange);
  }

  crash(node: WorldNode): void {
    node.ipam = undefined;
    for (const [request, asked] of this.#asked) if (asked.node === node) this.#asked.delete(request);
    this.refreshPeers();
  }

  partition(groups: number[]): void {
    this.groups = groups;
    this.refreshPeers();
  }

  refreshPeers(): void {
    for (const node of this.nodes) {
      this.at(randomBelow(this.random, 100), () => {
        const present = new Set([node, ...this.reachable(node)].map((other) => other.identity.key));
        if (node.ipam) this.step(node, { kind: "peers", present });
      });
    }
  }

  reachable(node: WorldNode): WorldNode[] {
    return this.nodes.filter(
      (other) => other !== node && other.ipam && this.groups[other.index] === this.groups[node.index],
    );
  }

  at(delay: number, run: () => void): void {
    this.#time.after(delay, run);
  }

  runFor(duration: number): void {
    const timers = this.nodes.map((node) => ({
      at: () => node.ipam?.wakeAt() ?? Number.POSITIVE_INFINITY,
      run: () => this.step(node, { kind: "wake" }),
    }));
    this.#time.runUntil(this.now + duration, timers);
  }

  /** A step's persist must be its first output, or it would announce state that a crash can undo. */
  step(node: WorldNode, input: IpamInput): void {
    const { ipam } = node;
    if (!ipam) return;
    const outputs = ipam.step(this.now, input);
    if (outputs.some(({ kind }, i) => kind === "persist" && i > 0)) {
      this.violations.push(`${Math.round(this.now)}: ${node.name} spoke of what was not durable yet`);
    }
    for (const output of outputs) {
      if (node.ipam !== ipam) return;
      this.#carryOut(node, output);
    }
  }

  #carryOut(node: WorldNode, output: IpamOutput): void {
    switch (output.kind) {
      case "persist": {
        const fails = this.crashAt?.persist === this.persists ? this.crashAt : undefined;
        this.persists++;
        if (!fails || fails.durable) node.disk.write(output.writes);
        if (!fails) return;
        this.crash(node);
        this.onFailure(node);
        return;
      }
      case "publish":
        for (const other of this.reachable(node)) {
          this.#send(node, other, { kind: "ring", source: node.identity.key, payload: output.payload });
        }
        return;
      case "unicast": {
        const to = this.nodes.find((other) => other.identity.key === output.to);
        if (to && this.reachable(node).includes(to)) {
          this.#send(node, to, { kind: "unicast", source: node.identity.key, payload: output.payload });
        }
        return;
      }
      case "reply": {
        const asked = this.#asked.get(output.request);
        this.#asked.delete(output.request);
        asked?.done(output.reply);
        return;
      }
      case "mesh":
        node.meshOutputs++;
        return;
      case "owners-changed":
      case "ipam-changed":
        return;
      case "event":
        this.events.push(`${Math.round(this.now)} ${node.name} ${output.name} ${JSON.stringify(output.facts)}`);
    }
  }

  #send(from: WorldNode, to: WorldNode, input: IpamInput): void {
    if (randomFraction(this.random) < this.loss) return;
    const copies = randomFraction(this.random) < this.duplication ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      this.at(1 + randomBelow(this.random, delayMaxMs), () => {
        if (this.groups[from.index] === this.groups[to.index]) this.step(to, input);
      });
    }
  }

  /** Reconciles with a random neighbour, as gossip does: each answer may ask for more detail. */
  exchange(node: WorldNode): void {
    const others = this.reachable(node);
    const other = others[randomBelow(this.random, Math.max(1, others.length))];
    let [requester, responder] = [node, other];
    let query = node.ipam?.channelState.digest();
    if (query === undefined || query.join() === other?.ipam?.channelState.digest().join()) return;
    for (let round = 0; round < 3 && query && responder?.ipam && requester; round++) {
      const { channelState } = responder.ipam;
      for (const payload of channelState.diff(query))
        this.#send(responder, requester, { kind: "ring", source: responder.identity.key, payload });
      query = channelState.refine?.(query);
      [requester, responder] = [responder, requester];
    }
  }

  request(node: WorldNode, body: IpamRequest, done: (reply: IpamReply) => void = () => {}): void {
    if (!node.ipam) return;
    const request = this.#request++;
    this.#asked.set(request, { node, body, done });
    this.step(node, { kind: "request", request, body });
  }

  /** Cancels the last request. */
  cancelLast(node: WorldNode): void {
    this.step(node, { kind: "cancel", request: this.#request - 1 });
  }

  /** Asks for an address and lets the checker know the answer. */
  allocate(node: WorldNode, container: string, subnet?: Cidr, done: (reply: IpamReply) => void = () => {}): void {
    const owner: AddressOwner = { container, interface: "eth0" };
    this.request(node, { kind: "allocate", owner, subnet }, (reply) => {
      this.note(node, container, reply);
      done(reply);
    });
  }

  /** Passes the reply for `container` to the checker. */
  note(node: WorldNode, container: string, reply: IpamReply): void {
    if (!reply.ok || !("addresses" in reply)) return;
    for (const { address } of reply.addresses) this.#given(address, `${node.name}/${container}`);
  }

  /** Frees the addresses of `container`. The checker forgets them at once, because a crash may swallow the answer. */
  release(node: WorldNode, container: string): void {
    if (!node.ipam) return;
    const holder = `${node.name}/${container}`;
    for (const [address, who] of this.held) if (who === holder) this.held.delete(address);
    this.request(node, { kind: "release", owner: { container, interface: "eth0" }, address: undefined });
  }

  forgetHeldAddresses(node: WorldNode): void {
    for (const [address, who] of this.held) if (who.startsWith(`${node.name}/`)) this.held.delete(address);
  }

  #given(address: Ipv4, who: string): void {
    const before = this.held.get(address);
    if (before !== undefined && before !== who) {
      this.violations.push(`${Math.round(this.now)}: ${formatIpv4(address)} given to ${who}, held by ${before}`);
    }
    this.held.set(address, who);
  }

  /** Whether all running nodes hold the same ring. */
  agrees(): boolean {
    const digests = this.nodes.flatMap((node) => (node.ipam ? [node.ipam.channelState.digest().join()] : []));
    return new Set(digests).size <= 1;
  }

  keyOf(index: number): PeerKey {
    return this.node(index).identity.key;
  }
}
