/**
 * The product with one line wrong, so that the simulator can be tested: each of these must be found within a few seeds.
 * A line is changed while its file is loaded (`mutant-worker.ts`), nothing on disk is. `find` occurs exactly once in
 * the file; when the product's line changes its test fails.
 */
import type { FaultKind } from "./faults.ts";

export interface Mutant {
  /** The bug, as a sentence about the product. */
  readonly name: string;
  /** The first seed that showed the fault. If it no longer does, others are tried. */
  readonly seed: number;
  /** These kinds of fault only, where few others show it. */
  readonly faults?: readonly FaultKind[];
  readonly file: string;
  readonly find: string;
  readonly replace: string;
  /** Only meshes that are not full show it: the seeds are played with this limit, and so many hosts; otherwise with four. */
  readonly connectionLimit?: number;
  readonly hosts?: number;
  /** It is in a feature. */
  readonly features?: true;
  /** Only homes behind NATs show it. */
  readonly nats?: true;
}

export const mutants: readonly Mutant[] = [
  {
    name: "the merge of topology records keeps the older one",
    seed: 1,
    file: "mesh/topology.ts",
    find: "if (known && compareRecords(record, known) <= 0)",
    replace: "if (known && compareRecords(record, known) >= 0)",
  },
  {
    name: "a connection by datagrams stays when the server is back",
    seed: 1,
    nats: true,
    file: "mesh/connections/datagram-dialer.ts",
    find: "if (isNeeded || !this.#neededAt.has(connection))",
    replace: "if (isNeeded || connection)",
  },
  {
    name: "of two tokens the older one holds",
    seed: 7,
    file: "ipam-crdt/ownership.ts",
    find: "return a.epoch - b.epoch || a.version - b.version;",
    replace: "return b.epoch - a.epoch || b.version - a.version;",
  },
  {
    name: "answers do not wait for their sync",
    seed: 1,
    file: "ipam-crdt/outbox.ts",
    find: "    outputs.push(...this.#rest);\n",
    replace: "    outputs.unshift(...this.#rest);\n",
  },
  {
    name: "a changed record of the ring is not written to the store",
    seed: 1,
    file: "ipam-crdt/replica.ts",
    find: "for (const { key, value } of writes) this.#outbox.persist(key, value);",
    replace: "for (const { key, value } of writes.slice(1)) this.#outbox.persist(key, value);",
  },
  {
    name: "a freed address does not rest",
    seed: 8,
    file: "ipam-crdt/assigned-addresses.ts",
    find: "export const restMs: Millis = 60_000;",
    replace: "export const restMs: Millis = 0;",
  },
  {
    name: "addresses in use are donated",
    seed: 8,
    file: "ipam-crdt/messages.ts",
    find: "const busy = single ? [] : assigned.busyRanges(now, keepsLeases);",
    replace: "const busy = single ? [] : assigned.busyRanges(now, keepsLeases).slice(0, 0);",
  },
  {
    name: "one address is donated although a container holds it",
    seed: 8,
    file: "ipam-crdt/messages.ts",
    find: "if (single && assigned.isUsed(address)) {",
    replace: "if (single && !assigned.isUsed(address)) {",
  },
  {
    name: "a host goes on giving from what it donated",
    seed: 1,
    file: "ipam-crdt/ring.ts",
    find: "return this.#noticed(this.records.write(keyOf(this.#identity.key, content), encodeContent(content), order));",
    replace: "return this.records.write(keyOf(this.#identity.key, content), encodeContent(content), order);",
  },
  {
    name: "an allocation is not written to the store",
    seed: 1,
    file: "ipam-crdt/assigned-addresses.ts",
    find: "withheld: false };\n    this.#outbox.persist(allocationPrefix + hex8(address), encodeAllocation(stored));",
    replace: "withheld: false };\n    encodeAllocation(stored);",
  },
  {
    name: "a repeated broadcast counts as new",
    seed: 1,
    file: "gossip/seen-messages.ts",
    find: "if (this.#recent.has(id) || this.#older.has(id)) return false;",
    replace: "",
  },
  {
    name: "neighbours that just came up are not compared with",
    seed: 1,
    file: "gossip/anti-entropy.ts",
    find: "  neighbourUp(now: Millis, neighbour: Neighbour): void {\n",
    replace: "  neighbourUp(now: Millis, neighbour: Neighbour): void {\n    if (now > 0) return;\n",
  },
  {
    name: "broadcasts go to no more than one neighbour",
    seed: 1,
    file: "gossip/broadcast.ts",
    find: "for (const to of hops) this.#relay.sender",
    replace: "for (const to of hops.slice(0, 1)) this.#relay.sender",
  },
  {
    name: "a broadcast goes to every neighbour",
    seed: 1,
    file: "mesh/routes/routes.ts",
    find: "return slot === undefined ? none : this.#named(this.#neighbourPaths().children(slot));",
    replace: "return slot === undefined ? none : this.#neighbours;",
  },
  {
    name: "records of unreachable peers are never collected",
    seed: 1,
    faults: ["remove"],
    file: "mesh/known-mesh.ts",
    find: "const collectAfterMs = 2 * options.restartWindowMs;",
    replace: "const collectAfterMs = 200_000 * options.restartWindowMs;",
  },
  {
    name: "a lost connection is not dialled again",
    seed: 4,
    file: "mesh/connections/connection-maker.ts",
    find: "at.dueAt = now + retryDelayMs(",
    replace: "at.dueAt = now + 1e9 * retryDelayMs(",
  },
  {
    name: "silence of a neighbour is never noticed",
    seed: 1,
    faults: ["remove", "suspend"],
    file: "mesh/connections/heartbeat.ts",
    find: 'if (now >= this.#deadAt) return "dead";',
    replace: "if (now >= this.#deadAt) this.heard(now);",
  },
  {
    name: "a second connection of one pair stays",
    seed: 1,
    file: "mesh/connections/neighbours.ts",
    find: 'this.#run(now, other, other.close("duplicate-connection"));',
    replace: 'if (other.state === "ended") this.#run(now, other, other.close("duplicate-connection"));',
  },
  {
    name: "a twin is not fenced",
    seed: 1,
    faults: ["clone"],
    file: "mesh/connections/duplicate-connections.ts",
    find: 'this.#deps.run(now, to, [to.send({ kind: "fence", firstAddress, secondAddress, twin })]);',
    replace: "this.#deps.run(now, to, []);",
  },
  {
    name: "a fenced router gives",
    seed: 1,
    faults: ["clone"],
    file: "router/core.ts",
    find: 'this.#fenced = output.kind === "fenced";\n        for (const to of ["ipam", "values"] as const) this.#post({ to, input: { kind: output.kind } });',
    replace: "",
  },
  {
    name: "a newer record of one's own is not noticed",
    seed: 5,
    faults: ["snapshot"],
    file: "ipam-crdt/replica.ts",
    find: 'if (author === this.identity.key && value.kind === "usage") this.#newerUsage = value;',
    replace: "continue;",
  },
  {
    name: "a restart forgets what rests",
    seed: 8,
    faults: ["kill"],
    file: "ipam-crdt/assigned-addresses.ts",
    find: "for (const key of durable.keys(restPrefix)) {",
    replace: "for (const key of durable.keys(restPrefix).slice(0, 0)) {",
  },
  {
    name: "resting addresses are donated",
    seed: 8,
    faults: ["partition"],
    file: "ipam-crdt/assigned-addresses.ts",
    find: "if (now < freedAt + restMs) busy.push(address);",
    replace: "if (now < freedAt) busy.push(address);",
  },
  {
    name: "a sparse host does not dial its neighbours of the first cycle",
    seed: 3,
    file: "mesh/connections/connection-limit.ts",
    find: "maker.discover(now, this.#triedNow(), this.#patience());",
    replace: "maker.discover(now, new Set([...this.#triedNow()].slice(2)), this.#patience());",
    connectionLimit: 4,
    hosts: 9,
  },
  {
    name: "links beyond the limit are never given up",
    seed: 3,
    file: "mesh/connections/connection-limit.ts",
    find: "if (!this.isSparse || excess <= 0) return;",
    replace: "if (excess > -1e9) return;",
    connectionLimit: 4,
    hosts: 9,
  },
  {
    name: "a full host refuses those that it needs",
    seed: 4,
    file: "mesh/connections/connection-limit.ts",
    find: "this.#choice.tried.has(peer) || maker.isTarget(peer)) return false;",
    replace: "maker.isTarget(peer)) return false;",
    connectionLimit: 4,
    hosts: 9,
  },
  {
    name: "of two values the older one is kept",
    seed: 1,
    file: "gossip/signed-record.ts",
    find: "return a.epoch - b.epoch || a.version - b.version;",
    replace: "return b.epoch - a.epoch || b.version - a.version;",
  },
  {
    name: "values that a broadcast missed are never made up for",
    seed: 1,
    file: "gossip/record-digest.ts",
    find: "yield* ours.filter(({ entry }) => isNews(entry, theirs.at(-1), theirs));",
    replace: "if (theirs.length > 0) yield* ours.filter(({ entry }) => isNews(entry, theirs.at(-1), theirs));",
  },
  {
    name: "a connection outlasts the ejection of its peer",
    seed: 1,
    file: "mesh/mesh.ts",
    find: "if (refusal) this.#neighbours.drop(this.#now, connection, ",
    replace: "if (refusal && !connection.outbound) this.#neighbours.drop(this.#now, connection, ",
  },
  {
    name: "an ejected host may connect again",
    seed: 1,
    file: "mesh/connections/peer-admission.ts",
    find: "if (members.isMember(peer)) return undefined;",
    replace: 'if (members.isMember(peer) || members.whyRefuse(peer, credentials) === "ejected") return undefined;',
  },
  {
    name: "a restarted router keeps the sessions of ejected hosts",
    seed: 4,
    faults: ["kill"],
    file: "datapath/process-tables.ts",
    find: "this.#ejected = names;",
    replace: "",
  },
  {
    name: "the addresses of an ejected host never return",
    seed: 1,
    file: "mesh/members/grace-periods.ts",
    find: "ejection.value.releaseSeconds === 0 || (this.#ends.get(ejection.id) ?? never) <= this.#runningMs",
    replace: "false",
  },
  {
    name: "the addresses of an ejected host do not rest",
    seed: 2,
    file: "mesh/members/grace-periods.ts",
    find: "ejection.value.releaseSeconds === 0 || (this.#ends.get(ejection.id) ?? never) <= this.#runningMs",
    replace: "true",
  },
  {
    name: "who is a member depends on the order of records",
    seed: 1,
    file: "mesh/members/membership.ts",
    find: "this.#standings.delete(value.peer);",
    replace: "",
  },
  {
    name: "a host that stops using a network still counts as its user",
    seed: 4,
    features: true,
    file: "features/networks/mesh-networks.ts",
    find: ".map((one) => ({ ...one, used: false }));",
    replace: ";",
  },
  {
    name: "a restarted router does not read the names that it has stored",
    seed: 5,
    features: true,
    file: "features/containers/directory.ts",
    find: "this.update(Array.from(deps.values.all(), ([name]) => name));",
    replace: "",
  },
  {
    name: "a withdrawn policy stays in force",
    seed: 4,
    features: true,
    file: "features/policy/mesh-objects.ts",
    find: "policies: idsOf(gone, policySpecs),",
    replace: "policies: [],",
  },
  {
    name: "a route needs no approval",
    seed: 1,
    features: true,
    file: "features/subnet-routes/announcements.ts",
    find: "isApproved && address !== undefined",
    replace: "address !== undefined",
  },
  {
    name: "a LAN port without a router goes on forwarding beside another one",
    seed: 1,
    features: true,
    faults: ["kill"],
    file: "features/lan/lan-rules.ts",
    find: 'remove(open.name, "iifname")',
    replace: "drop",
  },
  {
    name: "a restarted router blocks the LAN port that forwarded",
    seed: 1,
    features: true,
    file: "features/lan/election.ts",
    find: 'this.#role = isForwarding ? "forwarding" : "standby";',
    replace: 'this.#role = "standby";',
  },
  {
    name: "a host does not probe for a missing member",
    seed: 1,
    nats: true,
    file: "datapath/reunion.ts",
    find: "} else if (absence.requestAt <= now && ",
    replace: "} else if (absence.requestAt < 0 && ",
  },
  {
    name: "a host does not store where it reached a member",
    seed: 1,
    nats: true,
    file: "datapath/contacts.ts",
    find: "this.#writes.push({ key: prefix + peer, value, mayWait: true });",
    replace: "",
  },
  {
    name: "a cautious host does not ask the remaining members",
    seed: 4,
    faults: ["kill", "partition"],
    file: "ipam-crdt/store-check.ts",
    find: 'this.#state === "confirmed" ? this.#awaited : present;',
    replace: 'this.#state === "confirmed" ? undefined : present;',
  },
];

/** The file's text with the line wrong. */
export function mutated({ name, file, find, replace }: Mutant, text: string): string {
  const parts = text.split(find);
  if (parts.length !== 2) throw new Error(`mutant "${name}": its line occurs ${parts.length - 1} times in ${file}`);
  return parts.join(replace);
}
