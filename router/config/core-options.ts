/** Derives the options of the router's state machines from the configuration, and from values found at each launch. */
import { randomBytes } from "node:crypto";
import { suitePreference } from "../../datapath/suite.ts";
import { readHardwareAes } from "../../host/system/hardware-aes.ts";
import type { RouterOptions } from "../core/core-types.ts";
import type { RouterConfig } from "./config.ts";

export function coreOptions(
  config: RouterConfig,
  identitySeed: Uint8Array,
  overlayMtu: number,
  membership: RouterOptions["membership"],
): RouterOptions {
  return {
    name: config.name,
    identitySeed,
    bootNonce: new Uint8Array(randomBytes(8)),
    suites: suitePreference({
      sealed: !config.open,
      cipher: config.cipher,
      hardwareAes: readHardwareAes(),
    }),
    overlayMtu,
    relayKbits: config.relayKbits,
    port: config.port,
    targets: config.targets,
    tokenTargets: config.tokenTargets,
    discovery: config.discovery,
    hasProxy: config.proxy !== undefined,
    connectionLimit: config.connectionLimit,
    restartWindowMs: config.restartWindowMs,
    range: config.range,
    rangeExplicit: config.rangeExplicit,
    mode: config.mode,
    ...(config.defaultSubnet && { defaultSubnet: config.defaultSubnet }),
    membership,
    founds: membership.found !== undefined,
  };
}
