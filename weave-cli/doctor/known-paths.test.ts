/** A connection by datagrams says nothing about TCP, whichever end began it. */
import { expect, test } from "vitest";
import type { StatusView } from "../../api/status.ts";
import { datagramLink } from "../../base/link-address.ts";
import { isBehindNat } from "./host-probes.ts";
import { knownPaths, seenAt } from "./known-paths.ts";

/** The status of `home`, whose only connection is with `office`. `link` makes a link's text from an address. */
function statusWith(outbound: boolean, link: (address: string) => string): StatusView {
  const there = { id: "office", remote: link("198.51.100.22"), outbound };
  const back = { id: "home", remote: link("198.51.100.11"), outbound: !outbound };
  return {
    router: { id: "home", roundTripMs: 0 },
    connections: [{ ...there, state: "established", translated: true }],
    peers: [
      { id: "home", name: "home", self: true, underlay: null, connections: [there] },
      { id: "office", name: "office", self: false, underlay: "198.51.100.22:6783", connections: [back] },
    ],
    datapath: { peers: [] },
  } as unknown as StatusView;
}

test.each([true, false])("doctor expects no open port at either end (outbound: %s)", async (outbound) => {
  const status = statusWith(outbound, datagramLink);
  expect(knownPaths(status, [])).toMatchObject([{ isConnected: true, port: undefined }]);
  expect(await isBehindNat(status)).toBe(true);
  expect(seenAt(status)).toEqual(["198.51.100.11"]);
});

test("the port that accepted a connection by TCP must stay open", async () => {
  expect(knownPaths(statusWith(true, String), [])).toMatchObject([{ port: 6783 }]);
  expect(await isBehindNat(statusWith(false, String))).toBe(false);
});
