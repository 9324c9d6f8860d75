/**
 * `prepare-machine.sh` where the workflows and the dev container run it: in a privileged container, on a kernel that has only cgroup v2
 * and has not loaded br_netfilter. runc starts that container as Docker would, and the containers inside it.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, expect, test } from "vitest";
import { run } from "../../host/run.ts";

if (process.env["VM"] === undefined) throw new Error("this file changes the root cgroup: use ./test/run --kernels");

const cgroups = "/sys/fs/cgroup";
const prepare = `sh ${join(import.meta.dirname, "prepare-machine.sh")}`;
/** Without SYS_MODULE, because a real container has no module files to load. */
const capabilities =
  "BPF CHOWN DAC_OVERRIDE FOWNER KILL MKNOD NET_ADMIN NET_RAW SETGID SETPCAP SETUID SYS_ADMIN SYS_CHROOT SYS_PTRACE"
    .split(" ")
    .map((name) => `CAP_${name}`);

const shell = async (script: string) => (await run("sh", ["-ec", script])).stdout.trim();
/** Each call is a new session, like a step of a job or a terminal of the dev container. */
const inside = async (container: string, script: string) =>
  (await run("runc", ["exec", container, "sh", "-ec", script])).stdout.trim();

/** Writes a bundle that shares this machine's files, and returns the command that runs it. */
function writeBundle(name: string, cgroupsPath: string, command: string, resources = {}): string {
  const bundle = `/tmp/${name}`;
  mkdirSync(`${bundle}/rootfs`, { recursive: true });
  const mounts = { "/proc": "proc", "/dev": "tmpfs", "/run": "tmpfs", "/sys": "sysfs", [cgroups]: "cgroup" };
  const config = {
    ociVersion: "1.0.2",
    root: { path: "rootfs" },
    process: {
      args: ["sh", "-c", command],
      cwd: "/",
      env: [`PATH=${process.env["PATH"]}`],
      capabilities: { bounding: capabilities, effective: capabilities, permitted: capabilities },
    },
    mounts: Object.entries(mounts).map(([destination, type]) => ({ destination, type, source: type })),
    linux: {
      cgroupsPath,
      namespaces: ["cgroup", "mount", "network", "pid"].map((type) => ({ type })),
      resources: { devices: [{ allow: true, access: "rwm" }], ...resources },
    },
  };
  writeFileSync(`${bundle}/config.json`, JSON.stringify(config));
  return `mount --bind / ${bundle}/rootfs; runc run --bundle ${bundle} ${name}`;
}

async function startJob(name: string): Promise<void> {
  const command = writeBundle(name, `/docker/${name}`, "exec sleep infinity");
  await shell(`${command.replace("runc run", "runc run --detach")} >/dev/console 2>&1`);
}

/** A script that enters a cgroup as the dockerd of `test/lab/support/runtimes/docker-host.ts` does, and runs a container that prints its memory limit. */
function labScript(lab: string, resources = {}): string {
  const container = writeBundle(lab, `/${lab}/box`, `cat ${cgroups}/memory.max || true`, resources);
  return `mkdir -p ${cgroups}/${lab}/h1; echo $$ >${cgroups}/${lab}/h1/cgroup.procs; ${container}`;
}

// As systemd mounts it.
beforeAll(() => shell(`mount -o remount,nsdelegate ${cgroups}`));

test("a container loads br_netfilter, and its bridges stay unfiltered", async () => {
  await startJob("prepared");
  expect(existsSync("/proc/sys/net/bridge")).toBe(false);
  await inside("prepared", prepare);
  expect(await inside("prepared", "cat /proc/sys/net/bridge/bridge-nf-call-iptables")).toBe("0");
});

test("later sessions run one lab after another, with the memory controller", async () => {
  const limit = 64 * 2 ** 20;
  for (const lab of ["first", "second"]) {
    expect(await inside("prepared", labScript(lab, { memory: { limit } }))).toBe(String(limit));
    await inside("prepared", prepare);
  }
});

test("without the script a second lab fails, and the script then says what to do", async () => {
  await startJob("plain");
  // runc enables the controllers even if this container then fails to start.
  await inside("plain", `${writeBundle("early", "/libpod_parent/box", "true")} || true`);
  await expect(inside("plain", labScript("late"))).rejects.toThrow("I/O error");
  await expect(inside("plain", prepare)).rejects.toThrow("Restart this container");
});

test("the cgroups of a real machine stay as they are", async () => {
  const state = () => shell(`cat /proc/1/cgroup ${cgroups}/cgroup.subtree_control; ls ${cgroups}`);
  const before = await state();
  await shell(prepare);
  expect(await state()).toBe(before);
  expect(readFileSync("/proc/self/cgroup", "utf8")).toBe("0::/\n");
});
