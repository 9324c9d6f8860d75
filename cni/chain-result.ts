/**
 * Reads the MAC that later plugins of the CNI chain, such as `tuning`, set after weave has answered. libcni stores the
 * result of the whole chain in a file before the runtime starts any process in the container. So the file shows only
 * changes by plugins, never changes by the container.
 */
import { readFile, stat } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fallBackTo } from "../base/ignored-errors.ts";
import { fieldsIn, isFields } from "../base/json/values.ts";
import { unicastMac } from "../host/spoofing/allowed-address.ts";
import type { Invocation } from "./invocation.ts";

/** Where libcni caches results (its `CacheDir`). Some runtimes have no cache. A router in a container must mount it. */
const directory = "/var/lib/cni/results";
const firstLookMs = 50;
const lastLookMs = 15_000;
/** Tolerance for comparing file times, which have the resolution of the kernel's tick. */
const tickMs = 20;

/**
 * Waits until the runtime has stored the result of the whole plugin chain, and returns the interface's MAC from it.
 * Returns undefined if the runtime stored no result in time, or if the router cannot see the file.
 */
export async function macLeftByChain({
  network,
  containerId,
  interface: name,
}: Invocation): Promise<string | undefined> {
  const began = Date.now() - tickMs;
  const file = `${directory}/${network}-${containerId}-${name}`;
  for (let wait = firstLookMs; wait < lastLookMs; wait *= 2) {
    await sleep(wait, undefined, { ref: false });
    // A file that is older than this call holds the result of an earlier ADD.
    if (((await stat(file).catch(fallBackTo(undefined, "cni-result-is-unreadable")))?.mtimeMs ?? 0) < began) continue;
    const mac = macIn(await readFile(file, "utf8"), name);
    if (mac !== undefined) return mac;
  }
  return undefined;
}

/** Returns the MAC of interface `name` in a cached result. Undefined if it has none, or is only partly written. */
function macIn(text: string, name: string): string | undefined {
  const { result } = fieldsIn(text);
  const interfaces =
    isFields(result) && Array.isArray(result["interfaces"]) ? result["interfaces"].filter(isFields) : [];
  const inside = interfaces.find((entry) => entry["name"] === name && Boolean(entry["sandbox"]));
  const mac = String(inside?.["mac"]).toLowerCase();
  return unicastMac.test(mac) ? mac : undefined;
}
