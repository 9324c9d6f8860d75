/** A policy platform for a host without connections, whose rules go to a function instead of the kernel. */
import type { RuleSet } from "../compiler/rule-set.ts";
import type { PolicyTable } from "../listing.ts";
import type { PolicyPlatform } from "../platform.ts";

const nothing = async () => {};

export function memoryPolicyPlatform(enforce: (table: PolicyTable, rules: RuleSet) => Promise<void>): PolicyPlatform {
  return {
    createEnforcement: (table) => ({
      enforce: (rules) => enforce(table, rules),
      align: nothing,
      invalidate: nothing,
      counts: async () => new Map(),
    }),
    trackEstablished: () => ({ adopt: nothing, endForbidden: nothing, close() {} }),
    filterBridgedFrames: nothing,
    forgetConnections: nothing,
    scanConnections: nothing,
    readHostNetwork: () => ({ addresses: [], egressGateways: [], hasProxy: true }),
    hasDockerProxy: () => true,
  };
}
