/** Tests the directory's checks of a host's container entries. Each entry is written into the record, as by a hostile host. */

import { expect, test } from "vitest";
import { Revision } from "../../base/input.ts";
import { testVariants } from "../../base/testing/variants.ts";
import type { GrantedNetwork } from "../../mesh/members/terms.ts";
import { Directory, type DirectoryChange, type DirectoryDeps } from "./directory.ts";
import { type RecordEntry, recordPages } from "./record-entry.ts";
import { a, b } from "./testing/memory-mesh.ts";

const labelled = { namespace: "shop", labels: { app: "db" } };
const [owned, foreign, outside] = ["10.32.0.1", "10.32.0.2", "192.0.2.1"];

/** The host `a` reads an entry. */
const said = {
  author: b,
  kind: "container" as RecordEntry["kind"],
  network: 7,
  addresses: [owned] as readonly string[],
  /** The addresses that the ring gives the author. */
  owns: [owned] as readonly string[],
  /** The addresses that belong to the mesh's range. */
  range: "10.",
  /** The networks that the author and the reader may use. */
  authorsNetworks: [7, 8],
  readersNetworks: undefined as readonly number[] | undefined,
  cluster: undefined as string | undefined,
  hasNodeRole: false,
  hostName: "office",
};
type Facts = typeof said;

function reader(first: Facts) {
  let facts = first;
  const ownersOf = ({ author, owns, range }: Facts) => ({
    isOwner: (host: string, address: string) =>
      address.startsWith(range) ? host === author && owns.includes(address) : undefined,
  });
  let addressOwners = ownersOf(facts);
  const values = new Map<string, Uint8Array | undefined>();
  const own: RecordEntry[] = [];
  let ownChanged = () => {};
  let valuesChanged = (_names: ReadonlySet<string>) => {};
  let ownersChanged = () => {};
  const members = new Revision();
  const deps = {
    watchValues(changed: typeof valuesChanged) {
      valuesChanged = changed;
    },
    revisions: { members },
    // These tables are synchronous, so they call the controller's function themselves. directory.test.ts runs its loop.
    controllers: {
      add({ apply }: { apply: () => void }) {
        ownersChanged = apply;
      },
    },
    self: a,
    values: { get: (name: string) => values.get(name), all: () => values },
    members: () => ({ hosts: [{ peer: facts.author, id: "id", name: facts.hostName }] }),
    mayUseNetwork: (_host: string, network: number) => facts.authorsNetworks.includes(network),
    clusterOf: () => facts.cluster,
    hasNodeRole: () => facts.hasNodeRole,
    confinement: () => facts.readersNetworks?.map((number) => ({ number }) as GrantedNetwork),
    ipam: () => ({ addressOwners }),
  };
  const watch = (changed: () => void) => {
    ownChanged = changed;
  };
  const directory = new Directory(deps as unknown as DirectoryDeps, { entries: () => own, watch });
  const changes: DirectoryChange[] = [];
  directory.watch((change) => changes.push(change));
  const entryOf = ({ kind, network, addresses }: Facts, id = "db"): RecordEntry => ({
    kind,
    id,
    network,
    addresses: [...addresses],
    names: [{ name: "db.weave.internal" }],
    isExposed: true,
    labelled,
    asPod: { ...labelled, namespaceLabels: {}, ports: [] },
  });
  const publish = (entries: RecordEntry[], id = "0") => {
    if (facts.author === a) {
      own.splice(0, own.length, ...entries);
      return ownChanged();
    }
    const name = recordPages.nameOf({ host: facts.author, id });
    values.set(name, recordPages.write(entries));
    // A value of another kind is not a page, whatever it holds.
    values.set("policy/shop/web", recordPages.write([entryOf(facts, "forged")]));
    valuesChanged(new Set(["policy/shop/web", name]));
  };
  /** Changes the facts, but does not tell the directory. */
  const set = (next: Facts) => {
    if (next.owns !== facts.owns || next.range !== facts.range) addressOwners = ownersOf(next);
    facts = next;
  };
  publish([entryOf(facts)]);
  return { directory, changes, publish, entryOf, set, members, ownersChanged };
}

/** The claims of the entry that count. */
function believed({ directory }: ReturnType<typeof reader>): string {
  const claims = directory
    .all()
    .flatMap((entry) => [
      `${entry.hostName}/${entry.cluster ?? ""}`,
      ...entry.addresses.map((address) => (directory.at(address) === entry ? `is ${address}` : `names ${address}`)),
      ...entry.outside.map((address) => `outside ${address}`),
      [
        entry.labelled && "labels",
        entry.asPod && "pod",
        entry.names.length > 0 && "names",
        entry.isExposed && "exposed",
      ]
        .filter(Boolean)
        .join("+"),
    ]);
  return claims.join(", ");
}

const all = "labels+names+exposed";
const honest = `office/, is ${owned}, ${all}`;
/** The facts that admins and the ring decide. */
const standings = [
  ["owns", [foreign], ""],
  ["range", "172.", `office/, outside ${owned}, ${all}`],
  ["authorsNetworks", [8] as number[], ""],
  ["readersNetworks", [8], ""],
  ["readersNetworks", [7], honest],
  ["cluster", "red", `office/red, is ${owned}, pod`],
  ["hostName", "shed", `shed/, is ${owned}, ${all}`],
] as const;

testVariants(
  "a member's container counts with the address that it owns",
  (facts: Facts) => believed(reader(facts)),
  said,
  honest,
  [
    ...standings,
    ["network", 9, ""],
    ["kind", "name", `office/, names ${owned}, ${all}`],
    ["addresses", [foreign], ""],
    ["addresses", [owned, foreign], honest],
    ["addresses", [foreign, outside], `office/, outside ${outside}, ${all}`],
    ["addresses", [], `office/, ${all}`],
  ],
);

testVariants(
  "an entry is checked again when members or owners change",
  (facts: Facts) => {
    const host = reader(said);
    host.set(facts);
    host.ownersChanged();
    host.members.advance();
    // Readers compile rules for each change, so an entry that is the same must cause none.
    expect(host.changes).toHaveLength(believed(host) === honest ? 1 : 2);
    return believed(host);
  },
  said,
  honest,
  standings,
);

testVariants(
  "an entry is checked again when it loses one of its addresses",
  (facts: Facts) => {
    const host = reader({ ...said, addresses: [owned, foreign, outside], owns: [owned, foreign] });
    host.set(facts);
    host.ownersChanged();
    return [owned, foreign, outside]
      .map((address) =>
        [host.directory.at(address) !== undefined, host.directory.all()[0]?.outside.includes(address)]
          .map(Number)
          .join(""),
      )
      .join(" ");
  },
  { ...said, owns: [owned, foreign] },
  "10 10 01",
  [
    ["owns", [owned], "10 00 01"],
    ["range", "1", "10 10 00"],
  ],
);

testVariants(
  "a host's own container always counts, so that its policies protect it",
  (facts: Facts) => believed(reader(facts)),
  { ...said, author: a },
  honest,
  [
    ["network", 9, honest],
    ["readersNetworks", [8], honest],
    ["owns", [], `office/, ${all}`],
  ],
);

test("a record that arrives before the notice of new owners is checked against the new owners", () => {
  const host = reader(said);
  host.set({ ...said, owns: [foreign] });
  host.publish([host.entryOf({ ...said, addresses: [foreign] }, "web")], "1");
  expect(host.directory.all().map(({ id }) => id)).toEqual(["web"]);
});

test("of two containers with one address, the other one keeps it when one leaves; a repeated entry counts once", () => {
  const { directory, publish, entryOf, changes } = reader(said);
  publish([entryOf(said, "web"), entryOf(said, "web")], "1");
  expect(changes.at(-1)?.added).toHaveLength(1);
  publish([], "1");
  expect(directory.at(owned)?.id).toBe("db");
  publish([]);
  expect([directory.at(owned), directory.all()]).toEqual([undefined, []]);
});

test("an address that joins the mesh's range becomes the container's", () => {
  const host = reader({ ...said, addresses: [owned, outside, "203.0.113.1"] });
  host.set({ ...said, range: "1", owns: [owned, outside] });
  host.ownersChanged();
  expect(host.directory.at(outside)?.id).toBe("db");
});

testVariants(
  "the labels of a node's container count only on that node, and its names nowhere",
  ({ isPod, ...facts }: Facts & { isPod: boolean }) => {
    const host = reader({ ...facts, cluster: undefined });
    host.publish([{ ...host.entryOf(facts), isPod }]);
    host.set(facts);
    host.members.advance();
    return believed(host).replace(/^\w*(\S*),.* /, "$1 ");
  },
  { ...said, author: a, cluster: "red", isPod: false },
  "/ labels",
  [
    ["author", b, "/red pod"],
    ["isPod", true, "/red pod"],
    ["kind", "host", "/red pod"],
    ["cluster", undefined, `/ ${all}`],
  ],
);

testVariants(
  "of a host with the node role, only the pods belong to the cluster",
  ({ isPod, ...facts }: Facts & { isPod: boolean }) => {
    const host = reader(facts);
    host.publish([{ ...host.entryOf(facts), isPod }]);
    return believed(host).replace(/^\w*(\S*),.* /, "$1 ");
  },
  { ...said, cluster: "red", hasNodeRole: true, isPod: true },
  "/red pod",
  [
    ["isPod", false, `/ ${all}`],
    ["kind", "host", `/ ${all}`],
    ["author", a, "/red pod"],
  ],
);

test("a container without names loses its labels too when its host becomes a node", () => {
  const host = reader(said);
  host.publish([{ ...host.entryOf(said), names: [] }]);
  host.set({ ...said, cluster: "red" });
  host.members.advance();
  expect(believed(host)).toBe(`office/red, is ${owned}, pod`);
});
