/**
 * The product with one line wrong, at least once for each rule of the simulator. The line is changed while its file is loaded
 * (`mutant-worker.ts`). `find` occurs exactly once in the file; when the product's line changes, a test fails.
 */
import type { stories } from "./stories.ts";

export interface Mutant {
  /** The bug, as a sentence about the product. */
  readonly name: string;
  readonly story: keyof typeof stories;
  /** Words of the rule that must notice it. */
  readonly violation: string;
  readonly file: string;
  readonly find: string;
  readonly replace: string;
}

export const mutants: readonly Mutant[] = [
  {
    name: "the merge of topology records keeps the older one",
    story: "a partition, a crash and a lost host",
    violation: "sees no link",
    file: "mesh/topology.ts",
    find: "if (known && compareRecords(record, known) <= 0)",
    replace: "if (known && compareRecords(record, known) >= 0)",
  },
  {
    name: "a connection by datagrams stays when the server is back",
    story: "homes behind NATs",
    violation: "connected by datagrams, though",
    file: "mesh/connections/datagram-dialer.ts",
    find: "if (isNeeded || !this.#neededAt.has(connection))",
    replace: "if (isNeeded || connection)",
  },
  {
    name: "answers do not wait for their sync",
    story: "a power cut during a write",
    violation: "holds it",
    file: "ipam-crdt/outbox.ts",
    find: "    outputs.push(...this.#rest);\n",
    replace: "    outputs.unshift(...this.#rest);\n",
  },
  {
    name: "a freed address is not quarantined",
    story: "a full range",
    violation: "was freed by",
    file: "ipam-crdt/assigned-addresses.ts",
    find: "export const quarantineMs: Millis = 60_000;",
    replace: "export const quarantineMs: Millis = 0;",
  },
  {
    name: "addresses in use are donated",
    story: "a full range",
    violation: "holds it",
    file: "ipam-crdt/messages.ts",
    find: "const busy = single ? [] : assigned.busyRanges(now, keepsLeases);",
    replace: "const busy = single ? [] : assigned.busyRanges(now, keepsLeases).slice(0, 0);",
  },
  {
    name: "a host goes on giving from what it donated",
    story: "a full range",
    violation: "both own",
    file: "ipam-crdt/ring.ts",
    find: "return this.#noticed(this.records.write(key, encodeContent(content), order));",
    replace: "return this.records.write(key, encodeContent(content), order);",
  },
  {
    name: "an allocation is not written to the store",
    story: "a power cut during a write",
    violation: "holds it",
    file: "ipam-crdt/assigned-addresses.ts",
    find: "withheld: false };\n    this.#outbox.persist(allocationPrefix + hex8(address), encodeAllocation(stored));",
    replace: "withheld: false };\n    encodeAllocation(stored);",
  },
  {
    name: "broadcasts go to no more than one neighbour",
    story: "a partition, a crash and a lost host",
    violation: "was delivered",
    file: "gossip/broadcast.ts",
    find: "for (const to of hops) this.#relay.sender",
    replace: "for (const to of hops.slice(0, 1)) this.#relay.sender",
  },
  {
    name: "a broadcast goes to every neighbour",
    story: "a partition, a crash and a lost host",
    violation: "a broadcast of",
    file: "mesh/routes/routes.ts",
    find: "return slot === undefined ? none : this.#named(this.#neighbourPaths().children[slot]);",
    replace: "return slot === undefined ? none : this.#neighbours;",
  },
  {
    name: "records of unreachable peers are never collected",
    story: "a partition, a crash and a lost host",
    violation: "peers in the topology still",
    file: "mesh/known-mesh.ts",
    find: "const collectAfterMs = 2 * options.restartWindowMs;",
    replace: "const collectAfterMs = 200_000 * options.restartWindowMs;",
  },
  {
    name: "silence of a neighbour is never noticed",
    story: "a partition, a crash and a lost host",
    violation: "who is gone",
    file: "mesh/connections/heartbeat.ts",
    find: 'if (now >= this.#deadAt) return "dead";',
    replace: "if (now >= this.#deadAt) this.heard(now);",
  },
  {
    name: "a twin is not fenced",
    story: "a clone",
    violation: "no host was fenced",
    file: "mesh/connections/duplicate-connections.ts",
    find: 'to.send({ kind: "fence", firstAddress, secondAddress, twin });',
    replace: ";",
  },
  {
    name: "a fenced router gives",
    story: "a clone",
    violation: "is fenced and gives",
    file: "router/core-wiring.ts",
    find: 'fenced: ["ipam", "values", "shell"],',
    replace: 'fenced: (input, { mesh }) => Object.defineProperty(mesh, "isFenced", {}) && [{ to: "shell", input }],',
  },
  {
    name: "a newer record of one's own is not noticed",
    story: "a restored store",
    violation: "holds it",
    file: "ipam-crdt/replica.ts",
    find: 'if (author === this.identity.key && value.kind === "usage") this.#newerUsage = value;',
    replace: "continue;",
  },
  {
    name: "a restart forgets what is quarantined",
    story: "a full range",
    violation: "was freed by",
    file: "ipam-crdt/assigned-addresses.ts",
    find: "for (const key of durable.keys(quarantinePrefix)) {",
    replace: "for (const key of durable.keys(quarantinePrefix).slice(0, 0)) {",
  },
  {
    name: "a sparse host does not dial its neighbours of the first cycle",
    story: "more hosts than connections",
    violation: "and both need it",
    file: "mesh/connections/connection-limit.ts",
    find: "maker.discover(now, this.#triedNow(), this.#patience());",
    replace: "maker.discover(now, new Set([...this.#triedNow()].slice(2)), this.#patience());",
  },
  {
    name: "links beyond the limit are never given up",
    story: "more hosts than connections",
    violation: "beyond its limit",
    file: "mesh/connections/connection-limit.ts",
    find: "if (!this.isSparse || excess <= 0) return;",
    replace: "if (excess > -1e9) return;",
  },
  {
    name: "of two signed records the older one is kept",
    story: "a partition, a crash and a lost host",
    violation: "as unknown",
    file: "gossip/signed-record.ts",
    find: "return a.epoch - b.epoch || a.version - b.version;",
    replace: "return b.epoch - a.epoch || b.version - a.version;",
  },
  {
    name: "a connection outlasts the ejection of its peer",
    story: "ejections",
    violation: "is ejected, and is connected",
    file: "mesh/mesh.ts",
    find: "if (refusal) connection.close(this.#now, ",
    replace: "if (refusal && !connection.outbound) connection.close(this.#now, ",
  },
  {
    name: "an ejected host may connect again",
    story: "ejections",
    violation: "is ejected, and is connected",
    file: "mesh/connections/peer-admission.ts",
    find: "if (members.isMember(peer)) return undefined;",
    replace: 'if (members.isMember(peer) || members.whyRefuse(peer, credentials) === "ejected") return undefined;',
  },
  {
    name: "a restarted router keeps the sessions of ejected hosts",
    story: "ejections",
    violation: "peers in the datapath still",
    file: "datapath/process-tables.ts",
    find: "this.#ejected = names;",
    replace: "",
  },
  {
    name: "the addresses of an ejected host never return",
    story: "ejections",
    violation: "an owner who is gone",
    file: "mesh/members/grace-periods.ts",
    find: "ejection.value.releaseSeconds === 0 || (this.#ends.get(ejection.id) ?? never) <= this.#runningMs",
    replace: "false",
  },
  {
    name: "the addresses of an ejected host are not quarantined",
    story: "ejections",
    violation: "both own",
    file: "mesh/members/grace-periods.ts",
    find: "ejection.value.releaseSeconds === 0 || (this.#ends.get(ejection.id) ?? never) <= this.#runningMs",
    replace: "true",
  },
  {
    name: "a host that stops using a network still counts as its user",
    story: "features",
    violation: "network red is used on",
    file: "features/networks/mesh-networks.ts",
    find: ".map((one) => ({ ...one, used: false }));",
    replace: ";",
  },
  {
    name: "a restarted router does not read the names that it has stored",
    story: "features",
    violation: "does not resolve web",
    file: "features/containers/directory.ts",
    find: "this.update(Array.from(deps.values.all(), ([name]) => name));",
    replace: "",
  },
  {
    name: "a withdrawn policy stays in force",
    story: "features",
    violation: "against the policies",
    file: "features/policy/mesh-objects.ts",
    find: "policies: idsOf(gone, policySpecs),",
    replace: "policies: [],",
  },
  {
    name: "a route needs no approval",
    story: "features",
    violation: "not an approved gateway",
    file: "features/subnet-routes/announcements.ts",
    find: "isApproved && address !== undefined",
    replace: "address !== undefined",
  },
  {
    name: "a restarted router blocks the LAN port that forwarded",
    story: "features",
    violation: "changes its forwarding ports",
    file: "features/lan/election.ts",
    find: 'this.#role = isForwarding ? "forwarding" : "standby";',
    replace: 'this.#role = "standby";',
  },
  {
    name: "a host does not probe for a missing member",
    story: "homes behind NATs",
    violation: "does not reach",
    file: "datapath/reunion.ts",
    find: "} else if (absence.requestAt <= now && ",
    replace: "} else if (absence.requestAt < 0 && ",
  },
  {
    name: "a host does not store where it reached a member",
    story: "homes behind NATs",
    violation: "does not reach",
    file: "datapath/contacts.ts",
    find: "this.#writes.push({ key: prefix + peer, value, mayWait: true });",
    replace: "",
  },
];

/** The file's text with the line wrong. */
export function mutated({ name, file, find, replace }: Mutant, text: string): string {
  const parts = text.split(find);
  if (parts.length !== 2) throw new Error(`mutant "${name}": its line occurs ${parts.length - 1} times in ${file}`);
  return parts.join(replace);
}
