/** The row of a host whose router does not answer. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { hostsView } from "./hosts-view.ts";

const key = "vps" as PeerKey;
const candidates = [{ kind: "sleeve", state: "in-use" }];
const status = {
  mesh: { key: "home", peers: new Map() },
  members: { hosts: [{ peer: key, id: "02:vps", name: "vps", state: "member" }] },
  ipam: { owners: [], disputed: [] },
  datapath: { asOf: 0, peers: [{ key, path: { kind: "direct" }, rttMicros: 300, candidates, drops: {} }] },
} as unknown as RouterStatus;

const host = { key, id: "02:vps", name: "vps", downSince: 1, ephemeral: false, confined: false };
const overview = { hosts: () => [host], containers: () => [] };

test("its path is direct only if it answers probes now", () => {
  const rows = (unproven: readonly PeerKey[]) => hostsView(status, () => undefined, overview, { silent: [], unproven });
  expect(rows([])).toMatchObject([{ path: "direct", rttMicros: 300 }]);
  expect(rows([key])).toMatchObject([{ path: "down", rttMicros: null }]);
});
