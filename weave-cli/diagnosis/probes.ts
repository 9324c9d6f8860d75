/**
 * Announces the test packets of `weave doctor` and `weave trace` to the router, so that they are not recorded as
 * connections of containers.
 */
import { WeaveClient } from "../../api/client.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import type { Millis } from "../../base/time.ts";
import { type PacketProbe, sendProbes } from "../../host/probe/probe.ts";

/**
 * The timeout of the announcement. It is short, so that a hung router cannot keep `weave doctor` from diagnosing it.
 */
const announceMs: Millis = 3_000;

/** Tells the router about probes, and ignores a failure to do so. Call it just before the probes are sent. */
export async function announceProbes(all: readonly PacketProbe[]): Promise<void> {
  if (all.length === 0) return;
  const probes = all.map(({ from, to, protocol, port, isDelivered = false }) => ({
    from,
    to,
    protocol,
    port,
    delivered: isDelivered,
  }));
  await new WeaveClient()
    .call("POST /v1/flows/probes", { probes }, announceMs)
    .catch(() => ignoreError("unannounced-probes-are-listed-as-flows"));
}

/** Announces the probes, and then sends them with `sendProbes`. Use it for probes that may pass a bridge of weave. */
export const sendAnnouncedProbes: typeof sendProbes = async (probes, timeoutMs) => {
  await announceProbes(probes);
  return sendProbes(probes, timeoutMs);
};
