/**
 * The last step of `weave launch` and `weave set` on a host with systemd-resolved: waits until the host resolves the
 * names of containers, so that the user's next command can be `curl web`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { defaultOf } from "../../api/launch-options.ts";
import type { StatusView } from "../../api/status.ts";
import { resolvedInstance, resolvedSearches } from "../../host/system/resolved.ts";
import { note } from "../output.ts";
import { storedValue } from "../service/stored-settings.ts";

const waitMs = 20_000;
const pollMs = 100;

/**
 * Waits until systemd-resolved has the mesh's domain. The router configures it once the host has its mesh address.
 * Returns at once if DNS is off, the mesh is not bridged, systemd-resolved is absent, or the host is confined.
 */
export async function awaitHostNames({ ipam, router }: StatusView): Promise<void> {
  if (storedValue("dns") === "false" || ipam.mode !== "bridged" || resolvedInstance() === undefined) return;
  const { members } = await new WeaveClient().call("GET /v1/members");
  if (members.some(({ id, networks }) => id === router.id && networks !== null)) return;
  const domain = storedValue("dns-domain") ?? defaultOf("dns-domain");
  for (const deadline = performance.now() + waitMs; performance.now() < deadline; await sleep(pollMs))
    if (resolvedSearches(domain) !== false) return;
  note("weave: warning: programs on this host cannot resolve container names yet. Run weave doctor");
}
