/** The units that run router and datapath process. The deb and the rpm bring them; any other installation writes them at each launch. */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { placeFile } from "../host/place-file.ts";
import { installation } from "../host/program.ts";
import { run } from "../host/run.ts";
import { cliError } from "./error.ts";

const unitFolder = "/etc/systemd/system";
const templateFolder = `${installation}/deploy/systemd`;
const routerUnit = "weave.service";
const units = [routerUnit, "weave-datapath.service"] as const;
/** A unit without this first line is the user's, and stays. */
const mark = "# Each launch of weave writes this file. Change the unit with systemctl edit.\n";
/** systemd kills a process that does not end within 90 s. */
const timeoutMs = 120_000;

/** False on a host of a lab, and for a second router beside the machine's own. They see the machine's services, but must not change them. */
export function ownsMachine(): boolean {
  return process.env["WEAVE_LAB"] === undefined && process.env["WEAVE_RUN_DIR"] === undefined;
}

/** Whether systemd runs this host's services. */
export function isSystemd(): boolean {
  return ownsMachine() && existsSync("/run/systemd/system");
}

/** Whether this command comes from the deb or the rpm, which have the units in place of their templates. */
export function isPackaged(): boolean {
  return !existsSync(templateFolder);
}

export async function controlRouterUnit(action: "start" | "stop"): Promise<void> {
  await run("systemctl", [action, routerUnit], { timeoutMs });
}

export async function isRouterUnit(state: "active" | "enabled"): Promise<boolean> {
  if (!isSystemd()) return false;
  return (await run("systemctl", [`is-${state}`, routerUnit], { acceptStatus: [0, 1, 3, 4] })).status === 0;
}

/** Whether systemd is starting the router, or waits to do so after a crash. */
export async function isRouterActivating(): Promise<boolean> {
  if (!isSystemd()) return false;
  const { stdout } = await run("systemctl", ["is-active", routerUnit], { acceptStatus: [0, 1, 3, 4] });
  return stdout.trim() === "activating";
}

/** Stops both units, if they exist. A failed one would keep the machine in the state `degraded`. */
export async function stopUnits(): Promise<void> {
  for (const unit of units) await run("systemctl", ["stop", unit], { acceptStatus: [0, 1, 5], timeoutMs });
  await run("systemctl", ["reset-failed", ...units], { acceptStatus: [0, 1] });
}

/** Returns false if nothing had to change. */
export async function startAtBoot(isWanted: boolean): Promise<boolean> {
  if ((await isRouterUnit("enabled")) === isWanted) return false;
  await run("systemctl", [isWanted ? "enable" : "disable", routerUnit], { timeoutMs });
  // A power cut may follow at once.
  await run("sync", ["-f", unitFolder], { timeoutMs });
  return true;
}

/** Makes the units run this installation. @throws SETUP_NOT_POSSIBLE */
export async function installUnits(): Promise<void> {
  // Units of an earlier clone would hide those of the package.
  if (isPackaged()) return void (await removeUnits());
  if (/^(\/var)?\/tmp\/|[\s"'\\$%]/.test(installation))
    throw cliError(
      "SETUP_NOT_POSSIBLE",
      `a service cannot run from ${installation}, which is temporary or has special characters. Move it to a folder such as /opt/weave`,
    );
  const outdated = [...unitTexts(installation)].filter(([unit, text]) => {
    const present = textOf(unit);
    return present === undefined || (present !== text && present.startsWith(mark));
  });
  try {
    for (const [unit, text] of outdated) placeFile(`${unitFolder}/${unit}`, 0o644, text);
  } catch (cause) {
    const remedy = "Make it writable, or run weave launch --foreground from a unit of your own";
    throw cliError("SETUP_NOT_POSSIBLE", `cannot write to ${unitFolder}: ${(cause as Error).message}. ${remedy}`);
  }
  if (outdated.length > 0) await run("systemctl", ["daemon-reload"], { timeoutMs });
}

/** Removes the units that `installUnits` wrote, and returns their paths. */
export async function removeUnits(): Promise<readonly string[]> {
  const files = units.filter((unit) => textOf(unit)?.startsWith(mark)).map((unit) => `${unitFolder}/${unit}`);
  for (const file of files) rmSync(file);
  if (files.length > 0) await run("systemctl", ["daemon-reload"], { timeoutMs });
  return files;
}

function textOf(unit: string): string | undefined {
  const file = `${unitFolder}/${unit}`;
  return existsSync(file) ? readFileSync(file, "utf8") : undefined;
}

/** The units as installed: the templates with the place of the installation filled in. */
export function unitTexts(root: string): ReadonlyMap<string, string> {
  const filled = (text: string) => mark + text.replaceAll("@root@", root);
  return new Map(units.map((unit) => [unit, filled(readFileSync(`${templateFolder}/${unit}`, "utf8"))]));
}
