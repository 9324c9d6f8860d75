/**
 * The router without I/O: its state machines composed into one (`docs/design/architecture.md`). The shell (`drive.ts`) and the
 * simulator drive exactly this file.
 *
 * Machines communicate through one FIFO queue that is drained within the step; so an output that follows from a
 * `persist` comes after it in the outputs, and the barrier holds across machines. Every step ends: a chain of inner
 * messages longer than `innerMessagesMax` is a programmer's error. Expensive work that can wait a moment (the
 * datapath's tables after a change of topology) is done once for many changes. Cost: that of the machines, plus O(1) an
 * inner message.
 */
import { assert } from "../base/assert.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { Machine } from "../base/machine.ts";
import { Pacing } from "../base/pacing.ts";
import { type Millis, never } from "../base/time.ts";
import type { DatapathOutput } from "../datapath/datapath-types.ts";
import type { GossipOutput } from "../gossip/gossip-types.ts";
import { needsAdmin, type SharedValuesOutput, type SharedValuesView } from "../gossip/shared-values.ts";
import type { SurveyOutput } from "../gossip/survey/survey-types.ts";
import type { AddressUsers } from "../ipam-crdt/address-users.ts";
import type { IpamOutput, IpamReply, IpamRequest } from "../ipam-crdt/ipam-types.ts";
import type { FoundingOutput } from "../mesh/members/founding.ts";
import type { MembersOutput } from "../mesh/members/members-types.ts";
import type { MeshOutput, TopologyView } from "../mesh/mesh-types.ts";
import { type Machines, machinesOf } from "./core-machines.ts";
import { afterMembersChanged, replyIfExcluded, takeOvers } from "./core-members.ts";
import {
  deliveryOf,
  type InnerMessage,
  isAboutMembers,
  isDoneAtOnce,
  messagesOf,
  replyAtOnce,
} from "./core-messages.ts";
import { overlayOf, type PeersInput, peersOf, samePeers } from "./core-overlay.ts";
import { affectsRights, ownershipOf, type Rights, rightsOf } from "./core-ownership.ts";
import type { RouterDeps, RouterInput, RouterOptions, RouterOutput, RouterRequest } from "./core-types.ts";
import type { RouterStatus } from "./status/router-status.ts";

/** The machines that have timers, in the order in which they are woken. */
const timedMachines = ["members", "mesh", "gossip", "ipam", "founding", "survey", "datapath"] as const;

/** Inner messages of one step; thousands of peers that come at once stay far below. */
const innerMessagesMax = 1_000_000;
/** Each check of a host that is not a neighbour costs a signature. */
const distantChecksMax = 16;
/** Paces changes of the datapath's tables, which cost O(peers). The first one is immediate. */
const overlayPacing = { leastMs: 250, leastPerPeerMs: 10, mostMs: 250, mostPerPeerMs: 5 };
/** The same for the owners of addresses. A host's first frames from new space wait for it, and only for a second. */
const ownershipPacing = { leastMs: 20, mostMs: 250 };

/** A router as it was when `ports.durable` was last synced; feed it `wake` first. */
export function createRouterCore(deps: RouterDeps, options: RouterOptions): RouterCore {
  return new RouterCore(machinesOf(deps, options));
}

export class RouterCore implements Machine<RouterInput, RouterOutput, RouterStatus> {
  readonly #machines: Machines;
  #inner: InnerMessage[] = [];
  #started = false;
  /** The newest view, and whether the datapath has it. */
  #view: TopologyView | undefined;
  #overlayDue = false;
  readonly #overlayPacing = new Pacing(overlayPacing);
  #peers: PeersInput | undefined;
  /** The values that the datapath has. `#rights` is undefined after they changed. */
  #users: AddressUsers | undefined;
  #rights: Rights | undefined;
  /** Whether the owners may have changed. */
  #ownershipDue = false;
  readonly #ownershipPacing = new Pacing(ownershipPacing);
  /** A twin of ours was seen: no address is given until the fence lifts. */
  #fenced = false;
  #innerMost = 0;
  /** Caches each machine's wakeAt(). Only a step of that machine changes it. */
  readonly #wakeAts = { members: 0, founding: 0, mesh: 0, gossip: 0, ipam: 0, survey: 0, datapath: 0 };

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  step(now: Millis, input: RouterInput): readonly RouterOutput[] {
    const outputs: RouterOutput[] = [];
    if (!this.#started) this.#start(now);
    this.#admit(now, input);
    this.#workOff(now, outputs);
    this.#refreshOwnership(now);
    this.#refreshOverlay(now);
    this.#workOff(now, outputs);
    return outputs;
  }

  wakeAt(): Millis {
    if (!this.#started) return 0;
    const { members, founding, mesh, gossip, ipam, survey, datapath } = this.#wakeAts;
    const overlayAt = this.#overlayDue ? this.#overlayPacing.notBefore : never;
    const ownershipAt = this.#ownershipDue ? this.#ownershipPacing.notBefore : never;
    return Math.min(members, founding, mesh, gossip, ipam, survey, datapath, overlayAt, ownershipAt);
  }

  status(): RouterStatus {
    const { members, founding, mesh, gossip, ipam, datapath, values } = this.#machines;
    return {
      topology: this.#view,
      members: members.status(),
      founding: founding.status(),
      mesh: mesh.status(),
      gossip: gossip.status(),
      ipam: ipam.status(),
      datapath: datapath.status(),
      values: values.status(),
      innerMessagesMost: this.#innerMost,
    };
  }

  /** For reading. Only the core may step them. */
  get machines(): { readonly [Name in (typeof timedMachines)[number]]: Omit<Machines[Name], "step"> } & Pick<
    Machines,
    "self" | "idOf"
  > {
    return this.#machines;
  }

  /** Parts of the status, for frequent callers. */
  ipamStatus(): RouterStatus["ipam"] {
    return this.#machines.ipam.status();
  }

  topology(): RouterStatus["topology"] {
    return this.#view;
  }

  /** The values that hosts share with the whole mesh. */
  get values(): SharedValuesView {
    return this.#machines.values;
  }

  /** The first step wakes every machine, whatever it is about. */
  #start(now: Millis): void {
    this.#started = true;
    this.#inner.push(...afterMembersChanged(this.#machines));
    this.#wake(now, true);
  }

  #post(message: InnerMessage): void {
    this.#inner.push(message);
  }

  /** An input from outside becomes the first inner messages of its step. */
  #admit(now: Millis, input: RouterInput): void {
    if (input.kind === "wake") this.#wake(now, false);
    else if (input.kind === "request") this.#request(input.request, input.body);
    else if (input.kind === "check") this.#check(input.hosts);
    else for (const message of messagesOf(input)) this.#post(message);
    if (input.kind === "unix-time") this.#inner.push(...takeOvers(this.#machines));
  }

  #wake(now: Millis, all: boolean): void {
    for (const to of timedMachines) if (all || this.#wakeAts[to] <= now) this.#post({ to, input: { kind: "wake" } });
  }

  /** Each connection that carries a message is checked, so an empty unicast tests the whole way to a distant host. */
  #check(hosts: readonly PeerKey[]): void {
    const { mesh, self } = this.#machines;
    let unicasts = 0;
    for (const peer of hosts) {
      if (mesh.isNeighbour(peer)) this.#post({ to: "mesh", input: { kind: "check", peer } });
      else if (peer !== self && mesh.view.peers.get(peer)?.reachable && unicasts++ < distantChecksMax)
        this.#unicast("check", { to: peer, payload: new Uint8Array() });
    }
  }

  #request(request: number, body: RouterRequest): void {
    if (isAboutMembers(body)) {
      this.#post({ to: "members", input: { kind: "request", request, body } });
      return;
    }
    const reply = replyIfExcluded(this.#machines, body) ?? replyAtOnce(body, this.#fenced);
    if (reply) {
      if (reply.ok && isDoneAtOnce(body)) this.#post({ to: "mesh", input: body });
      this.#reply(request, reply);
    } else if (body.kind === "found") {
      this.#post({ to: "founding", input: body });
      this.#reply(request, { ok: true, done: true });
    } else if (body.kind === "share") {
      if (needsAdmin(body.name)) this.#post({ to: "members", input: { kind: "admin-needed" } });
      this.#post({ to: "values", input: body, request });
    } else this.#post({ to: "ipam", input: { kind: "request", request, body: body as IpamRequest } });
  }

  #reply(request: number, reply: IpamReply): void {
    this.#post({ to: "outside", output: { kind: "reply", request, reply } });
  }

  #workOff(now: Millis, outputs: RouterOutput[]): void {
    if (this.#inner.length === 0) return;
    const { members, founding, mesh, gossip, ipam, values, survey, datapath } = this.#machines;
    const stepped = new Set<InnerMessage["to"]>();
    for (let done = 0; done < this.#inner.length; done++) {
      assert(done < innerMessagesMax, "a step ends");
      const message = this.#inner[done] as InnerMessage;
      stepped.add(message.to);
      switch (message.to) {
        case "members":
          for (const output of members.step(now, message.input)) this.#fromMembers(output, outputs);
          break;
        case "founding":
          for (const output of founding.step(now, message.input)) this.#fromFounding(output);
          break;
        case "mesh":
          for (const output of mesh.step(now, message.input)) this.#fromMesh(output, outputs);
          break;
        case "gossip":
          for (const output of gossip.step(now, message.input)) this.#fromGossip(output, outputs);
          break;
        case "ipam":
          for (const output of ipam.step(now, message.input)) this.#fromIpam(output, outputs);
          break;
        case "values":
          this.#fromValues(values.step(now, message.input), message.request, outputs);
          break;
        case "survey":
          for (const output of survey.step(now, message.input)) this.#fromSurvey(output, outputs);
          break;
        case "datapath":
          for (const output of datapath.step(now, message.input)) this.#fromDatapath(output, outputs);
          break;
        case "outside":
          outputs.push(message.output);
      }
    }
    for (const name of timedMachines) if (stepped.has(name)) this.#wakeAts[name] = this.#machines[name].wakeAt();
    this.#ownershipDue ||= stepped.has("ipam") || stepped.has("values");
    this.#innerMost = Math.max(this.#innerMost, this.#inner.length);
    this.#inner = [];
  }

  #fromMembers(output: MembersOutput, outputs: RouterOutput[]): void {
    switch (output.kind) {
      case "publish":
        this.#publish("members", output.payload);
        return;
      case "unicast":
        this.#unicast("admission", output);
        return;
      case "sign-again":
        this.#post({ to: "values", input: output });
        return;
      case "members-changed":
        // Both depend on the hosts' confinements.
        this.#overlayDue ||= this.#view !== undefined;
        this.#rights = undefined;
        this.#post({ to: "mesh", input: output });
        this.#inner.push(...afterMembersChanged(this.#machines));
        this.#inner.push({ to: "ipam", input: output }, ...takeOvers(this.#machines));
        this.#post({ to: "outside", output });
        return;
      case "reply":
      case "persist":
      case "event":
        outputs.push(output);
    }
  }

  #fromFounding(output: FoundingOutput): void {
    if (output.kind === "unicast") this.#unicast("founding", output);
    else this.#inner.push({ to: "members", input: { kind: "admin-needed" } }, { to: "ipam", input: output });
  }

  #fromMesh(output: MeshOutput, outputs: RouterOutput[]): void {
    switch (output.kind) {
      case "neighbour-down":
        this.#post({ to: "gossip", input: output });
        this.#post({ to: "datapath", input: output });
        outputs.push(output);
        return;
      case "neighbour-overdue":
        // When the connection ends, the mesh must know whether the peer's datapath still answers.
        this.#post({ to: "datapath", input: { kind: "probe", peer: output.peer } });
        return;
      case "neighbour-up":
        this.#post({ to: "gossip", input: output });
        outputs.push(output);
        return;
      case "received":
        this.#post({ to: "gossip", input: output });
        return;
      case "neighbour-backlog":
        this.#post({ to: "gossip", input: { kind: "backlog", peer: output.peer, bytes: output.bytes } });
        return;
      case "segment":
      case "tcp-fallback":
        this.#post({ to: "datapath", input: output });
        return;
      case "credentials":
        this.#post({ to: "members", input: output });
        return;
      case "publish":
        this.#publish("topology", output.payload);
        return;
      case "lacking":
        this.#post({ to: "gossip", input: { kind: "lacking", channel: "topology" } });
        return;
      case "topology-changed":
        this.#topologyChanged(output.view);
        return;
      case "fenced":
      case "fence-lifted":
        this.#fenced = output.kind === "fenced";
        for (const to of ["ipam", "values"] as const) this.#post({ to, input: { kind: output.kind } });
        outputs.push(output);
        return;
      case "dial":
      case "resolve":
      case "write":
      case "close":
      case "persist":
      case "event":
        outputs.push(output);
    }
  }

  #fromGossip(output: GossipOutput, outputs: RouterOutput[]): void {
    switch (output.kind) {
      case "send":
        this.#post({ to: "mesh", input: output });
        return;
      case "deliver":
        // Only members are heard. Shared records are signed, and their sets check the authors.
        if (output.mode === "unicast" && !this.#machines.members.isMember(output.source)) return;
        for (const message of deliveryOf(output)) this.#post(message);
        return;
      case "event":
        outputs.push(output);
    }
  }

  #fromIpam(output: IpamOutput, outputs: RouterOutput[]): void {
    switch (output.kind) {
      case "publish":
        this.#publish("ring", output.payload);
        return;
      case "unicast":
        this.#unicast("ipam", output);
        return;
      case "mesh":
        this.#post({ to: "mesh", input: { kind: "mesh-id", meshId: output.meshId, mode: output.mode } });
        this.#post({ to: "datapath", input: { kind: "mesh-id", meshId: output.meshId } });
        this.#post({ to: "outside", output: { kind: "ring-known" } });
        return;
      case "reply":
      case "owners-changed":
      case "persist":
      case "event":
        outputs.push(output);
    }
  }

  /** `request`: the one that the step carried out. */
  #fromValues(stepped: readonly SharedValuesOutput[], request: number | undefined, outputs: RouterOutput[]): void {
    let reply: IpamReply = { ok: true, done: true };
    for (const output of stepped) {
      if (output.kind === "values-changed" && [...output.names].some(affectsRights)) this.#rights = undefined;
      if (output.kind === "publish") this.#publish("values", output.payload);
      else if (output.kind === "refused") reply = { ok: false, code: output.code, message: output.message };
      else outputs.push(output);
    }
    if (request !== undefined) this.#reply(request, reply);
  }

  #fromSurvey(output: SurveyOutput, outputs: RouterOutput[]): void {
    if (output.kind === "unicast") this.#unicast("survey", output);
    else outputs.push(output);
    if (output.kind === "describe") this.#post({ to: "datapath", input: { kind: "watch" } });
  }

  #fromDatapath(output: DatapathOutput, outputs: RouterOutput[]): void {
    switch (output.kind) {
      case "unicast":
        this.#unicast("session", output);
        return;
      case "segment":
      case "tcp-fallback":
        this.#post({ to: "mesh", input: output });
        return;
      case "alive":
        this.#post({ to: "mesh", input: { ...output, kind: "datapath" } });
        if (!output.alive) this.#check([output.peer]);
        return;
      case "process":
      case "fast-path":
      case "persist":
      case "event":
        outputs.push(output);
    }
  }

  #publish(channel: string, payload: Uint8Array): void {
    this.#post({ to: "gossip", input: { kind: "publish", channel, payload } });
  }

  #unicast(channel: string, { to, payload }: { readonly to: PeerKey; readonly payload: Uint8Array }): void {
    this.#post({ to: "gossip", input: { kind: "unicast", channel, to, payload } });
  }

  #topologyChanged(view: TopologyView): void {
    this.#view = view;
    this.#overlayDue = true;
    this.#post({ to: "gossip", input: { kind: "routes", routes: view.routes } });
  }

  #refreshOwnership(now: Millis): void {
    if (!this.#ownershipDue || now < this.#ownershipPacing.notBefore) return;
    this.#ownershipDue = false;
    const users = this.#machines.ipam.addressUsers();
    if (users === undefined || (users === this.#users && this.#rights !== undefined)) return;
    this.#ownershipPacing.took(now);
    this.#users = users;
    this.#rights ??= rightsOf(this.#machines, users);
    this.#post({ to: "datapath", input: ownershipOf(this.#machines, users, this.#rights) });
  }

  /** Updates the present peers and the datapath's tables. At most once a step, after the queue is drained. */
  #refreshOverlay(now: Millis): void {
    const view = this.#view;
    if (!view || !this.#overlayDue) return;
    if (now < this.#overlayPacing.notBefore) return;
    this.#overlayDue = false;
    const peers = peersOf(view);
    this.#overlayPacing.took(now, peers.present.size);
    if (!this.#peers || !samePeers(peers, this.#peers)) {
      this.#peers = peers;
      for (const to of ["members", "founding", "ipam", "survey"] as const) this.#post({ to, input: peers });
      this.#post({ to: "outside", output: { kind: "present-changed" } });
    }
    const overlay = overlayOf(view, (host) => this.#machines.members.termsOf(host).networks);
    if (overlay) this.#post({ to: "datapath", input: overlay });
  }
}
