/**
 * Reserves address space in each network before a container needs it, because the hosts that have free space may be off
 * by then.
 */
import { formatCidr } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { areSameItems } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "./host-networks.ts";

const checkEveryMs: Millis = 5_000;
const answerMs: Millis = 10_000;
/** The pause after a failed reservation. It is long because each attempt may ask all other hosts. */
const retryMs: Millis = 30_000;

export function addressReserveFeature(context: FeatureContext, networks: Pick<Networks, "separate">): Feature {
  /** The subnets of the last attempt, and when to repeat it. */
  let last: { readonly subnets: readonly string[]; readonly retryAt: Millis } = { subnets: [], retryAt: 0 };
  const reconcile = coalesced(async () => {
    if (context.ipam().range === undefined) return;
    const avoid = networks.separate().map(({ subnet }) => subnet);
    const wanted = context.confinement()?.map(({ subnet }) => subnet) ?? [context.settings().defaultSubnet, ...avoid];
    const subnets = wanted.map(formatCidr);
    if (areSameItems(subnets, last.subnets) && context.clock.now() < last.retryAt) return;
    let retryAt = Number.POSITIVE_INFINITY;
    for (const subnet of wanted)
      await context.request({ kind: "reserve", subnet, avoid }, answerMs).catch(() => {
        ignoreError("address-reserve-is-retried");
        retryAt = context.clock.now() + retryMs;
      });
    last = { subnets, retryAt };
  });
  // Do not await the reservation, so that no other periodic task has to wait for a remote host.
  const start = () => void reconcile();
  return {
    name: "address reserve",
    tasks: [{ everyMs: checkEveryMs, run: async () => start() }],
    ownersChanged: start,
  };
}
