/** A host with too many replicas loses its own, and costs the other hosts' services nothing. */
import { expect, test } from "vitest";
import { formatIpv4 } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { NameIndex, type NameRecord } from "../dns/name-index.ts";
import type { ServiceName } from "./addresses.ts";
import { replicaAddressesMax, withinReplicaLimit } from "./replica-limit.ts";
import { declaredIn } from "./service-table.ts";

function record(host: string, name: string, isService: boolean, addresses: readonly string[]): NameRecord {
  return {
    host: host as PeerKey,
    owner: "",
    network: 0,
    level: "container",
    isAway: false,
    name,
    isService,
    addresses,
  };
}

/** Adds `count` records of the host `greedy` beside the service `web` of the host `home`. */
function outcome(count: number, recordAt: (at: number) => NameRecord, allocated: readonly ServiceName[] = []) {
  const all = new NameIndex({ isOwn: () => true, networkName: () => "weave" });
  all.add(record("home", "web", true, ["10.32.0.1"]));
  for (let at = 0; at < count; at++) all.add(recordAt(at));
  const { index, ignoredHosts } = withinReplicaLimit(all, allocated);
  return {
    ignored: [...ignoredHosts.keys()],
    services: declaredIn(index).length,
    ofWeb: index.winnersOf("web", 0).length,
  };
}

const onlyHome = { ignored: ["greedy"], services: 1, ofWeb: 1 };
const twoAddresses = (at: number) => [0, 1].map((last) => formatIpv4(0x0a28_0000 + 2 * at + last));

test("a host may declare services up to the limit, even with stopped containers", () => {
  const stopped = (at: number) => record("greedy", `s${at}`, true, []);
  expect(outcome(replicaAddressesMax, stopped)).toEqual({ ignored: [], services: replicaAddressesMax + 1, ofWeb: 1 });
  expect(outcome(replicaAddressesMax + 1, stopped)).toEqual(onlyHome);
});

test("replicas without the label count too, in another host's service and in a retired one", () => {
  const half = replicaAddressesMax / 2;
  const of = (name: string) => (at: number) => record("greedy", name, false, twoAddresses(at));
  expect(outcome(half, of("web"))).toEqual({ ignored: [], services: 1, ofWeb: half + 1 });
  expect(outcome(half + 1, of("web"))).toEqual(onlyHome);
  expect(outcome(half + 1, of("old"), [{ network: 0, name: "old" }])).toEqual(onlyHome);
  expect(outcome(half + 1, of("ordinary")).ignored).toEqual([]);
});

test("another member's labels do not take a host out of the services that it has labelled itself", () => {
  const all = new NameIndex({ isOwn: () => true, networkName: () => "weave" });
  all.add(record("home", "web", true, ["10.32.0.1"]));
  all.add(record("home", "web", false, ["10.32.0.2"]));
  for (let at = 0; at < replicaAddressesMax / 2; at++) all.add(record("home", "job", false, twoAddresses(at)));
  all.add(record("hostile", "job", true, []));
  const { index, ignoredHosts } = withinReplicaLimit(all, []);
  expect([index.winnersOf("web", 0).length, index.winnersOf("job", 0).length]).toEqual([2, 1]);
  expect(declaredIn(index).map(({ name }) => name)).toEqual(["web", "job"]);
  expect([...ignoredHosts]).toEqual([["home", "unlabelled"]]);
});
