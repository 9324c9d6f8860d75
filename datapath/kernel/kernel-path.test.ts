/** For how long, and under which word, hosts of a mesh that routes stay agreed on plain packets. */

import { expect, test } from "vitest";
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import { routedSettingsOf } from "./kernel-path.ts";
import { fastPathOf } from "./vxlan-path.ts";

const range = parseCidr("10.32.0.0/12") as Cidr;

function settingsFor(trusted: readonly string[], open: boolean) {
  const networks = trusted.map((text) => parseCidr(text) as Cidr);
  const fastPath =
    networks.length === 0
      ? ({ kind: "auto" } as const)
      : ({ kind: "trusted", networks: networks.map(formatCidr) } as const);
  const config = { range, open, restartWindowMs: 90_000, fastPath, port: 6_783 };
  return routedSettingsOf(config, fastPathOf(config, 1_376), "02:00:00:00:00:01");
}

test("a launch that trusts other networks goes on with nothing that was agreed before", () => {
  const consent = (...trusted: string[]) => settingsFor(trusted, false).consent;
  expect(consent("10.0.0.0/16")).toBe(consent("10.0.0.0/16"));
  const others = [consent("10.0.0.0/16"), consent("10.0.0.0/24"), consent("10.0.0.0/16", "10.1.0.0/16"), consent()];
  expect(new Set([...others, settingsFor([], true).consent]).size).toBe(5);
});

test("with a password, what was agreed ends with the restart window", () => {
  expect(settingsFor(["10.0.0.0/16"], false).consentMs).toBe(90_000);
  expect(settingsFor([], true).consentMs).toBeUndefined();
});
