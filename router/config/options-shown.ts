/** The router's options as `weave report` shows them. Users attach reports to public issues, so a report has no secret. */
import { formatTarget } from "../../base/dial-target.ts";
import type { RouterConfig } from "./config.ts";

/** A new option does not compile until it is listed here. */
const secrecy: Readonly<Record<keyof RouterConfig, "shown" | "secret">> = {
  password: "secret",
  join: "secret",
  joinSetting: "secret",
  preparedAdmin: "secret",
  targets: "shown",
  tokenTargets: "shown",
  open: "shown",
  cipher: "shown",
  range: "shown",
  rangeExplicit: "shown",
  mode: "shown",
  defaultSubnet: "shown",
  name: "shown",
  isNameGiven: "shown",
  restartWindowMs: "shown",
  port: "shown",
  tlsPort: "shown",
  mtu: "shown",
  fastPath: "shown",
  relayKbits: "shown",
  discovery: "shown",
  connectionLimit: "shown",
  metricsAt: "shown",
  metricsScope: "shown",
  stateDirectory: "shown",
  logLevel: "shown",
  logFile: "shown",
  identity: "shown",
  kubernetes: "shown",
  offeredDomain: "shown",
  expectPolicy: "shown",
  mapsPort: "shown",
  isNode: "shown",
  ipv6: "shown",
  exposeFrom: "shown",
  dns: "shown",
  serviceRange: "shown",
  floodFilter: "shown",
  countFlows: "shown",
  defersStarts: "shown",
  proxy: "shown",
  warnings: "shown",
};

/** Of a secret option the result says only whether it is set. The proxy is shown without its credentials. */
export function optionsShown(config: RouterConfig): Readonly<Record<string, string | number | boolean>> {
  const shown: Record<string, string | number | boolean> = {};
  const proxy = config.proxy && { server: formatTarget(config.proxy.server), bypass: config.proxy.bypass };
  for (const [name, value] of Object.entries({ ...config, proxy })) {
    if (secrecy[name as keyof RouterConfig] !== "shown") shown[name] = value !== undefined;
    else if (typeof value === "number" || typeof value === "boolean" || typeof value === "string") shown[name] = value;
    else if (value !== undefined) shown[name] = JSON.stringify(value);
  }
  return shown;
}
