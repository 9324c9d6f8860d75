/** Hosts of the previous release and of this tree in one closed mesh, and an upgrade of the older ones under traffic. */
import { beforeAll, describe, expect, test } from "vitest";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { awaitRouter, processesOf, startRouter } from "../../lab/host-process.ts";
import { pingMatrix } from "../../lab/ping-matrix.ts";
import { labKill } from "../../lab/power.ts";
import { commandLineOf } from "../../lab/process.ts";
import { hostNamed, readLab } from "../../lab/state.ts";
import { awaitConnections } from "../../lab/up.ts";
import { installPreviousRelease } from "../previous-release.ts";
import { pathBecomes, peerOf } from "./fast-path-lab.ts";
import { meshLab, until, weave } from "./mesh-lab.ts";
import { awaitListeners, listen, startStream } from "./multicast-programs.ts";
import { moveToOwnSegment } from "./segments.ts";

let previous = "";
beforeAll(async () => {
  previous = await installPreviousRelease();
}, 900_000);

// In a line, so that each release relays packets and records of the other. h1 is the admin.
const lab = meshLab({ hosts: 4, topology: "line", encrypt: true, launchers: () => ({ h1: previous, h3: previous }) });

const allReachAll = (ipv6: boolean) =>
  until(async () => (await pingMatrix(lab.view(), { ipv6, waitMs: 5_000 })).every(({ rttMs }) => rttMs !== undefined), {
    what: "every container to reach every other",
  });

const findsByName = (host: string, container: string) =>
  until(async () => (await lab.exec(host, "weave", "dns-lookup", container)).stdout.includes(lab.address(container)), {
    what: `${host} to know the name ${container}`,
  });

async function runsPrevious(host: string, kind: "router" | "datapath"): Promise<boolean> {
  const [found] = await processesOf(hostNamed(await readLab(lab.name), host), kind);
  return (await commandLineOf(found?.pid ?? 0)).some((word) => word.includes("/build/releases/"));
}

test("containers of both releases reach each other and know each other's names", async () => {
  expect([await runsPrevious("h1", "router"), await runsPrevious("h2", "router")]).toEqual([true, false]);
  await allReachAll(false);
  await allReachAll(true);
  await findsByName("h1", "h4c1");
  await findsByName("h4", "h1c1");
});

test("an older host does not give the names of a separate network to its containers, and passes them on", async () => {
  await using pod = await scratchNamespace("pod");
  await lab.ok("h4", "weave", "network", "create", "apart");
  await lab.ok("h4", "weave", "attach", "--network", "apart", "--name", "hidden", pod.path);
  // In the same page, and later.
  await lab.ok("h4", "weave", "dns-add", "192.0.2.7", "--name", "printer");
  const lookUp = (host: string, ...words: string[]) => lab.ok(host, "weave", "dns-lookup", ...words);
  await until(async () => (await lookUp("h3", "printer.weave.local")).includes("192.0.2.7"), {
    what: "the later name",
  });
  expect(await lab.ok("h3", "weave", "status", "dns")).not.toContain("hidden");
  await until(async () => (await lookUp("h2", "hidden", "--network", "apart")).includes("."), {
    what: "the name on h2",
  });
  await lab.ok("h4", "weave", "detach", pod.path);
});

test("multicast passes between the releases, and the older hosts get all groups", async () => {
  await awaitListeners(lab, "h4", "239.1.2.3", [], ["h1", "h3"]);
  const streams = [startStream(lab, "h4c1", "239.1.2.3"), startStream(lab, "h1c1", "239.1.2.4")];
  const listeners = await Promise.all([listen(lab, "h1c1", "239.1.2.3"), listen(lab, "h4c1", "239.1.2.4")]);
  // The report of h1c1 is flooded to h2, which does not believe it.
  await awaitListeners(lab, "h2", "239.1.2.3", [], ["h1", "h3"]);
  await Promise.all([...streams, ...listeners].map((program) => program.stop()));
});

test("an upgraded router reads the older state, and keeps the older datapath process", async () => {
  const upgraded = { ...(await readLab(lab.name)), launchers: {} };
  const host = hostNamed(upgraded, "h1");
  await labKill(lab.name, "h1", "router");
  await startRouter(upgraded, host);
  await awaitRouter(upgraded, host, performance.now() + 60_000);
  await awaitConnections(upgraded, performance.now() + 60_000);
  expect([await runsPrevious("h1", "router"), await runsPrevious("h1", "datapath")]).toEqual([false, true]);
  expect(await lab.ok("h1", "weave", "ps")).toContain(lab.address("h1c1"));
  await allReachAll(false);
  const stream = startStream(lab, "h1c1", "239.1.2.5");
  await (await listen(lab, "h2c1", "239.1.2.5")).stop();
  await stream.stop();
});

test("the first separate network replaces the older datapath process, and older hosts do not deliver its frames", async () => {
  const join = async (host: string) => {
    await until(async () => (await lab.ok(host, weave, "network", "ls")).includes("db"), { what: `db on ${host}` });
    const netns = lab.containers().find(({ name }) => name === `${host}c1`)?.netns ?? "";
    return (await lab.ok(host, weave, "attach", "--network=db", "--interface=db0", netns)).trim();
  };
  const broadcastsAtOlder = () => lab.ok("h3c1", "nstat", "-asz", "IpExtInBcastPkts");
  await lab.ok("h1", weave, "network", "create", "db");
  await join("h1");
  expect(await runsPrevious("h1", "datapath")).toBe(false);
  const address = await join("h4");
  await lab.ok("h1c1", "ping", "-c1", "-w60", "-Idb0", address);
  const before = await broadcastsAtOlder();
  await lab.exec("h1c1", "ping", "-b", "-c3", "-i0.01", "-W0.2", "-Idb0", "255.255.255.255");
  await allReachAll(false);
  expect(await broadcastsAtOlder()).toBe(before);
});

test("an older host obeys the ejection by an upgraded admin", async () => {
  await lab.ok("h1", "weave", "eject", "h4");
  await until(async () => (await lab.exec("h3c1", "ping", "-c3", "-W2", lab.address("h4c1"))).status === 1, {
    what: "h3 to refuse h4",
  });
  expect(await lab.ok("h3", "weave", "status", "members")).toMatch(/h4.*ejected/);
  await lab.ok("h3c1", "ping", "-c1", "-w30", lab.address("h1c1"));
});

describe("a routed mesh", () => {
  const routed = meshLab({ hosts: 2, launchFlags: ["--mode=routed"], launchers: () => ({ h1: previous }) });

  test("uses plain routes with a host of 0.2.0, and the sleeve when it is on another segment", async () => {
    await pathBecomes(routed, "fast", ["h1", "h2"], ["h2", "h1"]);
    await moveToOwnSegment(routed, "h1");
    await pathBecomes(routed, "sleeve", ["h1", "h2"], ["h2", "h1"]);
    await routed.ok("h1c1", "ping", "-c1", "-w30", routed.address("h2c1"));
    expect((await peerOf(routed, "h2", "h1"))?.candidates[0]?.why).toContain("no VXLAN: the peer does not offer it");
  });
});
