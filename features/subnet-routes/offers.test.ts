/** Which offers of Services count, whatever nodes announce. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { announcements as kind } from "./announcement.ts";
import { Announcements } from "./announcements.ts";
import { destinationsOverlap } from "./destinations.ts";
import { type EvaluatedOffer, evaluateOffers, isAccepted, isUsual } from "./offers.ts";
import { routeAccessOf } from "./route-access.ts";

const cidr = (text: string) => parseCidr(text) as Cidr;
const range = cidr("10.32.0.0/13");
const keyOf = (host: number) => String(host).repeat(64) as PeerKey;
/** By the number of a host. Host 0 is the admin. */
const clusters = [undefined, "c", "b", "a", "a"];

/** The values of one mesh, and the admin's view of them. */
function mesh() {
  const values = new Map<string, Uint8Array | undefined>();
  const watchers: ((names: ReadonlySet<string>) => void)[] = [];
  const view = { get: (name: string) => values.get(name), all: () => values };
  const share = async (name: string, value: Uint8Array | undefined) => {
    values.set(name, value);
    for (const changed of watchers) changed(new Set([name]));
  };
  const clusterOf = (host: PeerKey) => clusters[Number(host[0])];
  const admin = new Announcements({
    watchValues: (changed) => void watchers.push(changed),
    self: keyOf(0),
    values: view,
    share,
    clusterOf,
  });
  const offer = (host: number, networks: readonly string[], domain = "cluster.local") => {
    const routes = networks.map((text) => ({
      network: cidr(text),
      twoWay: true,
      term: 9,
      services: { domain, resolver: 1 },
    }));
    return share(kind.nameOf({ host: keyOf(host) }), kind.write({ address: range.address + host, routes }));
  };
  const accepted = () => admin.offers(range).filter(isAccepted);
  return {
    view,
    admin,
    offer,
    accepted,
    texts: () => accepted().map((one) => `${one.cluster} ${formatCidr(one.network)}`),
  };
}

const anyRange = fc.constantFrom(
  "10.96.0.0/12",
  "10.96.0.0/16",
  "10.100.0.0/16",
  "10.43.0.0/16",
  "10.0.0.0/11",
  "8.0.0.0/8",
  "192.168.1.0/24",
  "0.0.0.0/0",
);
const anyDomain = fc.constantFrom("cluster.local", "shop.local");
const anySteps = fc.array(fc.tuple(fc.nat(4), fc.uniqueArray(anyRange, { maxLength: 3 }), anyDomain), {
  maxLength: 12,
});
const ownsDomain = ({ domainRefusal }: EvaluatedOffer) => domainRefusal === undefined;

test("accepted offers are usual, of nodes, apart from each other, and never displaced by another cluster", async () => {
  const property = fc.property(anySteps, async (steps) => {
    const { admin, offer, accepted } = mesh();
    for (const [host, networks, domain] of steps) {
      const ofOthers = () => accepted().filter(({ cluster }) => cluster !== clusters[host]);
      const before = ofOthers();
      await offer(host, networks, domain);
      expect(ofOthers()).toEqual(expect.arrayContaining(before.filter(ownsDomain)));
      expect(ofOthers().map(({ network }) => network)).toEqual(
        expect.arrayContaining(before.map(({ network }) => network)),
      );
      const now = accepted();
      expect(now.filter(({ network }) => !isUsual(network))).toEqual([]);
      for (const a of now)
        for (const b of now.filter(({ cluster }) => cluster !== a.cluster)) {
          expect(destinationsOverlap(a.network, b.network)).toBe(false);
          expect(a.domain === b.domain && ownsDomain(a) && ownsDomain(b)).toBe(false);
        }
      await admin.grantOffersInUse(range);
      expect(new Set(accepted())).toEqual(new Set(now));
    }
    expect(admin.all(range).filter(({ host, twoWay }) => host === keyOf(0) || twoWay)).toEqual([]);
  });
  await fc.assert(property, { numRuns: 500 });
});

test("without an admin all hosts accept the cluster whose name comes first", () => {
  const offers = ["b", "a"].map((cluster) => ({ cluster, network: cidr("10.96.0.0/12"), domain: "cluster.local" }));
  for (const order of [offers, offers.toReversed()])
    expect(evaluateOffers(order, new Map(), []).filter(isAccepted)).toMatchObject([{ cluster: "a" }]);
});

test("an approval holds for all nodes of a cluster, and chooses between two clusters", async () => {
  const { admin, offer, texts } = mesh();
  const approve = (cluster: string, isApproved = true) =>
    admin.approveOffer(admin.offers(range).find((one) => one.cluster === cluster) as EvaluatedOffer, range, isApproved);
  await offer(3, ["172.20.0.0/16"]);
  await approve("a");
  await offer(4, ["172.20.0.0/16"]);
  await offer(3, []);
  await offer(1, ["172.20.0.0/17"]);
  expect(texts()).toEqual(["a 172.20.0.0/16"]);
  await approve("c");
  expect(texts()).toEqual(["c 172.20.0.0/17"]);
  await approve("c", false);
  expect(texts()).toEqual(["a 172.20.0.0/16"]);
});

test("an approved route wins, and a domain outside .local makes the offer invalid", async () => {
  const { admin, offer, texts } = mesh();
  await offer(1, ["10.96.0.0/12"]);
  await admin.grantOffersInUse(range);
  await admin.add(cidr("10.100.5.0/24"), false);
  expect(admin.offers(range)[0]?.refusal).toContain("overlaps the route to 10.100.5.0/24");
  for (const domain of ["com", "local", "shop.svc.cluster.local"]) {
    await offer(2, ["10.43.0.0/16"], domain);
    expect(texts()).toEqual([]);
  }
});

test("offered ranges are closed to confined hosts before an admin has seen them", async () => {
  const { view, offer } = mesh();
  await offer(1, ["10.43.0.0/16"]);
  const start = cidr("10.43.0.0/16").address;
  expect(routeAccessOf(view, keyOf(0), range, [], () => [])).toEqual({
    behindRoutes: [{ start, end: start + 65_536 }],
    permitted: [],
    clients: [],
    publicSources: { gateways: [], exits: [], ports: [] },
  });
});

test("a range of any size needs an approval, unless it is within a usual one or has exactly that approval", () => {
  const granted = new Map([["a", { order: 1, ranges: [cidr("172.20.0.0/16")] }]]);
  const endOf = ({ address, prefixLength }: Cidr) => address + 2 ** (32 - prefixLength);
  const usual = ["10.96.0.0/12", "10.43.0.0/16"].map(cidr);
  const edges = [...usual, cidr("172.20.0.0/16")].flatMap((one) => [one.address, endOf(one)]);
  for (const around of edges.flatMap((edge) => [edge - 1, edge]))
    for (let prefixLength = 0; prefixLength <= 32; prefixLength++)
      for (const cluster of ["a", "ab"]) {
        const network = { address: around - (around % 2 ** (32 - prefixLength)), prefixLength };
        const offer = `${cluster} ${formatCidr(network)}`;
        const isWithin = usual.some((one) => one.address <= network.address && endOf(network) <= endOf(one));
        const [evaluated] = evaluateOffers([{ cluster, network, domain: "cluster.local" }], granted, []);
        expect(evaluated?.needsApproval, offer).toBe(!isWithin && offer !== "a 172.20.0.0/16");
      }
});
