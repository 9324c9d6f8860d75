/**
 * Reports the limit that this host sets to its own networks (mesh/members/network-limit.ts): to its root in `weave status`, and to admins
 * by a shared value. The value only informs. The host enforces its limit by itself.
 */
import * as v from "valibot";
import type { NetworksView } from "../../api/members.ts";
import { ownNetworksText } from "../../api/network-limit.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { coalesced } from "../../host/serialize.ts";
import { networksView } from "../../mesh/members/terms.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { isNetworkName } from "./network.ts";

/** More than a host's terms have room for. */
const networksMax = 64;
const retryEveryMs = 5_000;

const Network = v.object({
  name: v.pipe(v.string(), v.check(isNetworkName)),
  subnet: v.nullable(v.pipe(v.string(), v.regex(/^[\d./]{9,18}$/))),
});

export const networkLimits = new SharedValue({
  name: "KEY/network-limit",
  schema: validItems(Network, networksMax),
  isWithin: () => true,
});

/** The limit that a host has reported. Null: none. */
export function reportedLimit({ values }: Pick<FeatureContext, "values">, host: PeerKey): NetworksView {
  return networkLimits.read(values.get(networkLimits.nameOf({ host }))) ?? null;
}

export function limitReportFeature(context: FeatureContext): Feature {
  const shared = networkLimits.on(context);
  const key = { host: context.self };
  let hasFailed = false;
  const share = coalesced(async () => {
    const limit = networksView(context.members().limit) ?? undefined;
    hasFailed = false;
    if (shared.has(key, limit)) return;
    await shared.set(key, limit).catch(() => {
      hasFailed = true;
      ignoreError("network-limit-is-shared-again");
    });
  });
  return {
    name: "Networks",
    tasks: [{ everyMs: retryEveryMs, run: async () => (hasFailed ? share() : undefined) }],
    begin: () => void share(),
    membersChanged() {
      // A host without a limit, which is the usual case, must not read the list of all members at each change.
      if (context.confinement() !== undefined || !shared.has(key, undefined)) void share();
    },
    statusLine() {
      const { hosts, limit } = context.members();
      const own = hosts.find(({ peer, state }) => peer === context.self && state !== "ejected");
      return own && ownNetworksText({ networks: networksView(own.terms.networks), limit: networksView(limit) });
    },
  };
}
