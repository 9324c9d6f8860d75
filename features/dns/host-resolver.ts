/**
 * Lets the host's own programs find the mesh's names, where systemd-resolved runs
 * (features/host-access/README.md#the-hosts-address).
 */

import { isDeepStrictEqual } from "node:util";
import { ignoreError } from "../../base/ignored-errors.ts";
import { derived, Revision, watchInputs } from "../../base/input.ts";
import { areSameItems } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { idleMs } from "../../host/system/periodic.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { SystemdResolved } from "./platform.ts";

/** How often systemd-resolved is checked. Nothing announces that it has started, or that its settings were reset. */
const checkEveryMs: Millis = idleMs;
const pauseMaxMs: Millis = 3_600_000;

/**
 * Keeps systemd-resolved configured to send queries for the mesh's domains to weave's DNS server.
 * @param domainsOf returns the mesh's domain, and the zones that the server forwards to clusters. It returns undefined
 *   while the host has no DNS server, or no address from which to reach containers
 */
export function hostResolverFeature(
  context: Pick<FeatureContext, "clock" | "event" | "controllers" | "kernel">,
  resolved: SystemdResolved,
  domainsOf: () => { readonly domain: string; readonly zones: readonly string[] } | undefined,
): Feature {
  /** Identifies the process of systemd-resolved at the last check, so that a restart is noticed. */
  let instance: string | undefined;
  let routedZones: readonly string[] = [];
  let isConfigured = false;
  /** The number of consecutive attempts to configure systemd-resolved. Each runs programs, so retries back off. */
  let attempts = 0;
  let nextAttemptAt: Millis = 0;

  const checks = new Revision();
  // The domains are read afresh each time, so the barrier sees a change that the next check has not noticed yet.
  // They mostly change with the host's addresses and routes.
  const routes = context.kernel.changes((changed) => changed.routes);
  const read = { get: domainsOf, watch: (changed: () => void) => watchInputs({ checks, routes }, changed) };
  const controller = context.controllers.add({
    name: "the systemd-resolved settings",
    warningKind: "names",
    enforces: ["routes"],
    inputs: { checks, wanted: derived({ read }, (values) => values.read, isDeepStrictEqual) },
    apply: ({ wanted }) => reconcile(wanted?.domain, wanted?.zones ?? []),
  });

  /** A failure is only logged: weave works without these settings, and on some hosts they can never be made. */
  async function reconcile(domain: string | undefined, zones: readonly string[]): Promise<void> {
    if (domain === undefined) return withdraw();
    if (!areSameItems(zones, routedZones)) {
      routedZones = zones;
      instance = undefined;
    }
    const running = resolved.instance();
    if (running !== instance) {
      instance = running;
      isConfigured = false;
      attempts = 0;
      nextAttemptAt = 0;
    }
    if (running === undefined || context.clock.now() < nextAttemptAt) return;
    // Verify that the setting is still there: network managers reset the settings of interfaces that they do not know.
    if (isConfigured && resolved.searches(domain) !== false) {
      attempts = 0;
      return;
    }
    nextAttemptAt = context.clock.now() + Math.min(pauseMaxMs, checkEveryMs * 2 ** attempts++);
    try {
      await resolved.route(domain, zones);
      isConfigured = true;
    } catch (error) {
      context.event(event("warn", "resolved-not-configured", { reason: (error as Error).message }));
    }
  }

  /** Removes the setting from systemd-resolved. Otherwise each short name would wait for a server that is gone. */
  async function withdraw(): Promise<void> {
    if (!isConfigured) return;
    isConfigured = false;
    await resolved.unroute().catch(() => ignoreError("resolved-may-have-ended"));
  }

  return {
    name: "host's resolver",
    tasks: [{ everyMs: checkEveryMs, run: async () => checks.advance() }],
    begin: () => void controller.start(),
    // The setting stays when the router only restarts, because queries then wait for the next router.
    close: (isFinal) => void (isFinal && withdraw()),
  };
}
