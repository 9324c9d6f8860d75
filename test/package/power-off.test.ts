/** An ephemeral host under a real systemd leaves at a power-off and a halt, and at no other end of its router. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { MembersView } from "../../api/members.ts";
import type { StatusView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import { until } from "../lab/support/mesh-lab.ts";
import { eventually } from "../lab/support/steps.ts";
import { unpackArchive } from "./built.ts";
import { connect, Machine, machineFiles } from "./machine.ts";

const minute = 60_000;
/** The machines run the unpacked archive, which writes the same units as the packages bring. */
const weave = "/packages/weave";
const directory = mkdtempSync(join(tmpdir(), "weave-power-off-"));
let unpacked: string;
let admin: Machine;
let worker: Machine | undefined;

/** The end of the last boot's cable may outlast its namespace for a moment. */
async function bootWorker(): Promise<Machine> {
  await admin.exec("ip", "link", "delete", "eth0");
  const options = { persistent: true, hostname: "worker" };
  worker = await Machine.boot(`power-${process.pid}-worker`, join(directory, "root"), unpacked, options);
  await connect(admin, worker);
  return worker;
}

async function shutDown(verb: "poweroff" | "halt" | "reboot"): Promise<void> {
  const machine = worker as Machine;
  await machine.ok("systemd-run", "--on-active=1", "--timer-property=AccuracySec=1ms", "systemctl", verb);
  await until(async () => machine.isOff, { what: `the ${verb}`, timeoutMs: 3 * minute });
  worker = undefined;
  await machine.end();
}

/** The worker as the admin knows it. */
async function workerState() {
  const { members } = JSON.parse(await admin.ok(weave, "host", "ls", "--json")) as MembersView;
  const { invitations } = JSON.parse(await admin.ok(weave, "invite", "ls", "--json")) as MembersView;
  const { ipam } = JSON.parse(await admin.ok(weave, "status", "--json")) as StatusView;
  return {
    state: members.find(({ name }) => name === "worker")?.state,
    places: invitations[0]?.used,
    hasAddresses: ipam.owners.some(({ name, addresses }) => name !== "admin" && addresses > 0),
  };
}

const joined = { state: "member", places: 1, hasAddresses: true };
const left = { state: undefined, places: 0, hasAddresses: false };
const isReady = async () => {
  await worker?.ok(weave, "status", "--ready", "--wait", "90s");
};

beforeAll(async () => {
  unpacked = await unpackArchive(directory);
  const tree = await machineFiles(12);
  await run("cp", ["-a", tree, join(directory, "root")], { timeoutMs: 5 * minute });
  admin = await Machine.boot(`power-${process.pid}-admin`, tree, unpacked, { hostname: "admin" });
  const machine = await bootWorker();
  await admin.ok(weave, "launch");
  const invited = await admin.ok(weave, "invite", "--uses=5", "--ephemeral", "--address=192.0.2.1", "--json");
  await machine.ok(weave, "join", (JSON.parse(invited) as { token: string }).token);
  await machine.ok(weave, "expose");
}, 25 * minute);

afterAll(async () => {
  await worker?.end();
  await admin?.end();
  rmSync(directory, { recursive: true, force: true });
}, 5 * minute);

test("it stays when its unit stops or restarts, and at a reboot", { timeout: 10 * minute }, async () => {
  await eventually(workerState).toEqual(joined);
  for (const verb of ["stop", "start", "restart"]) {
    await worker?.ok("systemctl", verb, "weave");
    if (verb !== "stop") await isReady();
    expect(await workerState(), verb).toEqual(joined);
  }
  await shutDown("reboot");
  expect(await workerState()).toEqual(joined);
  await bootWorker();
  await isReady();
});

test.for(["poweroff", "halt"] as const)("it leaves at a %s, and returns", { timeout: 10 * minute }, async (verb) => {
  await shutDown(verb);
  expect(await workerState()).toEqual(left);
  await bootWorker();
  await isReady();
  await eventually(workerState).toEqual(joined);
});

test("it powers off although the admin does not answer", { timeout: 10 * minute }, async () => {
  await admin.ok("systemctl", "kill", "--signal=STOP", "weave");
  await shutDown("poweroff");
  await admin.ok("systemctl", "kill", "--signal=CONT", "weave");
  const log = await run("sh", ["-c", 'cat "$0"/root/var/log/weave/*', directory]);
  expect(log.stdout).toContain("leaving-failed");
});
