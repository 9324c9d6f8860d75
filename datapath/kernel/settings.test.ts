/** Which peers the launch's options allow plain packets with, and for how long and under which word routes stay agreed. */

import { expect, test } from "vitest";
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import { kernelSettingsOf } from "./settings.ts";

const range = parseCidr("10.32.0.0/12") as Cidr;

function settingsFor(trusted: readonly string[], open: boolean) {
  const networks = trusted.map((text) => parseCidr(text) as Cidr);
  const fastPath =
    networks.length === 0
      ? ({ kind: "auto" } as const)
      : ({ kind: "trusted", networks: networks.map(formatCidr) } as const);
  const config = { range, open, restartWindowMs: 90_000, fastPath, port: 6_783 };
  return kernelSettingsOf(config, 1_376, "02:00:00:00:00:01");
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

const base = { range, restartWindowMs: 0, port: 6783, open: true, fastPath: { kind: "auto" } } as const;
const sealed = { ...base, open: false } as const;
const networks = [parseCidr("10.0.0.0/8") as NonNullable<ReturnType<typeof parseCidr>>];
const modeOf = (config: Parameters<typeof kernelSettingsOf>[0]) => {
  const { mode, policy } = kernelSettingsOf(config, 1_376, "");
  return [mode, policy.kind];
};

test("plaintext leaves an encrypted mesh's host only for networks that its user named", () => {
  expect(modeOf(base)).toEqual(["plain", "all"]);
  expect(modeOf(sealed)).toEqual(["guarded", "never"]);
  expect(modeOf({ ...base, fastPath: { kind: "trusted", networks: networks.map(formatCidr) } })).toEqual([
    "plain",
    "trusted",
  ]);
  expect(modeOf({ ...sealed, fastPath: { kind: "trusted", networks: networks.map(formatCidr) } })).toEqual([
    "trusted",
    "trusted",
  ]);
  expect(modeOf({ ...sealed, fastPath: { kind: "off" } })).toEqual(["off", "never"]);
  expect(kernelSettingsOf(base, 1_376, "").port).toBe(6_784);
  expect(kernelSettingsOf({ ...base, port: 65_535 }, 1_376, "").port).toBe(65_534);
});
