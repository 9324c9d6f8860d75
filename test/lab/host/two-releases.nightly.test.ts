/** Hosts of the previous release and of this tree in one mesh, and an upgrade of the older admin. */

import { beforeAll, expect, test } from "vitest";
import { awaitRouter, processesOf, startLabRouter } from "../../../weave-cli/lab/host-process.ts";
import { pingMatrix } from "../../../weave-cli/lab/ping-matrix.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { commandLineOf } from "../../../weave-cli/lab/process.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { awaitConnections } from "../../../weave-cli/lab/up.ts";
import { installCommit } from "../../bench/install-commit.ts";
import { hasHistory, previousRelease } from "../../previous-release.ts";
import { networkPolicy } from "../support/container-lab.ts";
import { meshLab, until, weave } from "../support/mesh-lab.ts";
import { switchRelease } from "../support/releases.ts";

let previous = "";
beforeAll(async () => {
  if (!hasHistory) throw new Error("this clone lacks the previous release. Run git fetch --unshallow --tags");
  previous = await installCommit(previousRelease());
}, 900_000);

// In a line, so that each release relays packets and records of the other. h1 is the admin.
const lab = meshLab({ hosts: 4, ipv6: true, topology: "line", launchers: () => ({ h1: previous, h3: previous }) });

const allReachAll = (ipv6: boolean) =>
  until(async () => (await pingMatrix(lab.view(), { ipv6, waitMs: 5_000 })).every(({ rttMs }) => rttMs !== undefined), {
    what: "every container to reach every other",
  });

const pingEndsWith = (status: number, from: string, to: string) =>
  until(async () => (await lab.exec(from, "ping", "-c1", "-w3", to)).status === status, {
    what: `a ping from ${from} to ${to} to end with ${status}`,
  });

async function runsPrevious(host: string, kind: "router" | "datapath"): Promise<boolean> {
  const [found] = await processesOf(hostNamed(await readLab(lab.name), host), kind);
  return (await commandLineOf(found?.pid ?? 0)).some((word) => word.includes("/build/commits/"));
}

test("containers of both releases reach each other, also by name", async () => {
  expect([await runsPrevious("h1", "router"), await runsPrevious("h2", "router")]).toEqual([true, false]);
  await allReachAll(false);
  await allReachAll(true);
  const pingByName = (from: string, to: string) => () => lab.lab("exec", from, "--", "ping", "-4", "-c1", "-w3", to);
  await expect.poll(pingByName("h1c1", "h4c1"), { timeout: 60_000 }).toContain(lab.address("h4c1"));
  await expect.poll(pingByName("h4c1", "h1c1"), { timeout: 60_000 }).toContain(lab.address("h1c1"));
});

test("an upgraded router reads the older state, and keeps the older datapath process", async () => {
  const upgraded = { ...(await readLab(lab.name)), launchers: {} };
  const host = hostNamed(upgraded, "h1");
  await labKill(lab.name, "h1", "router");
  await startLabRouter(upgraded, host);
  await awaitRouter(upgraded, host);
  await awaitConnections(upgraded, performance.now() + 60_000);
  expect([await runsPrevious("h1", "router"), await runsPrevious("h1", "datapath")]).toEqual([false, true]);
  expect(await lab.ok("h1", weave, "ps")).toContain(lab.address("h1c1"));
  await allReachAll(false);
});

test("an older host enforces the upgraded admin's policy, and the admin still does after a downgrade", async () => {
  await lab.client("h1").call("POST /v1/policy/objects", { manifests: [networkPolicy("default/closed", {})] });
  await pingEndsWith(1, "h2c1", lab.address("h3c1"));
  await switchRelease(lab.name, "h1", previous);
  await pingEndsWith(1, "h2c1", lab.address("h1c1"));
  await lab.client("h1").call("DELETE /v1/policy/objects/{namespace}/{name}", { namespace: "default", name: "closed" });
  await allReachAll(false);
  await switchRelease(lab.name, "h1", weave);
  await allReachAll(false);
});

test("an older host obeys the upgraded admin", async () => {
  await lab.ok("h1", weave, "host", "rm", "h4");
  await expect.poll(() => lab.ok("h3", "weave", "host", "ls"), { timeout: 60_000 }).toMatch(/h4.*removed/);
  await pingEndsWith(1, "h3c1", lab.address("h4c1"));
  await pingEndsWith(0, "h3c1", lab.address("h1c1"));
});
