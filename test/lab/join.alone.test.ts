/**
 * How soon a host that joins is of use: from `weave launch` on a machine without state to the first ping from a container of it
 * to a container of another host, in a mesh of 3, encrypted. It prints the times and does not judge them: most of them is the router's
 * start, which depends on the machine.
 */
import { afterAll, beforeAll, expect, test } from "vitest";
import { netnsOfName } from "../../host/netns.ts";
import { buildLab } from "../../weave-cli/lab/build.ts";
import { labDown } from "../../weave-cli/lab/down.ts";
import { awaitRouter, clientOf, startRouter } from "../../weave-cli/lab/host-process.ts";
import { ping } from "../../weave-cli/lab/ping-matrix.ts";
import { hostsOf, type Lab, type LabHost } from "../../weave-cli/lab/state.ts";
import { attachContainers, startHosts } from "../../weave-cli/lab/up.ts";
import { slownessNow } from "./slowness.ts";

const name = `t${process.pid}-join`;
const residents = 3;
const joins = 2;
let lab: Lab;

beforeAll(async () => {
  lab = await buildLab({
    name,
    hosts: residents + joins,
    containers: 1,
    topology: "full",
    encrypt: true,
  });
  const first = hostsOf(lab).slice(0, residents);
  await startHosts(lab, first, performance.now() + 60_000);
  for (const host of first) await attachContainers(host);
});
afterAll(() => labDown(name).then(() => {}), 60_000);

test(`a host that joins a mesh of ${residents} is usable without a further command`, async () => {
  const [first, ...others] = hostsOf(lab);
  const [resident] = await clientOf(first as LabHost).call("GET /v1/containers");
  const target = resident?.addresses[0]?.split("/")[0] as string;
  for (const host of others.slice(residents - 1)) {
    const slowness = await slownessNow();
    const since = performance.now();
    const elapsed = () => Math.round(performance.now() - since);
    await startRouter(lab, host);
    await awaitRouter(lab, host, since + 60_000);
    const readyMs = elapsed();
    await attachContainers(host);
    const attachedMs = elapsed();
    const container = netnsOfName(host.containers[0]?.netns as string);
    await expect.poll(() => ping(container, target, 200), { timeout: 10_000, interval: 1 }).toBeDefined();
    const usableMs = elapsed();
    const times = `ready ${readyMs} ms, attached ${attachedMs} ms, first ping ${usableMs} ms`;
    console.info(`${host.name}: ${times}, on a machine ${slowness.toFixed(1)} times slower than at rest`);
  }
});
