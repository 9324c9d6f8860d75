/** The routing table of the router's core: which state machine gets each input, and each output of another machine. */
import type { PeerKey } from "../../base/host-id.ts";
import type { GossipOutput } from "../../gossip/gossip-types.ts";
import type { MeshInput } from "../../mesh/mesh-types.ts";
import {
  channels,
  type InnerMessage,
  type MachineInputs,
  type MachineName,
  type Machines,
  type OutputOf,
  unicastChannels,
} from "./core-machines.ts";
import { afterMembersChanged, takeOvers } from "./core-members.ts";
import type { RouterInput, RouterOutput } from "./core-types.ts";

/** The route of one kind of message: the receivers that take it unchanged, or a function that translates it. */
type Wire<Message> =
  | readonly { [To in keyof MachineInputs]: [Message] extends [MachineInputs[To]] ? To : never }[keyof MachineInputs][]
  | ((message: Message, machines: Machines) => readonly InnerMessage[]);

/** A table of wires by message kind. Every kind needs an entry, except those of `Unlisted`, which have a default. */
type Wires<Message extends { readonly kind: string }, Unlisted> = {
  readonly [Variant in Exclude<Message, Unlisted> as Variant["kind"]]: Wire<Variant>;
} & { readonly [Variant in Extract<Message, Unlisted> as Variant["kind"]]?: Wire<Variant> };

/**
 * The most hosts that one reachability check tests beyond our neighbours. Each is tested with a unicast, which costs a
 * signature.
 */
const distantChecksMax = 16;

/** The receivers of the router's inputs. An input that is not listed goes to the state machine `mesh`. */
const inputWires: Wires<Exclude<RouterInput, { readonly kind: "wake" | "flush" | "request" }>, MeshInput> = {
  "process-up": ["datapath"],
  "process-down": ["datapath"],
  process: ["datapath"],
  probe: ["datapath"],
  "accept-mtu": ["datapath"],
  interfaces: ["datapath"],
  "fast-path-kernel": ["datapath"],
  "fast-path-routes": ["datapath"],
  "fast-path-used": ["datapath"],
  cancel: ["ipam"],
  look: ["survey"],
  description: ["survey"],
  "ask-flow-page": ["survey"],
  "flow-page": ["survey"],
  "ask-settings": ["survey"],
  settings: ["survey"],
  "ask-labels": ["survey"],
  labels: ["survey"],
  "ask-facts": ["survey"],
  facts: ["survey"],
  "announce-probe": ["survey"],
  "ask-applied": ["survey"],
  "end-applied": ["survey"],
  applied: ["survey"],
  check: checksOf,
  "unix-time": (input, machines) => [
    ...(["members", "mesh", "values", "ipam", "datapath", "preparedWait"] as const).map((to) => ({ to, input })),
    ...takeOvers(machines),
  ],
};

type ForGossip = { readonly kind: "publish" | "unicast" };

/**
 * The receivers of each state machine's outputs. `publish` and `unicast` are not listed: they go to gossip, on the
 * sender's channel. Any other output that is not listed goes to the shell, which does the I/O.
 */
const outputWires: { readonly [From in MachineName]: Wires<OutputOf<From>, RouterOutput | ForGossip> } = {
  members: {
    "sign-again": ["values"],
    "members-changed": (input, machines) => [
      { to: "mesh", input },
      ...afterMembersChanged(machines),
      { to: "ipam", input },
      ...takeOvers(machines),
      { to: "shell-later", input },
    ],
  },
  founding: {
    found: (input) => [
      { to: "members", input: { kind: "admin-needed" } },
      { to: "ipam", input },
    ],
  },
  preparedWait: { "caught-up": ["ipam"], "waiting-changed": ["members"] },
  mesh: {
    "neighbour-up": ["gossip", "shell"],
    "neighbour-down": ["gossip", "datapath", "shell"],
    // Probe now: if the control connection times out, the mesh must know whether the peer's datapath still answers.
    "neighbour-overdue": ({ peer }) => [{ to: "datapath", input: { kind: "probe", peer } }],
    "neighbour-backlog": (backlog) => [{ to: "gossip", input: { ...backlog, kind: "backlog" } }],
    "topology-changed": ({ view }) => [{ to: "gossip", input: { kind: "routes", routes: view.routes } }],
    lacking: ({ kind }) => [{ to: "gossip", input: { kind, channel: channels.mesh } }],
    received: ["gossip"],
    segment: ["datapath"],
    "tcp-fallback": ["datapath"],
    credentials: ["members", "preparedWait"],
    fenced: ["ipam", "values", "shell"],
    "fence-lifted": ["ipam", "values", "shell"],
  },
  gossip: { send: ["mesh"], charge: ["mesh"], "over-budget": ["mesh"], deliver: deliveryOf },
  ipam: {
    mesh: ({ meshId, mode }) => [
      { to: "mesh", input: { kind: "mesh-id", meshId, mode } },
      { to: "datapath", input: { kind: "mesh-id", meshId } },
      { to: "shell-later", input: { kind: "ring-known" } },
    ],
  },
  // `refused` has no receiver, because core.ts turns it into the reply to the request.
  values: { refused: [] },
  survey: {
    describe: (input) => [
      { to: "shell", input },
      { to: "datapath", input: { kind: "watch" } },
    ],
  },
  datapath: {
    segment: ["mesh"],
    "tcp-fallback": ["mesh"],
    alive: (report, machines) => [
      { to: "mesh", input: { ...report, kind: "datapath" } },
      ...checksOf({ hosts: report.alive ? [] : [report.peer] }, machines),
    ],
  },
};

export function messagesOfInput(
  input: Exclude<RouterInput, { readonly kind: "wake" | "flush" | "request" }>,
  machines: Machines,
): readonly InnerMessage[] {
  return follow(inputWires, input, machines) ?? [{ to: "mesh", input: input as MeshInput }];
}

export function messagesOfOutput(
  from: MachineName,
  output: OutputOf<MachineName>,
  machines: Machines,
): readonly InnerMessage[] {
  if (output.kind !== "publish" && output.kind !== "unicast")
    return follow(outputWires[from], output, machines) ?? [{ to: "shell", input: output as RouterOutput }];
  const byMachine: Readonly<Record<string, string>> = output.kind === "publish" ? channels : unicastChannels;
  return [{ to: "gossip", input: { ...output, channel: byMachine[from] as string } }];
}

/**
 * Returns the inner messages for `input`, or undefined if the table has no wire for it. The casts are safe, because the
 * type `Wires` has checked that each receiver accepts the message.
 */
function follow(wires: object, input: { readonly kind: string }, machines: Machines) {
  const wire = (wires as Readonly<Record<string, Wire<never>>>)[input.kind];
  return typeof wire === "function"
    ? wire(input as never, machines)
    : wire?.map((to) => ({ to, input }) as InnerMessage);
}

/** Hands a payload of gossip to the owner of its channel. */
function deliveryOf(
  { channel, source, mode, payload }: Extract<GossipOutput, { readonly kind: "deliver" }>,
  { members }: Machines,
): readonly InnerMessage[] {
  if (mode === "unicast") {
    const owners = Object.keys(unicastChannels) as readonly (keyof typeof unicastChannels)[];
    const to = owners.find((owner) => unicastChannels[owner] === channel);
    // Accept unicasts only from members. Broadcast records need no such check here: they are signed, and their
    // receivers check the authors.
    return to && members.isMember(source) ? [{ to, input: { kind: "unicast", source, payload } }] : [];
  }
  // Any member can broadcast in another's name, so the receivers must not hold a broadcast against its source.
  const sender = mode === "exchange" ? source : undefined;
  if (channel === channels.mesh) return [{ to: "mesh", input: { kind: "topology", source: sender, payload } }];
  if (channel === channels.ipam) return [{ to: "ipam", input: { kind: "ring", source: sender, payload } }];
  const to = (["members", "values"] as const).find((owner) => channels[owner] === channel);
  return to ? [{ to, input: { kind: "merge", payload } }] : [];
}

/**
 * Returns the messages that test whether hosts are reachable. A host that is not a neighbour gets an empty unicast,
 * which tests the whole path, because every connection that carries a message is checked.
 */
function checksOf(
  { hosts }: { readonly hosts: readonly PeerKey[] },
  { mesh, self }: Machines,
): readonly InnerMessage[] {
  let unicasts = 0;
  return hosts.flatMap((peer): readonly InnerMessage[] => {
    if (mesh.isNeighbour(peer)) return [{ to: "mesh", input: { kind: "check", peer } }];
    if (peer === self || !mesh.view.peers.get(peer)?.reachable || unicasts++ >= distantChecksMax) return [];
    return [{ to: "gossip", input: { kind: "unicast", channel: "check", to: peer, payload: new Uint8Array() } }];
  });
}
