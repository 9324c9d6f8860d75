/**
 * Manages the systemd units of the router and the datapath process. The deb and rpm packages contain the units.
 * In any other installation, each launch writes them.
 */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { placeFile } from "../../host/files/place-file.ts";
import { installation } from "../../host/program.ts";
import { run } from "../../host/run.ts";
import { mainPidOf } from "../../host/system/unit-pid.ts";
import { cliError } from "../error.ts";

const unitDirectory = "/etc/systemd/system";
const templateDirectory = `${installation}/deploy/systemd`;
const routerUnit = "weave.service";
const units = [routerUnit, "weave-datapath.service"] as const;
/** The first line of the units that weave writes. A unit without this line is the user's, and is left alone. */
const mark = "# Each launch of weave writes this file. Change the unit with systemctl edit.\n";
/** The timeout of `systemctl`. It exceeds the 90 s after which systemd kills a process that does not stop. */
const timeoutMs = 120_000;

/**
 * Whether this command may change the machine's services. It may not on a lab host, or for a second router beside the
 * machine's own, although both see these services.
 */
export function ownsMachine(): boolean {
  return process.env["WEAVE_LAB"] === undefined && process.env["WEAVE_RUN_DIR"] === undefined;
}

/** Whether systemd runs this host's services. */
export function isSystemd(): boolean {
  return ownsMachine() && existsSync("/run/systemd/system");
}

/** Whether this command comes from the deb or rpm package. Packages contain finished units, and no unit templates. */
export function isPackaged(): boolean {
  return !existsSync(templateDirectory);
}

export async function controlRouterUnit(action: "start" | "stop"): Promise<void> {
  await run("systemctl", [action, routerUnit], { timeoutMs });
}

export async function isRouterUnit(state: "active" | "enabled"): Promise<boolean> {
  if (!isSystemd()) return false;
  return (await run("systemctl", [`is-${state}`, routerUnit], { acceptStatus: [0, 1, 3, 4] })).status === 0;
}

/** Returns the process id of the router's unit, or undefined if it has no process or systemd does not answer. */
export function routerUnitPid(): Promise<number | undefined> {
  return mainPidOf(routerUnit);
}

/** Whether systemd is starting the router, or waits to do so after a crash. */
export async function isRouterActivating(): Promise<boolean> {
  if (!isSystemd()) return false;
  const { stdout } = await run("systemctl", ["is-active", routerUnit], { acceptStatus: [0, 1, 3, 4] });
  return stdout.trim() === "activating";
}

/** Stops both units if they exist, and resets their failed state, which would keep the machine `degraded`. */
export async function stopUnits(): Promise<void> {
  for (const unit of units) await run("systemctl", ["stop", unit], { acceptStatus: [0, 1, 5], timeoutMs });
  await run("systemctl", ["reset-failed", ...units], { acceptStatus: [0, 1] });
}

/** Enables or disables the router's unit. Returns false if the unit was already in that state. */
export async function startAtBoot(isWanted: boolean): Promise<boolean> {
  if ((await isRouterUnit("enabled")) === isWanted) return false;
  await run("systemctl", [isWanted ? "enable" : "disable", routerUnit], { timeoutMs });
  // Flush the change to disk, because a power cut may follow at once.
  await run("sync", ["-f", unitDirectory], { timeoutMs });
  return true;
}

/** Writes the units so that they run this installation of weave. @throws SETUP_NOT_POSSIBLE */
export async function installUnits(): Promise<void> {
  // Remove units that a launch from a git clone has written, because they would override those of the package.
  if (isPackaged()) {
    await removeUnits();
    return;
  }
  if (/^(\/var)?\/tmp\/|[\s"'\\$%]/.test(installation))
    throw cliError(
      "SETUP_NOT_POSSIBLE",
      `a service cannot run from ${installation}, which is a temporary directory or has special characters in its path. Move weave to a directory such as /opt/weave`,
    );
  const outdated = [...unitTexts(installation)].filter(([unit, text]) => {
    const present = textOf(unit);
    return present === undefined || (present !== text && present.startsWith(mark));
  });
  try {
    for (const [unit, text] of outdated) placeFile(`${unitDirectory}/${unit}`, 0o644, text);
  } catch (cause) {
    const remedy = "Make it writable, or run weave launch --foreground from a unit of your own";
    throw cliError("SETUP_NOT_POSSIBLE", `cannot write to ${unitDirectory}: ${(cause as Error).message}. ${remedy}`);
  }
  if (outdated.length > 0) await run("systemctl", ["daemon-reload"], { timeoutMs });
}

/** Removes the units that `installUnits` wrote, and returns their paths. */
export async function removeUnits(): Promise<readonly string[]> {
  const files = units.filter((unit) => textOf(unit)?.startsWith(mark)).map((unit) => `${unitDirectory}/${unit}`);
  for (const file of files) rmSync(file);
  if (files.length > 0) await run("systemctl", ["daemon-reload"], { timeoutMs });
  return files;
}

function textOf(unit: string): string | undefined {
  const file = `${unitDirectory}/${unit}`;
  return existsSync(file) ? readFileSync(file, "utf8") : undefined;
}

/** Returns the text of each unit by its name: the template, with `root` filled in as the installation's folder. */
export function unitTexts(root: string): ReadonlyMap<string, string> {
  const filled = (text: string) => mark + text.replaceAll("@root@", root);
  return new Map(units.map((unit) => [unit, filled(readFileSync(`${templateDirectory}/${unit}`, "utf8"))]));
}
