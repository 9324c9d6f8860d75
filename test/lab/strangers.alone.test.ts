/**
 * Attacks on a running, encrypted mesh of 3 hosts by an attacker on the underlay without the password, from h3's
 * address to h1's ports: garbage, half-open connections, oversized frames and 10,000 attempts on the control port;
 * random, replayed and corrupted datagrams on the sleeve's. No process crashes, no connection ends, containers' pings
 * arrive, memory does not grow, and the counters show the drops.
 *
 * A member with the password cannot end a router, keep it from starting, or fence it; nor can it name or label the
 * containers of other hosts.
 */
import { readFile } from "node:fs/promises";
import { execPath } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import type { ReportView } from "../../api/report.ts";
import type { DatapathView, StatusView } from "../../api/status.ts";
import { SqliteStore } from "../../base/store.ts";
import { systemRandom } from "../../crypto/primitives.ts";
import type { RecordEntry } from "../../features/containers/record-entry.ts";
import { decodeRecords } from "../../gossip/signed-record.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { storeIn } from "../../router/state-dir.ts";
import { passwordFile } from "../../weave-cli/lab/host-process.ts";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../weave-cli/lab/state.ts";
import { Member } from "../fuzz/member.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { nestedName, nestedValue } from "./nested-value.ts";
import { pingAllPairs, stopPings } from "./ping-stream.ts";

const lab = meshLab({ hosts: 3, password: true });
const program = fileURLToPath(new URL("stranger-program.ts", import.meta.url));
const victim = "10.99.0.1";
const growthBytesMax = 32 * 1_048_576;
/** No loss is expected, but the machine's processors are shared. */
const lostShareMax = 0.01;
/** Half-open connections may stay for 10 s. */
const afterwardsMs = process.env["WEAVE_TEST_FULL"] === "1" ? 60_000 : 20_000;

const report = () => lab.json<ReportView>("h1", "report");
const countersOf = ({ internals }: ReportView) =>
  (internals as { mesh: { counters: Readonly<Record<string, number>> } }).mesh.counters;

async function residentBytes(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8");
  return 1_024 * Number(/^VmRSS:\s+(\d+) kB/m.exec(status)?.[1]);
}

async function residentOf({ router, datapath }: { router: { pid: number }; datapath: DatapathView }) {
  return { router: await residentBytes(router.pid), datapath: await residentBytes(datapath.pid ?? 0) };
}

test("strangers on both ports do not disturb the mesh, and cost no memory", async () => {
  const pings = await pingAllPairs(lab);
  const capture = "/var/log/weave/datagrams.pcap";
  const filter = `udp and src host 10.99.0.3 and dst host ${victim}`;
  await lab.ok("h3", "tcpdump", "-i", "eth0", "-Z", "root", "-c", "300", "-w", capture, ...filter.split(" "));
  const before = await report();
  const residentBefore = await residentOf(before.status);

  const attack = (...words: string[]) => lab.ok("h3", execPath, program, ...words).then((text) => JSON.parse(text));
  const [tcp, udp] = await Promise.all([attack("tcp", victim), attack("udp", victim, capture)]);
  console.info(`sent: ${JSON.stringify({ tcp, udp })}`);
  expect(tcp.connected).toBeGreaterThan(10_000);
  expect(udp.replayed).toBeGreaterThan(100);
  await sleep(afterwardsMs);

  const counts = await stopPings(pings);
  const after = await report();
  const residentAfter = await residentOf(after.status);

  // No process crashed, and no connection ended.
  expect(after.status.router.pid).toBe(before.status.router.pid);
  expect(after.status.datapath).toMatchObject({ running: true, pid: before.status.datapath.pid });
  const established = after.status.connections.filter(({ state }) => state === "established");
  expect(new Set(established.map(({ name }) => name))).toEqual(new Set(["h2", "h3"]));
  expect(after.events["connection-down"] ?? 0).toBe(before.events["connection-down"] ?? 0);
  for (const { pair, sent, lost } of counts) expect(lost.length / sent, pair).toBeLessThanOrEqual(lostShareMax);

  const grown = {
    router: residentAfter.router - residentBefore.router,
    datapath: residentAfter.datapath - residentBefore.datapath,
  };
  console.info(
    `grown: ${JSON.stringify(grown)}, pings: ${JSON.stringify(counts.map(({ sent, lost }) => [sent, lost.length]))}`,
  );
  expect(grown.router).toBeLessThan(growthBytesMax);
  expect(grown.datapath).toBeLessThan(growthBytesMax);

  const dropped = (what: string) =>
    (after.status.datapath.totals[what] ?? 0) - (before.status.datapath.totals[what] ?? 0);
  expect(dropped("dropReplayed")).toBeGreaterThanOrEqual(udp.replayed / 2);
  expect(dropped("dropBadTag")).toBeGreaterThanOrEqual(udp.corrupted / 2);
  expect(dropped("dropUnknownSession") + dropped("dropVersion") + dropped("dropMalformed")).toBeGreaterThan(1_000);
  const [meshBefore, meshAfter] = [countersOf(before), countersOf(after)];
  const refused = (what: string) => (meshAfter[what] ?? 0) - (meshBefore[what] ?? 0);
  console.info(`refused: ${JSON.stringify(meshAfter)}`);
  expect(refused("ended malformed")).toBeGreaterThanOrEqual(10);
  expect(refused("admission rate-limited") + refused("admission half-open-limit")).toBeGreaterThan(9_000);
});

test("a member neither names nor labels the containers of other hosts", async () => {
  const label = async (host: string, app: string) => {
    const [container] = await lab.json<readonly { readonly id: string }[]>(host, "ps");
    await lab.ok(host, "weave", "attach", "--namespace=shop", `--label=app=${app}`, container?.id ?? "");
  };
  await label("h1", "db");
  await label("h2", "other");
  const policy = (name: string, spec: object) => {
    const metadata = { name, namespace: "shop" };
    const manifest = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata, spec };
    return lab.client("h1").call("POST /v1/policy/objects", { manifests: [manifest] });
  };
  const ofApp = (app: string) => ({ podSelector: { matchLabels: { app } } });
  await policy("db", { ...ofApp("db"), ingress: [{ from: [ofApp("web")] }] });
  const dig = async (...words: string[]) =>
    (await lab.ok("h1", "dig", "+short", `@${linkLocalAddress}`, ...words)).trim().split("\n");

  const [db, other] = [lab.address("h1c1"), lab.address("h2c1")];
  const named = (label: string) => [{ name: `${label}.weave.internal` }];
  const name = (label: string, address: string) =>
    ({ kind: "name", id: "c", network: 0, addresses: [address], names: named(label) }) as const;
  const labelled = { namespace: "shop", labels: { app: "web" } };
  const page: readonly RecordEntry[] = [
    { kind: "container", id: "c", name: "c", network: 0, addresses: [other], names: named("h1c1"), labelled },
    name("thief", "192.0.2.9"),
    name("db", db),
    name("h1c1", other),
    name("*", "192.0.2.9"),
  ];
  const program = fileURLToPath(new URL("member-program.ts", import.meta.url));
  // One page, so the labels have arrived when the names have.
  const values = [`endpoints/0=${JSON.stringify(page)}`];
  const member = lab.start("h3", execPath, program, "share", victim, passwordFile(lab.name), "60", ...values);

  // The member is connected, and its permitted values count.
  await until(async () => (await dig("thief.weave.internal")).join() === "192.0.2.9", { what: "the member's name" });
  expect((await policy("web", ofApp("web"))).applied[0]?.selected).toBe(0);
  expect(await dig("db.weave.internal")).toEqual([""]);
  expect(await dig("nobody.weave.internal")).toEqual([""]);
  expect(await dig("h1c1.weave.internal")).toEqual([db]);
  expect(await dig("-x", db)).not.toContain("db.weave.internal.");
  expect(await dig("-x", other)).not.toContain("h1c1.weave.internal.");
  expect((await lab.exec("h2c1", "ping", "-c2", "-i0.3", "-W1", db)).status).not.toBe(0);
  await member.stop();
  for (const one of ["db", "web"]) await lab.ok("h1", "weave", "policy", "delete", `shop/${one}`);
});

test("a member neither ends a router, nor keeps it from starting, nor fences it", async () => {
  const member = fileURLToPath(new URL("member-program.ts", import.meta.url));
  const pidOf = async () => (await lab.json<StatusView>("h1", "status")).router.pid;
  const before = await pidOf();
  const refused = async (what: string, count: (report: ReportView) => number | undefined) => {
    await lab.ok("h3", execPath, member, what, victim, passwordFile(lab.name));
    await until(async () => (count(await report()) ?? 0) > 0, { what: `h1 to refuse ${what}` });
  };
  await refused("nested", ({ internals }) => (internals as { values: { refused: number } }).values.refused);
  await refused("fence", (one) => countersOf(one)["fence-without-proof"]);
  expect(await pidOf()).toBe(before);

  // The router checks stored values too.
  await labKill(lab.name, "h1", "router");
  const { folder } = hostNamed(await readLab(lab.name), "h1");
  const store = SqliteStore.open(storeIn(`${folder}/state`));
  const [stored] = decodeRecords(new Member(systemRandom, undefined).value(nestedName, nestedValue)) ?? [];
  store.write([{ key: "value/0", value: stored }]);
  store.close();
  await labStart(lab.name, "h1", { connected: true });
  expect((await lab.json<StatusView>("h1", "status")).router.fenced).toBeNull();
});
