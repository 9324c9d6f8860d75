/** Which hosts show the warning that a host which relays nothing is the only link between others. */
import { expect, test } from "vitest";
import { relayWarnings } from "./relay-warnings.ts";
import type { RouterStatus } from "./router-status.ts";

/** The warnings of host `a`. Each link is a pair of names. */
function warningsOf(links: readonly string[], relayKbits: number | undefined): readonly string[] {
  const keys = [...new Set(links.join(""))];
  const linkedTo = (key: string) =>
    links.filter((link) => link.includes(key)).map((link) => ({ peer: link.replace(key, "") }));
  const peers = new Map(keys.map((key) => [key, { key, reachable: true, connections: linkedTo(key) }]));
  const status = {
    mesh: { key: "a", peers },
    datapath: { relayKbits },
  } as unknown as RouterStatus;
  return relayWarnings(status, (key) => ({ id: key, name: `h-${key}` }));
}

test("the warning names the hosts that are separated", () => {
  expect(warningsOf(["ab", "ac", "cd"], 0)).toEqual([expect.stringContaining("only this host connects h-b and h-c,")]);
  expect(warningsOf(["ab", "ac", "ad", "ae", "af", "ag"], 0)[0]).toContain("connects h-b, h-c, h-d, h-e and 2 more,");
});

test("nothing is said where others link them, or this host relays", () => {
  expect(warningsOf(["ab", "ac", "bd", "dc"], 0)).toEqual([]);
  expect(warningsOf(["ab"], 0)).toEqual([]);
  expect(warningsOf(["ab", "ac"], undefined)).toEqual([]);
  expect(warningsOf(["ab", "ac"], 100_000)).toEqual([]);
});
