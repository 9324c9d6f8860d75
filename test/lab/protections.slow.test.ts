/** A host whose kernel refuses a protection is not ready, reports why, and attaches no container. */
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { cniCaller } from "./cni-calls.ts";
import { troublesAt } from "./doctor-ground.ts";
import { lockTables } from "./locked-tables.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { container, netavarkCaller } from "./netavark-calls.ts";

const lab = meshLab({ hosts: 2 });
const failedChecks = async (host: string) =>
  (await lab.client(host).call("GET /v1/ready")).checks.filter(({ ok }) => !ok);

// Before the tests: the first address of a network may need h2, which one of them stops.
beforeAll(async () => {
  await lab.ok("h1", "weave", "network", "create", "db");
  await lab.ok("h1", "weave", "expose", "--network", "db");
});

test.concurrent("tables that cannot be restored stop all runtimes, until they are back", async () => {
  const folder = await mkdtemp(join(tmpdir(), "weave-protections-"));
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => rm(folder, { recursive: true, force: true }));
  await using namespace = await scratchNamespace("protections");
  await lab.ok("h1", "weave", "setup-cni", "--bin-dir", folder, "--conf-dir", join(folder, "conf"));
  await lab.ok("h1", "weave", "route", "add", "192.168.5.0/24");

  const tables = ["inet weave", "inet weave_host_ports", "inet weave_networks", "inet weave_routes"];
  const owner = await lockTables(lab, "h1", tables);
  const isNamed = (text: string) => tables.every((table) => text.includes(`table ${table}: `));
  await until(async () => (await failedChecks("h1")).some(({ detail }) => isNamed(detail)), {
    what: "the router to report all tables",
    everyMs: 300,
  });
  const status = await lab.ok("h1", "weave", "status");
  expect(status).toSatisfy(isNamed);
  expect(status).toMatch(/^h1 is NOT READY/);
  expect(await troublesAt(lab, "h1")).toContain("fail protection");

  const refusal = expect.stringContaining("cannot attach a container, because this host lacks");
  expect(await lab.exec("h1", "weave", "attach", namespace.path)).toMatchObject({ status: 9, stderr: refusal });
  const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net" };
  const cni = cniCaller(() => lab.name, "h1", folder);
  const added = await cni({ command: "ADD", container: "pod", netns: namespace.path, config });
  expect(added.output).toMatchObject({ code: 11, msg: refusal });
  expect(await netavarkCaller(lab)(["setup", namespace.path], container("1"))).toEqual({ error: refusal });

  await owner.stop();
  await until(async () => (await failedChecks("h1")).length === 0, { what: "the rules to be back", everyMs: 300 });
  await lab.ok("h1", "weave", "attach", namespace.path);

  // Not with the others: without it the router does not try the guard of routes.
  await lockTables(lab, "h1", ["inet weave_entrances"]);
  await until(async () => (await failedChecks("h1")).some(({ detail }) => detail.includes("weave_entrances")), {
    what: "the router to report the guard of the entrances",
    everyMs: 300,
  });
});

test.concurrent("a host that cannot filter bridged frames admits no container, and no router starts without its guard", async () => {
  await using namespace = await scratchNamespace("unfiltered");
  await lab.ok("h2", "weave", "stop");
  const owner = await lockTables(lab, "h2", ["inet weave_host_ports"]);
  const refused = await lab.exec("h2", "weave", "launch");
  expect(refused.status).not.toBe(0);
  expect(refused.stderr).toContain("table inet weave_host_ports");
  expect(await troublesAt(lab, "h2")).toContain("fail router");
  await owner.stop();

  // As without the module. A Kubernetes node needs it before its first pod.
  await lab.ok("h2", "mount", "-t", "tmpfs", "none", "/proc/sys/net/bridge");
  await lab.ok("h2", "weave", "launch", "--expect-policy");
  const remedy = expect.stringContaining("modprobe br_netfilter");
  expect(await failedChecks("h2")).toContainEqual({ name: "policy", ok: false, detail: remedy });
  expect(await troublesAt(lab, "h2")).toContain("fail policy");
  expect(await lab.exec("h2", "weave", "attach", namespace.path)).toMatchObject({ status: 9, stderr: remedy });
  // The ports stay shut too, and the next attempt to open them is seconds away. An attach does not wait for it.
  await lab.ok("h2", "nft", "delete", "table", "bridge", "weave_gate");
  await until(async () => (await failedChecks("h2")).some(({ detail }) => detail.includes("open its ports")), {
    what: "the router to report the shut ports",
  });
  await lab.ok("h2", "umount", "/proc/sys/net/bridge");
  await lab.ok("h2", "weave", "attach", namespace.path);
  expect(await lab.ok("h2", "sysctl", "-n", "net.bridge.bridge-nf-call-iptables")).toBe("1\n");
});
