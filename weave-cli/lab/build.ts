/**
 * Builds a lab up to the point where routers can start: its files, the switch, and hosts that are powered on. The
 * request is stored first, so that `weave lab down` finds the lab after any later failure.
 */
import { randomBytes } from "node:crypto";
import { chmod, mkdir, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { netnsOfName } from "../../host/netns.ts";
import { runInBackground } from "../../host/run.ts";
import { isInUserNamespace } from "../../host/system/user-namespace.ts";
import { atOnce } from "./at-once.ts";
import { clearLab, labDown } from "./down.ts";
import { invalidArgument, labError } from "./error.ts";
import { launcherOf, passwordFile, programsDirectory } from "./host-process.ts";
import { takeLock } from "./lock.ts";
import {
  checkLabName,
  containersMax,
  hostNamed,
  hostsMax,
  hostsOf,
  type Lab,
  type LabHost,
  labDirectory,
  labNames,
  nameFlag,
  switchNetns,
  writeLab,
} from "./state.ts";
import { isDialable, makeSwitch } from "./underlay.ts";
import { makeMountPoints, powerOn } from "./virtual-host.ts";

/** The fields of a lab that its user chooses. */
export type LabRequest = Omit<Lab, "places" | "createdAt">;

/**
 * Builds the lab, and removes it again if that fails.
 * @throws LAB_INVALID_ARGUMENT, LAB_EXISTS, HOST_COMMAND_FAILED
 */
export async function buildLab(request: LabRequest): Promise<Lab> {
  const lab: Lab = { ...request, createdAt: Date.now() };
  check(lab);
  await register(lab);
  try {
    await writeFiles(lab);
    await makeSwitch(lab);
    if (isInUserNamespace) await keepUserNamespace(lab);
    await atOnce(hostsOf(lab), (host) => powerOn(lab, host));
    return lab;
  } catch (error) {
    await labDown(lab.name);
    throw error;
  }
}

/** Reserves the name, and keeps other labs from removing the shared mount points. @throws LAB_EXISTS */
async function register(lab: Lab): Promise<void> {
  await using _lock = await takeLock();
  if ((await labNames()).includes(lab.name)) {
    const remove = `weave lab down${nameFlag(lab.name)}`;
    throw labError(
      "LAB_EXISTS",
      `lab ${lab.name} is already running or was not cleaned up; to remove it, run: ${remove}`,
      {
        lab: lab.name,
      },
    );
  }
  // Remove the namespaces of an earlier lab with this name, which may remain although its files are gone.
  await clearLab(lab.name);
  await writeLab(lab);
  await makeMountPoints();
}

/**
 * Starts an idle process through which later commands find the user namespace (`namespaces.sh`), even if all hosts are
 * powered off. It runs in the switch's network namespace, so `labDown` kills it.
 */
async function keepUserNamespace(lab: Lab): Promise<void> {
  await runInBackground("sleep", ["infinity"], { netns: netnsOfName(switchNetns(lab)), workingDirectory: "/" });
}

async function writeFiles(lab: Lab): Promise<void> {
  for (const host of hostsOf(lab)) {
    const launcher = join(programsDirectory(host), "weave");
    await mkdir(programsDirectory(host), { recursive: true });
    await writeFile(launcher, `#!/bin/sh\nexec '${launcherOf(lab, host)}' "$@"\n`);
    await chmod(launcher, 0o755);
  }
  await writeHostNames(lab);
  if (lab.password !== true) return;
  const password = `${randomBytes(24).toString("base64url")}\n`;
  for (const { name } of hostsOf(lab)) {
    const file = passwordFile(lab.name, name);
    await mkdir(dirname(file), { recursive: true });
    await writeFile(file, password, { mode: 0o600 });
  }
}

/** Writes the lab's /etc/hosts in place. Hosts have it bind-mounted, so they would not see a file that replaced it. */
export async function writeHostNames(lab: Lab): Promise<void> {
  // Each name gets one address. With two, IPv6 would be tried first, and labs do not test cuts of a single IP version.
  const lines = hostsOf(lab).map((host) => `${host.address} ${host.name}\n`);
  const local = "127.0.0.1 localhost\n::1 localhost ip6-localhost ip6-loopback\n";
  await writeFile(join(labDirectory(lab.name), "hosts"), local + lines.join(""));
}

function check(lab: Lab): void {
  checkLabName(lab.name);
  bounded(lab.hosts, 1, hostsMax, "hosts");
  bounded(lab.containers, 0, containersMax, "containers");
  for (const name of Object.keys(lab.nats ?? {})) {
    if (hostNamed(lab, name).nat !== "none" && lab.underlay === "ipv6") {
      throw invalidArgument(name, `${name} cannot be behind NAT in an IPv6-only lab, because NAT requires IPv4`);
    }
  }
  for (const name of Object.keys(lab.layouts ?? {})) {
    hostNamed(lab, name);
    if (lab.nats?.[name] !== undefined) {
      throw invalidArgument(name, `${name} cannot have both --nat and --layout, because the layout determines its NAT`);
    }
    if (lab.underlay === "ipv6") {
      throw invalidArgument(name, `${name} cannot have a layout in an IPv6-only lab, because layouts require IPv4`);
    }
  }
  const apart = hostsNotJoined(lab).map((host) => host.name);
  if (apart.length > 0) {
    const why = "two hosts that are both behind NAT cannot connect to each other";
    throw invalidArgument(
      apart.join(" "),
      `h1 and ${apart.join(", ")} would never connect, because ${why}; leave at least one host without NAT`,
    );
  }
  if (lab.natTimeoutSeconds !== undefined) bounded(lab.natTimeoutSeconds, 1, 86_400, "seconds of NAT timeout");
}

/** Returns the hosts that no chain of control connections can link to the first host. */
function hostsNotJoined(lab: Lab): readonly LabHost[] {
  const hosts = hostsOf(lab);
  const joined = new Set(hosts.slice(0, 1));
  // The loop also visits the hosts that it adds.
  for (const host of joined) for (const peer of hosts) if (isDialable(lab, host, peer)) joined.add(peer);
  return hosts.filter((host) => !joined.has(host));
}

function bounded(value: number, min: number, max: number, what: string): void {
  if (Number.isInteger(value) && value >= min && value <= max) return;
  throw invalidArgument(String(value), `a lab must have ${min} to ${max} ${what}, not ${value}`);
}
