/** The notice about a container whose address has changed, with the real allocator. */
import { expect, test } from "vitest";
import { type Cidr, parseAddressWithPrefix } from "../../base/address.ts";
import { reportedForMs } from "./address-changes.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import { leasingHost } from "./testing/leasing-host.ts";
import { inSandbox, rowOf } from "./testing/memory-mesh.ts";

const labelled = { namespace: "shop", labels: { app: "web" } };
const host = { networkName: (number: number) => (number === 0 ? "weave" : "back"), defersStarts: true };

/** A host on which Docker's container `web` has run with the address `first`, and has stopped. */
async function afterWeb() {
  const { time, table, launch, allocate } = leasingHost((key) => key === "app");
  const stored = launch();
  const [first, second] = [allocate("a"), allocate("b")];
  const stop = () => table.remove(table.all().map(({ hostInterface }) => hostInterface));
  async function run(id: string, address: string, more: Partial<EndpointRow> = {}) {
    const row = rowOf(id, address, { name: "web", labelled, ...inSandbox(id), ...more });
    table.put(row);
    await stored.keep(row);
  }
  await run("old", first);
  stop();
  return { time, stored, launch, first, second, run, stop };
}

test.each([
  [
    "old",
    {},
    /could not identify the container.*next time, start containers one at a time, use Docker 29 or later, or set it with --ip/,
  ],
  ["new", { labelled: { ...labelled, labels: { app: "web", version: "2" } } }, /could not identify/],
  [
    "new",
    { labelled: { ...labelled, labels: { app: "db", version: "2" } } },
    /or within a minute afterwards \(app\).*in labels that no policy selects/,
  ],
  ["new", { labelled: { ...labelled, namespace: "bank" } }, /its namespace changed/],
])("the notice for the container %s with %j names both addresses and the cause", async (id, more, cause) => {
  const { stored, first, second, run } = await afterWeb();
  await run(id, second, more);
  expect(stored.changeNotices(host)).toEqual([
    expect.stringContaining(`container web changed from ${first} to ${second},`),
  ]);
  expect(stored.changeNotices(host)[0]).toMatch(cause);
});

test("the notice gives the command that turns deferred starts on, if they are off", async () => {
  const { stored, second, run } = await afterWeb();
  await run("old", second);
  expect(stored.changeNotices({ ...host, defersStarts: false })[0]).toContain("run weave set --deferred-starts");
});

test("the notice names the network if the container is on several", async () => {
  const { stored, second, run } = await afterWeb();
  await run("old", second);
  await run("old", "10.39.7.1", { network: 7, hostInterface: "second" });
  expect(stored.changeNotices(host)).toEqual([expect.stringContaining(`to ${second} on network weave, because`)]);
});

test("there is a notice for a throw-away container if its own address has changed", async () => {
  const { stored, second, run } = await afterWeb();
  await run("old", second, { isThrowAway: true });
  expect(stored.changeNotices(host)).toHaveLength(1);
});

test("the notice says if another container has taken the address", async () => {
  const { stored, first, second, run } = await afterWeb();
  await run("other", first, { name: "other" });
  await run("old", second);
  expect(stored.changeNotices(host)).toEqual([expect.stringMatching(/container web .* was reassigned/)]);
});

test("containers whose addresses changed for the same reason share a notice", async () => {
  const { stored, first, second, run, stop } = await afterWeb();
  await run("blog", second, { name: "blog" });
  stop();
  await run("new", second, { labelled: { ...labelled, namespace: "bank" } });
  await run("new-blog", first, { name: "blog", labelled: { ...labelled, namespace: "bank" } });
  const both = `container web changed from ${first} to ${second}, container blog changed from ${second} to ${first}`;
  expect(stored.changeNotices(host)).toEqual([expect.stringContaining(`${both}, because its namespace changed`)]);
});

test("the notice outlasts a launch and a re-creation, is hidden while the container is stopped, and ends after a day", async () => {
  const { time, launch, second, run, stop } = await afterWeb();
  await run("old", second);
  stop();
  expect(launch().changeNotices(host)).toEqual([]);
  time.ms += reportedForMs - 1;
  await run("new", second);
  expect(launch().changeNotices(host)).toHaveLength(1);
  time.ms += 1;
  expect(launch().changeNotices(host)).toEqual([]);
});

test.each([
  ["a container with another name", { name: "blog" }],
  ["a throw-away container", { isThrowAway: true }],
  ["a replica of a service", { names: [{ name: "web.weave.internal", source: "settings", isService: true } as const] }],
  ["another network", { network: 7 }],
  ["another subnet", { addresses: [parseAddressWithPrefix("10.39.7.1/24") as Cidr] }],
])("there is no notice for %s", async (_, more) => {
  const { stored, second, run } = await afterWeb();
  await run("new", second, more);
  expect(stored.changeNotices(host)).toEqual([]);
});

test("there is no notice for an address that the user has asked for", async () => {
  const { stored, second, run } = await afterWeb();
  stored.noteFixed([{ kind: "exact", address: parseAddressWithPrefix(`${second}/12`) as Cidr }]);
  await run("new", second);
  expect(stored.changeNotices(host)).toEqual([]);
});

test("there is no notice for running containers of two runtimes that have one name", async () => {
  const { stored, first, second, run } = await afterWeb();
  for (const _round of [1, 2]) {
    await run("old", first);
    await run("pod", second, { runtime: { kind: "podman" } });
  }
  expect(stored.changeNotices(host)).toEqual([]);
});
