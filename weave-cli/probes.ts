/** Sends the test packets of `weave doctor` and `weave trace` so that routers do not take them for connections of containers. */
import { WeaveClient } from "../api/client.ts";
import { ignoreError } from "../base/ignored-errors.ts";
import type { Millis } from "../base/time.ts";
import { type Probe, sendProbes } from "../host/probe/probe.ts";

/** A router that hangs must not keep `weave doctor` from finding out why. */
const announceMs: Millis = 3_000;

/** Call it just before the probes are sent. Never fails. */
export async function announceProbes(all: readonly Probe[]): Promise<void> {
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

/** As `sendProbes`, for probes that may pass a bridge of weave. */
export const sendAnnouncedProbes: typeof sendProbes = async (probes, patienceMs) => {
  await announceProbes(probes);
  return sendProbes(probes, patienceMs);
};
