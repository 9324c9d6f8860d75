/** The row of a host whose router does not answer, or lies. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import { AddressOwners } from "../../ipam-crdt/address-owners.ts";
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

test.each([
  ["its own", 0x0a20_0001, "10.32.0.1"],
  ["another host's", 0x0a20_0101, null],
  ["a public", 0x0808_0808, null],
])("the row of a host that reports %s address", (_, address, shown) => {
  const genesis = { range: { start: 0x0a20_0000, end: 0x0a28_0000 }, ipv6Prefix: new Uint8Array(12) };
  const addressOwners = new AddressOwners(genesis, [
    { start: 0x0a20_0000, end: 0x0a20_0100, owners: [key] },
    { start: 0x0a20_0100, end: 0x0a28_0000, owners: ["home" as PeerKey] },
  ]);
  const said = { address, paths: [] } as unknown as HostDescription;
  const connected = { ...overview, hosts: () => [{ ...host, downSince: null }] };
  const withRing = { ...status, ipam: { ...status.ipam, addressOwners } };
  expect(hostsView(withRing, () => said, connected, { silent: [], unproven: [] })).toMatchObject([{ address: shown }]);
});
