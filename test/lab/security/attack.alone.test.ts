/**
 * Attacks on a running mesh from h3's address to h1's control port, without a key: garbage, half-open connections, oversized frames and
 * 10,000 attempts. No process crashes, no connection ends, containers' pings arrive, memory does not grow, and the counters show the
 * refusals. datapath-hostile.test.ts attacks the sleeve's port.
 */

import { readFile } from "node:fs/promises";
import { execPath } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import type { ReportView } from "../../../api/report.ts";
import type { DatapathView } from "../../../api/status.ts";
import { passwordFile } from "../../../weave-cli/lab/host-process.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { isFull } from "../support/steps.ts";
import { pingAllPairs, stopPings } from "../support/traffic/ping-stream.ts";

// The routers inherit this variable. Freed bytecode would hide some growth of their memory (bytecode.cjs).
process.env["WEAVE_TEST_NO_BYTECODE"] = "1";
const lab = meshLab({ hosts: 3, password: true });
const program = fileURLToPath(new URL("../support/attacks/stranger-program.ts", import.meta.url));
const victim = "10.99.0.1";
const growthBytesMax = 32 * 1_048_576;
/** No loss is expected, but the machine's processors are shared. */
const lostShareMax = 0.01;
/** Half-open connections may stay for 10 s. */
const afterwardsMs = isFull ? 60_000 : 20_000;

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

test("strangers at the control port do not disturb the mesh, and cost no memory", async () => {
  const pings = await pingAllPairs(lab);
  const before = await report();
  const residentBefore = await residentOf(before.status);

  const tcp = JSON.parse(await lab.ok("h3", execPath, program, victim, passwordFile(lab.name)));
  expect(tcp.connected).toBeGreaterThan(10_000);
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
  expect(grown.router).toBeLessThan(growthBytesMax);
  expect(grown.datapath).toBeLessThan(growthBytesMax);

  const [meshBefore, meshAfter] = [countersOf(before), countersOf(after)];
  const refused = (what: string) => (meshAfter[what] ?? 0) - (meshBefore[what] ?? 0);
  expect(refused("ended malformed")).toBeGreaterThanOrEqual(10);
  expect(refused("admission rate-limited") + refused("admission half-open-limit")).toBeGreaterThan(9_000);
});
