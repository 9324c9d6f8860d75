/**
 * Reads the MAC that later plugins of the chain, such as `tuning`, set after we answered. libcni stores the result of
 * the whole chain before the runtime starts any process in the container, so the file shows only changes by plugins,
 * never changes by the container.
 */
import { readFile, stat } from "node:fs/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { fieldsIn, isFields } from "../base/fields.ts";
import { unicastMac } from "../host/allowed-address.ts";
import type { Invocation } from "./invocation.ts";

/** In libcni's `CacheDir`. Some runtimes have none, and a router in a container needs it mounted. */
const directory = "/var/lib/cni/results";
const firstLookMs = 50;
const lastLookMs = 15_000;
/** File times have the resolution of the kernel's tick. */
const tickMs = 20;

/** Waits for the chain's end. Undefined: the runtime stored no result, or the router cannot see it. */
export async function macLeftByChain({
  network,
  containerId,
  interface: name,
}: Invocation): Promise<string | undefined> {
  const began = Date.now() - tickMs;
  const file = `${directory}/${network}-${containerId}-${name}`;
  for (let wait = firstLookMs; wait < lastLookMs; wait *= 2) {
    await sleep(wait, undefined, { ref: false });
    // An older file is from an earlier ADD.
    if (((await stat(file).catch(() => undefined))?.mtimeMs ?? 0) < began) continue;
    const mac = macIn(await readFile(file, "utf8"), name);
    if (mac !== undefined) return mac;
  }
  return undefined;
}

/** Undefined also while the file is being written. */
function macIn(text: string, name: string): string | undefined {
  const { result } = fieldsIn(text);
  const interfaces =
    isFields(result) && Array.isArray(result["interfaces"]) ? result["interfaces"].filter(isFields) : [];
  const inside = interfaces.find((one) => one["name"] === name && Boolean(one["sandbox"]));
  const mac = String(inside?.["mac"]).toLowerCase();
  return unicastMac.test(mac) ? mac : undefined;
}
