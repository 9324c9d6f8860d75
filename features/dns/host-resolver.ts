/** Lets the host's own programs find the mesh's names, where systemd-resolved runs (decision 0081). */
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { resolvedInstance, resolvedSearches, routeDomain, unrouteDomain } from "../../host/resolved.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Feature, FeatureContext } from "../feature.ts";

const checkEveryMs: Millis = 2_000;
const pauseMaxMs: Millis = 3_600_000;

/**
 * `domainsOf`: the mesh's domain, and the zones that the server forwards to clusters. Undefined while the host has no DNS server, or no
 * address from which to reach containers.
 */
export function hostResolverFeature(
  context: Pick<FeatureContext, "clock" | "event">,
  domainsOf: () => { readonly domain: string; readonly zones: readonly string[] } | undefined,
): Feature {
  /** The instance of systemd-resolved at the last check. */
  let instance: string | undefined;
  let routed = "";
  let isConfigured = false;
  /** Consecutive attempts. Each one starts programs, so the pauses between them grow. */
  let attempts = 0;
  let nextAttemptAt: Millis = 0;

  const reconcile = coalesced(async () => {
    const { domain, zones = [] } = domainsOf() ?? {};
    if (domain === undefined) return withdraw();
    if (zones.join() !== routed) [routed, instance] = [zones.join(), undefined];
    const running = resolvedInstance();
    if (running !== instance) [instance, isConfigured, attempts, nextAttemptAt] = [running, false, 0, 0];
    if (running === undefined || context.clock.now() < nextAttemptAt) return;
    // Network managers reset the settings of interfaces that they do not know.
    if (isConfigured && resolvedSearches(domain) !== false) {
      attempts = 0;
      return;
    }
    nextAttemptAt = context.clock.now() + Math.min(pauseMaxMs, checkEveryMs * 2 ** attempts++);
    try {
      await routeDomain(overlayBridge, domain, linkLocalAddress, zones);
      isConfigured = true;
    } catch (error) {
      context.event(event("warn", "resolved-not-configured", { reason: (error as Error).message }));
    }
  });

  /** Otherwise each short name that the host looks up would wait for a server that is gone. */
  async function withdraw(): Promise<void> {
    if (!isConfigured) return;
    isConfigured = false;
    await unrouteDomain(overlayBridge).catch(() => ignoreError("resolved-may-have-ended"));
  }

  return {
    name: "host's resolver",
    tasks: [{ everyMs: checkEveryMs, run: reconcile }],
    begin: () => void reconcile().catch(() => ignoreError("resolved-setup-is-retried")),
    // During a restart the queries wait.
    close: (isFinal) => void (isFinal && withdraw()),
  };
}
