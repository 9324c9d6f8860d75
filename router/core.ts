/**
 * The router without I/O: its state machines composed into one (`docs/design/architecture.md`). The shell (`drive.ts`),
 * which does the I/O, and the simulator drive exactly this file.
 *
 * The machines communicate through one FIFO queue (`core-wiring.ts`), which is drained within the step. So an output
 * that follows from a `persist` comes after it in the outputs, even if another machine emits it, and the shell holds it
 * back until the data is on disk. Every step ends: a chain of more than `innerMessagesMax` inner messages is a
 * programming error. Expensive work that can wait a moment, such as the datapath's tables after a change of topology,
 * is done once for many changes. A step costs what the machines cost, plus O(1) per inner message.
 */
import { assert } from "../base/assert.ts";
import type { PeerKey } from "../base/host-id.ts";
import { minOf } from "../base/lists.ts";
import type { Machine } from "../base/machine.ts";
import { Pacing } from "../base/pacing.ts";
import { type Millis, never } from "../base/time.ts";
import { isAdminOnlyName, type SharedValuesView } from "../gossip/shared-values.ts";
import type { AddressUsers } from "../ipam-crdt/address-users.ts";
import type { IpamReply } from "../ipam-crdt/ipam-types.ts";
import type { TopologyView } from "../mesh/mesh-types.ts";
import {
  createMachines,
  type InnerMessage,
  type MachineName,
  type Machines,
  type OutputOf,
} from "./core/core-machines.ts";
import {
  afterMembersChanged,
  isAboutMembers,
  membersStatusOf,
  replyIfCatchingUp,
  replyIfExcluded,
  replyIfFenced,
  replyIfOwner,
} from "./core/core-members.ts";
import { overlayOf, presentIn } from "./core/core-overlay.ts";
import {
  affectsPublishedPorts,
  affectsRights,
  type Rights,
  rightsOf,
  routedOwnershipOf,
} from "./core/core-ownership.ts";
import type { RouterDeps, RouterInput, RouterOptions, RouterOutput, RouterRequest } from "./core/core-types.ts";
import { messagesOfInput, messagesOfOutput } from "./core/core-wiring.ts";
import type { RouterStatus } from "./status/router-status.ts";

/** The machines that have timers, in the order in which they are woken. */
const timedMachines = ["members", "mesh", "gossip", "ipam", "founding", "preparedWait", "survey", "datapath"] as const;

const done = { ok: true, done: true } as const;
const contactsChanged = { to: "shell-later", input: { kind: "contacts-changed" } } as const;

/** The limit on inner messages in one step. Even thousands of peers that appear at once stay far below it. */
const innerMessagesMax = 1_000_000;
/** Limits how often the datapath's peer tables are rebuilt, which costs O(peers). The first update is immediate. */
const overlayPacing = { leastMs: 250, leastPerPeerMs: 10, mostMs: 250, mostPerPeerMs: 5 };
/**
 * Limits how often the datapath's table of address owners is rebuilt. The delay is short, because the first frames from
 * a host's newly owned addresses must wait for the update, and are held for only a second.
 */
const ownershipPacing = { leastMs: 20, mostMs: 250 };

/** Creates a router in the state that was last synced to `deps.durable`. Its first input should be `wake`. */
export function createRouterCore(deps: RouterDeps, options: RouterOptions): RouterCore {
  return new RouterCore(createMachines(deps, options));
}

export class RouterCore implements Machine<RouterInput, RouterOutput, RouterStatus> {
  readonly #machines: Machines;
  #inner: InnerMessage[] = [];
  #outputs: RouterOutput[] = [];
  #started = false;
  /** The newest view of the topology. `#overlayDue` is true while the datapath has an older one. */
  #view: TopologyView | undefined;
  #overlayDue = false;
  readonly #overlayPacing = new Pacing(overlayPacing);
  #present: ReadonlySet<PeerKey> = new Set();
  /** The present hosts whose control connection is lost. */
  #stale: ReadonlySet<PeerKey> = new Set();
  /** The hosts in the topology when `contacts-changed` last reported them. */
  #known: ReadonlySet<PeerKey> = new Set();
  /** The address owners and rights last sent to the datapath. `#rights` is reset to undefined when it is outdated. */
  #users: AddressUsers | undefined;
  #rights: Rights | undefined;
  /** Whether the owners of addresses may have changed since the datapath was last updated. */
  #ownershipDue = false;
  readonly #ownershipPacing = new Pacing(ownershipPacing);
  #innerMost = 0;
  /** Caches each machine's wakeAt(). Only a step of that machine changes it. */
  readonly #wakeAts = { members: 0, founding: 0, preparedWait: 0, mesh: 0, gossip: 0, ipam: 0, survey: 0, datapath: 0 };

  constructor(machines: Machines) {
    this.#machines = machines;
  }

  step(now: Millis, input: RouterInput): readonly RouterOutput[] {
    this.#outputs = [];
    if (!this.#started) this.#start();
    if (input.kind === "wake") this.#wake(now);
    else if (input.kind === "request") this.#request(input.request, input.body);
    else if (input.kind !== "flush") this.#post(messagesOfInput(input, this.#machines));
    this.#workOff(now);
    const isFlush = input.kind === "flush";
    if (this.#ownershipDue && (isFlush || now >= this.#ownershipPacing.notBefore)) this.#refreshOwnership(now);
    if (this.#overlayDue && (isFlush || now >= this.#overlayPacing.notBefore)) this.#refreshOverlay(now);
    this.#workOff(now);
    return this.#outputs;
  }

  wakeAt(): Millis {
    if (!this.#started) return 0;
    const overlayAt = this.#overlayDue ? this.#overlayPacing.notBefore : never;
    const ownershipAt = this.#ownershipDue ? this.#ownershipPacing.notBefore : never;
    return minOf([...Object.values(this.#wakeAts), overlayAt, ownershipAt]);
  }

  status(): RouterStatus {
    const { members, founding, preparedWait, mesh, gossip, ipam, datapath, values } = this.#machines;
    const gossipStatus = gossip.status();
    return {
      topology: this.#view,
      members: membersStatusOf(members.status(), gossipStatus),
      founding: founding.status(),
      preparedWait: preparedWait.status(),
      mesh: mesh.status(),
      gossip: gossipStatus,
      ipam: ipam.status(),
      datapath: datapath.status(),
      values: values.status(),
      innerMessagesMost: this.#innerMost,
    };
  }

  /** The state machines, for reading only. Only the core may step them. */
  get machines(): { readonly [Name in MachineName]: Omit<Machines[Name], "step"> } & Pick<Machines, "self" | "idOf"> {
    return this.#machines;
  }

  /** Whether an update of the datapath's tables waits for its pause to end. The input `flush` ends the pause. */
  get hasDeferredTables(): boolean {
    return this.#overlayDue || this.#ownershipDue;
  }

  /** Returns only the status of address management, which is cheaper than `status` for frequent callers. */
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

  /** Runs at the first step, and wakes every state machine, whatever that step's input is. */
  #start(): void {
    this.#started = true;
    this.#post(afterMembersChanged(this.#machines));
    this.#wake(never);
  }

  #wake(now: Millis): void {
    for (const to of timedMachines) if (this.#wakeAts[to] <= now) this.#inner.push({ to, input: { kind: "wake" } });
  }

  #post(messages: readonly InnerMessage[]): void {
    for (const message of messages) {
      if (message.to === "shell") this.#outputs.push(message.input);
      else this.#inner.push(message);
    }
  }

  #request(request: number, body: RouterRequest): void {
    const machines = this.#machines;
    const reply =
      replyIfExcluded(machines, body) ??
      replyIfFenced(machines, body) ??
      replyIfOwner(machines, body) ??
      replyIfCatchingUp(machines, body);
    if (reply) this.#reply(request, reply);
    else if (body.kind === "connect" || body.kind === "forget" || body.kind === "stop" || body.kind === "found") {
      if (body.kind === "found") this.#inner.push({ to: "founding", input: body }, { to: "preparedWait", input: body });
      else this.#inner.push({ to: "mesh", input: body }, contactsChanged);
      this.#reply(request, done);
    } else if (body.kind === "share") {
      if (isAdminOnlyName(body.name)) this.#inner.push({ to: "members", input: { kind: "admin-needed" } });
      this.#inner.push({ to: "values", input: body, request });
    } else if (isAboutMembers(body)) this.#inner.push({ to: "members", input: { kind: "request", request, body } });
    else this.#inner.push({ to: "ipam", input: { kind: "request", request, body } });
  }

  #reply(request: number, reply: IpamReply): void {
    this.#inner.push({ to: "shell-later", input: { kind: "reply", request, reply } });
  }

  #workOff(now: Millis): void {
    if (this.#inner.length === 0) return;
    const stepped = new Set<InnerMessage["to"]>();
    for (const { to, input, request } of this.#inner) {
      assert(this.#inner.length < innerMessagesMax, "a step ends");
      stepped.add(to);
      if (to === "shell" || to === "shell-later") this.#outputs.push(input);
      else this.#stepMachine(now, to, input, request);
    }
    for (const name of timedMachines) if (stepped.has(name)) this.#wakeAts[name] = this.#machines[name].wakeAt();
    this.#ownershipDue ||= stepped.has("ipam") || stepped.has("values");
    this.#innerMost = Math.max(this.#innerMost, this.#inner.length);
    this.#inner = [];
  }

  #stepMachine(now: Millis, name: MachineName, input: InnerMessage["input"], request: number | undefined): void {
    let reply: IpamReply = done;
    const machine: { step(now: Millis, input: never): readonly OutputOf<MachineName>[] } = this.#machines[name];
    for (const output of machine.step(now, input as never)) {
      if (output.kind === "refused") reply = { ok: false, code: output.code, message: output.message };
      this.#notice(output);
      this.#post(messagesOfOutput(name, output, this.#machines));
    }
    if (request !== undefined) this.#reply(request, reply);
  }

  /**
   * Notes which of the datapath's tables an output makes outdated: the peers, or the rights to use addresses. Both
   * depend on the members, because a host may be confined to some networks.
   */
  #notice(output: OutputOf<MachineName>): void {
    // A handshake may show which host answers at a target, even if the connection is then closed as a duplicate.
    if (output.kind === "trust" && output.trust === "authenticated") this.#inner.push(contactsChanged);
    if (output.kind === "topology-changed") this.#view = output.view;
    if (output.kind === "topology-changed" || output.kind === "members-changed")
      this.#overlayDue = this.#view !== undefined;
    if (
      output.kind === "members-changed" ||
      (output.kind === "values-changed" &&
        [...output.names].some(
          (name) => affectsRights(name) || affectsPublishedPorts(name, this.#machines.self, this.#rights),
        ))
    )
      this.#rights = undefined;
  }

  #refreshOwnership(now: Millis): void {
    this.#ownershipDue = false;
    const users = this.#machines.ipam.addressUsers();
    if (users === undefined || (users === this.#users && this.#rights !== undefined)) return;
    this.#ownershipPacing.took(now);
    this.#users = users;
    if (this.#rights === undefined) {
      this.#rights = rightsOf(this.#machines, users);
      this.#inner.push({ to: "ipam", input: { kind: "networks", separate: this.#rights.separate } });
    }
    this.#inner.push({ to: "datapath", input: routedOwnershipOf(this.#machines, users, this.#rights) });
  }

  /** Updates the present peers and the datapath's tables. At most once a step, after the queue is drained. */
  #refreshOverlay(now: Millis): void {
    const view = this.#view;
    if (!view) return;
    this.#overlayDue = false;
    const present = presentIn(view);
    this.#overlayPacing.took(now, present.size);
    const stale = new Set([...present].filter((peer) => view.peers.get(peer)?.stale));
    const havePeersChanged = present.symmetricDifference(this.#present).size > 0;
    if (havePeersChanged) {
      this.#present = present;
      const input = { kind: "peers", present } as const;
      for (const to of ["members", "founding", "ipam", "survey"] as const) this.#inner.push({ to, input });
    }
    if (havePeersChanged || stale.symmetricDifference(this.#stale).size > 0)
      this.#inner.push({ to: "shell-later", input: { kind: "present-changed" } });
    this.#stale = stale;
    if (view.peers.size !== this.#known.size || [...view.peers.keys()].some((peer) => !this.#known.has(peer))) {
      this.#known = new Set(view.peers.keys());
      this.#inner.push(contactsChanged);
    }
    const overlay = overlayOf(view, (host) => this.#machines.members.termsOf(host).networks);
    if (overlay) this.#inner.push({ to: "datapath", input: overlay });
    this.#inner.push({ to: "shell-later", input: { kind: "overlay-changed" } });
  }
}
