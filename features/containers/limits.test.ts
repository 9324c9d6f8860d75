/** Other hosts learn all about a large container, or its own host reports what they miss. */

import { expect, test } from "vitest";
import { ignoredErrors } from "../../base/ignored-errors.ts";
import { Variable } from "../../base/input.ts";
import { valueBytesMax } from "../../gossip/shared-values.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import { HostRecord } from "./host-record.ts";
import {
  type Annotations,
  assertPublishable,
  itemsMax,
  itemsOfHostMax,
  type RecordEntry,
  recordEntriesOf,
  recordPages,
} from "./record-entry.ts";
import { a, b, MemoryMesh, rowOf } from "./testing/memory-mesh.ts";

const many = <T>(length: number, itemAt: (at: number) => T) => Array.from({ length }, (_, at) => itemAt(at));
const ipAt = (at: number) => `10.32.${at >> 8}.${at & 255}`;
const macAt = (at: number) => `02:00:00:01:${at.toString(16).padStart(4, "0").replace(/^../, "$&:")}`;
const namesOf = (count: number, prefix = "n") =>
  many(count, (at) => ({ name: `${prefix}${at}.w`, source: "runtime" as const }));
const labelsOf = (count: number, keyAt = (at: number) => `k${at}`) => ({
  namespace: "shop",
  labels: Object.fromEntries(many(count, (at) => [keyAt(at), "websecure"])),
});
const proxy = (more: Partial<EndpointRow>) => rowOf("proxy", "10.32.0.1", { labelled: labelsOf(1), ...more });
const entryOf = (more: Partial<EndpointRow> & Annotations) =>
  recordEntriesOf(proxy(more), undefined, more)[0] as RecordEntry;
const asRead = (entry: RecordEntry) => recordPages.read(recordPages.write([entry]))?.[0];

function twoHosts() {
  const mesh = new MemoryMesh();
  const largestPage = () => Math.max(...Array.from(mesh.values.values(), (value) => value?.length ?? 0));
  return { home: mesh.launch(a), office: mesh.launch(b), largestPage };
}

test("other hosts learn all of a proxy on three networks, with 500 aliases, 500 labels and 300 published ports", async () => {
  const { home, office, largestPage } = twoHosts();
  const names = home.names.ofRuntime(many(500, (at) => `customer-${at}.example.com`));
  const labelled = labelsOf(500, (at) => `traefik.http.routers.customer-${at}.entrypoints`);
  const returnRoutes = many(300, (at) => [
    `10.40.0.1 ${8000 + at}/tcp`,
    `fd12:3456:789a::a28:1 ${8000 + at}/tcp`,
  ]).flat();
  for (const network of [0, 1, 2]) {
    const row = rowOf("proxy", ipAt(network + 1), {
      interface: `eth${network}`,
      network,
      names,
      labelled,
    });
    recordEntriesOf(row, undefined, { returnRoutes }).forEach(assertPublishable);
    home.table.put(row);
    home.record.annotate(row.hostInterface, { returnRoutes });
    await home.put(row);
  }
  const expected = { names: names.map(({ name }) => ({ name })), labelled, returnRoutes };
  expect(office.directory.all()).toMatchObject([expected, expected, expected]);
  expect(largestPage()).toBeLessThanOrEqual(valueBytesMax);
  expect(home.record.warnings()).toEqual([]);
});

test("a container on many networks does not overfill a page", async () => {
  const { home, office, largestPage } = twoHosts();
  for (let network = 0; network < 20; network++)
    await home.put(rowOf("proxy", ipAt(network + 1), { interface: `eth${network}`, network, names: namesOf(600) }));
  expect(office.directory.all()).toHaveLength(20);
  expect(largestPage()).toBeLessThanOrEqual(valueBytesMax);
});

test("a container is never missing while its entry moves to a page of its own and back", async () => {
  const { home, office } = twoHosts();
  const counts = new Set<number | undefined>();
  office.directory.watch(() => counts.add(office.directory.at("10.32.0.1")?.names.length));
  for (const count of [1, 2_000, 2]) await home.put(proxy({ names: namesOf(count) }));
  expect([...counts]).toEqual([1, 2_000, 2]);
  expect(office.directory.all()).toHaveLength(1);
});

test.each<[string, (count: number) => Partial<EndpointRow> & Annotations]>([
  ["DNS names", (count) => ({ names: namesOf(count) })],
  ["labels", (count) => ({ labelled: labelsOf(count) })],
  ["MAC addresses", (count) => ({ allowed: many(count - 1, macAt) })],
  ["floating addresses", (count) => ({ allowed: many(count, ipAt) })],
  ["return routes", (count) => ({ returnRoutes: many(count, String) })],
  ["DNS servers", (count) => ({ resolvers: many(count, ipAt) })],
  ["other networks", (count) => ({ ownNetworks: many(count, (at) => ({ name: `n${at}`, hasEgress: true })) })],
])("the author refuses %s exactly when readers would lose some", (what, rowWith) => {
  const full = entryOf(rowWith(itemsMax));
  assertPublishable(full);
  expect(asRead(full)).toEqual(full);
  const overfull = entryOf(rowWith(itemsMax + 1));
  expect(() => assertPublishable(overfull)).toThrow(`proxy has ${itemsMax + 1} ${what}`);
  const losses = () => ignoredErrors().get("invalid-or-surplus-item-is-left-out") ?? 0;
  const before = losses();
  expect(asRead(overfull)).not.toEqual(overfull);
  expect(losses()).toBe(before + 1);
});

test("the author refuses a single value that readers would leave out", () => {
  expect(() => assertPublishable(entryOf({ names: namesOf(1, "-") }))).toThrow('"-0.w" in its names');
  expect(() => assertPublishable(entryOf({ labelled: labelsOf(1, () => "a b") }))).toThrow("not a valid label");
});

test("an entry that outgrows a page keeps its labels on other hosts, and is a warning until it shrinks", async () => {
  const { home, office, largestPage } = twoHosts();
  await home.put(proxy({ names: namesOf(2_000, "x".repeat(59)) }));
  expect(home.record.warnings()).toEqual([expect.stringMatching(/proxy has \d+ KiB .* the limit is 120 KiB/)]);
  expect(office.directory.at("10.32.0.1")?.labelled).toEqual(labelsOf(1));
  expect(largestPage()).toBeLessThanOrEqual(valueBytesMax);
  await home.put(proxy({}));
  expect(home.record.warnings()).toEqual([]);
});

test("too many names of a stopped container are a warning, and so are too many entries of a host", () => {
  const { context, table, isExposed } = twoHosts().home;
  const warningsFor = (entries: readonly RecordEntry[]) =>
    new HostRecord(
      { ...context, isExposed, testedKeys: new Variable(new Set<string>()) },
      table,
      { entries: () => [] },
      { entries: () => entries, watch: () => {} },
    ).warnings();
  const stopped: RecordEntry = { kind: "stopped", id: "c", network: 0, addresses: [], names: [] };
  expect(warningsFor([{ ...stopped, names: namesOf(itemsMax + 1) }])).toEqual([
    expect.stringContaining("n0.w has 2049 DNS names"),
  ]);
  expect(warningsFor(many(itemsOfHostMax, () => stopped))).toEqual([]);
  expect(warningsFor(many(itemsOfHostMax + 1, () => stopped))).toEqual([expect.stringContaining("the limit is 32768")]);
  const interfaces = many(
    17,
    (network): RecordEntry => ({ ...stopped, kind: "container", network, addresses: many(256, ipAt) }),
  );
  expect(warningsFor(interfaces.slice(1))).toEqual([]);
  expect(warningsFor(interfaces)).toEqual([expect.stringContaining("c has more than 4096 addresses")]);
});

test("the author of a tiny page pays for the entries on other pages that readers must index again", () => {
  const entry = (id: string, addresses = 0): RecordEntry => ({
    kind: "container",
    id,
    network: 0,
    addresses: many(addresses, ipAt),
    names: [],
  });
  const page = (number: number, entries: readonly RecordEntry[]) => ({
    name: recordPages.nameOf({ host: a, id: String(number) }),
    value: recordPages.write(entries),
  });
  const large = page(
    1,
    many(10, () => entry("large", 199)),
  );
  expect(recordPages.itemsIn(page(0, [entry("other")]), [large])).toBe(1);
  expect(recordPages.itemsIn(page(0, [entry("large")]), [large])).toBe(2_001);
  expect(recordPages.itemsIn(page(0, []), [page(0, [entry("large")]), large])).toBe(2_000);
  const full = page(
    1,
    many(itemsOfHostMax / 256, (at) => entry(`c${at}`, 255)),
  );
  expect(recordPages.itemsIn(page(0, [entry("other")]), [full])).toBe(257);
});
