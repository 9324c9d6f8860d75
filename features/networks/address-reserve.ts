/**
 * Reserves address space in each network before a container needs it, because the hosts that have free space may be off
 * by then.
 */
import { isDeepStrictEqual } from "node:util";
import type { Cidr } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { derived, Revision } from "../../base/input.ts";
import type { Millis } from "../../base/time.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "./host-networks.ts";

const answerMs: Millis = 10_000;
/** The pause after a failed reservation. It is long because each attempt may ask all other hosts. */
const retryMs: Millis = 30_000;

export function addressReserveFeature(
  context: FeatureContext,
  networks: Pick<Networks, "separate" | "revision">,
): Feature {
  const separate = () => networks.separate().map(({ subnet }) => subnet);
  const readSubnets = (): readonly Cidr[] => {
    if (context.ipam().range === undefined) return [];
    const { defaultSubnet } = context.settings();
    const granted = context.confinement()?.map(({ number, subnet }) => (number === 0 ? defaultSubnet : subnet));
    return granted ?? [defaultSubnet, ...separate()];
  };
  const { owners, members } = context.revisions;
  const subnets = derived({ owners, members, networks: networks.revision }, readSubnets, isDeepStrictEqual);
  const retries = new Revision();
  let cancelRetry: (() => void) | undefined;
  const reserve = coalesced(async () => {
    cancelRetry?.();
    const avoid = separate();
    for (const subnet of subnets.get())
      await context.request({ kind: "reserve", subnet, avoid }, answerMs).catch(() => {
        ignoreError("address-reserve-is-retried");
        cancelRetry?.();
        cancelRetry = context.clock.after(retryMs, () => retries.advance());
      });
  });
  const controller = context.controllers.add({
    name: "the address reserve",
    warningKind: "addresses",
    enforces: [],
    inputs: { subnets, retries },
    // The controller only asks. Nothing depends on the reserve, so the barrier must neither wait for other hosts to
    // answer, nor report a failure because they are offline.
    apply: () => void reserve(),
  });
  return { name: "address reserve", begin: () => controller.start() };
}
