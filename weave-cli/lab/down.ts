/**
 * Removes a lab, whatever state it is in. Kills the processes in its namespaces and their descendants, and then deletes
 * the namespaces (with their interfaces, rules and mounts) and the files. This needs only the lab's name and none of
 * its files, so it also cleans up after a crash of the lab command, and may be repeated.
 */
import { readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { namedNamespaces } from "../../host/netns.ts";
import { takeLock } from "./lock.ts";
import type { ProcessRecord } from "./process.ts";
import { checkLabName, isNetnsOf, labDirectory, labNames, labsDirectory, readJson } from "./state.ts";
import { clearNamespaces, removeMountPoints } from "./virtual-host.ts";

/** Removes a lab. Returns false if there was nothing to remove. @throws LAB_INVALID_ARGUMENT, HOST_COMMAND_FAILED */
export async function labDown(name: string): Promise<boolean> {
  if (!(await clearLab(name))) return false;
  await using _lock = await takeLock();
  if ((await labNames()).length === 0) {
    await removeMountPoints();
    await rm(labsDirectory, { recursive: true, force: true });
  }
  return true;
}

/** Removes a lab, but not the mount points that labs share. False if there was none. @throws LAB_INVALID_ARGUMENT */
export async function clearLab(name: string): Promise<boolean> {
  checkLabName(name);
  const namespaces = (await filesIn(namedNamespaces)).filter((netns) => isNetnsOf(name, netns));
  const known = (await labNames()).includes(name);
  if (namespaces.length === 0 && !known) return false;
  await clearNamespaces(namespaces, await holdersOf(name));
  await rm(labDirectory(name), { recursive: true, force: true });
  return true;
}

/** Returns the processes that hold the hosts' namespaces. Reads every `holder.json`, because `lab.json` may be gone. */
async function holdersOf(name: string): Promise<readonly ProcessRecord[]> {
  const holders = await Promise.all(
    (await filesIn(labDirectory(name))).map((entry) =>
      readJson<ProcessRecord>(join(labDirectory(name), entry, "holder.json")),
    ),
  );
  return holders.filter((holder) => holder !== undefined);
}

const filesIn = (directory: string) => readdir(directory).catch(fallBackTo([], "lab-folder-is-unreadable"));
