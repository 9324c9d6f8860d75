/**
 * Reports the networks to which this host has limited itself (mesh/members/network-limit.ts). The host's root user sees
 * the limit in `weave status`, and admins get it as a shared value. The value is only informational, because the host
 * itself enforces its limit.
 */
import * as v from "valibot";
import type { NetworksView } from "../../api/members.ts";
import { ownNetworksText } from "../../api/network-limit.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { networksView } from "../../mesh/members/terms.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { SharedValue, validItems } from "../shared-value.ts";
import { isNetworkName } from "./network.ts";

/** The most networks in a reported limit. A host's signed terms of membership cannot list as many. */
const networksMax = 64;

const Network = v.object({
  name: v.pipe(v.string(), v.check(isNetworkName)),
  subnet: v.nullable(v.pipe(v.string(), v.regex(/^[\d./]{9,18}$/))),
});

export const networkLimits = new SharedValue({
  name: "KEY/network-limit",
  schema: validItems(Network, networksMax),
  isWithin: () => true,
});

/** Returns the networks to which a host has limited itself, or null if it has reported no limit. */
export function reportedLimit({ values }: Pick<FeatureContext, "values">, host: PeerKey): NetworksView {
  return networkLimits.read(values.get(networkLimits.nameOf({ host }))) ?? null;
}

export function limitReportFeature(context: FeatureContext): Feature {
  const shared = networkLimits.on(context);
  const key = { host: context.self };
  const controller = context.controllers.add({
    name: "the report of this host's network limit",
    warningKind: "networks",
    enforces: [],
    // The value is an input too, because other hosts return an outdated report after this host was restored from a backup.
    inputs: { members: context.revisions.members, reported: shared.at(key) },
    async apply() {
      const limit = networksView(context.members().limit) ?? undefined;
      if (!shared.has(key, limit)) await shared.set(key, limit);
    },
  });
  return {
    name: "Networks",
    begin: () => controller.start(),
    statusLine() {
      const { hosts, limit } = context.members();
      const own = hosts.find(({ peer, state }) => peer === context.self && state !== "removed");
      return own && ownNetworksText({ networks: networksView(own.terms.networks), limit: networksView(limit) });
    },
  };
}
