/** Which announced routes and offers of Services the hosts use. */
import { expect, test } from "vitest";
import { type Cidr, formatCidr, parseCidr } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { a, b, MemoryMesh } from "../containers/testing/memory-mesh.ts";
import { Announcements } from "./announcements.ts";
import { evaluateOffers } from "./offers.ts";

const range = parseCidr("10.32.0.0/13") as Cidr;
const services = { domain: "cluster.local", resolver: "10.96.0.10" };

/** The host `b` announces a network. */
const announced = {
  network: "192.168.1.0/24",
  nextHop: "10.40.0.1" as string | undefined,
  isOffer: false,
  cluster: undefined as string | undefined,
  /** One more shared value, and its content. */
  approval: `route/${b}/192.168.1.0/24`,
  content: {} as unknown,
  /** The route that `a` announces, and the cluster of which `a` is a node. */
  ofA: undefined as object | undefined,
  clusterOfA: "bank",
};

function reader({ network, nextHop, isOffer, cluster, approval, content, ofA, clusterOfA }: typeof announced) {
  const mesh = new MemoryMesh();
  const share = (name: string, json: unknown) => mesh.set(name, utf8Encode(JSON.stringify(json)));
  mesh.clusters.set(a, clusterOfA);
  if (cluster) mesh.clusters.set(b, cluster);
  share(`${b}/routes`, { address: nextHop, routes: [{ network, term: 1, ...(isOffer && { services }) }] });
  if (ofA) share(`${a}/routes`, { address: "10.32.0.1", routes: [{ term: 1, ...ofA }] });
  share(approval, content);
  const { context } = mesh.launch(b);
  return { announcements: new Announcements(context), addressOwners: context.ipam().addressOwners };
}

function isUsed(facts: typeof announced): boolean {
  const { announcements, addressOwners } = reader(facts);
  return announcements.candidates({ range, addressOwners }).some(({ host }) => host === b);
}

const otherApprovals = [
  ["approval", `route/${a}/192.168.1.0/24`, false],
  ["approval", `route/${b}/192.168.2.0/24`, false],
  ["approval", `route/${b}/192.168.0.0/16`, false],
  ["approval", `route-use/${b}/192.168.1.0/24`, false],
  ["content", null, false],
] as const;

testVariants("hosts use an approved route", isUsed, announced, true, [
  ...otherApprovals,
  ["nextHop", "10.32.0.1", false],
  ["nextHop", "192.168.1.1", false],
  ["nextHop", undefined, false],
  ["isOffer", true, false],
  ["cluster", "shop", true],
]);

testVariants(
  "a gateway forwards for its approved route",
  (facts: typeof announced) => reader(facts).announcements.ownApproved().length === 1,
  announced,
  true,
  otherApprovals,
);

test.each([
  ["10.33.0.0/24", false, true],
  ["10.32.0.0/12", false, false],
  ["0.0.0.0/0", true, false],
])(
  "with an approval of %s, hosts use it as a route: %s; containers may route for it: %s",
  (network, isRoute, isWithin) => {
    const facts = { ...announced, network, approval: `route/${b}/${network}` };
    const within = reader(facts).announcements.approvedWithin(range);
    expect([isUsed(facts), within.some((one) => formatCidr(one.network) === network)]).toEqual([isRoute, isWithin]);
  },
);

const offer = {
  ...announced,
  network: "10.96.0.0/16",
  isOffer: true,
  cluster: "shop",
  approval: `route/${a}/10.96.0.0/24`,
};

testVariants("hosts use a node's offer of a usual Service range", isUsed, offer, true, [
  ["cluster", undefined, false],
  ["isOffer", false, false],
  ["network", "192.168.1.0/24", false],
  ["network", "0.0.0.0/0", false],
  ["ofA", { network: "10.96.0.0/24" }, false],
  ["ofA", { network: "10.96.1.0/24" }, true],
  ["ofA", { network: "10.96.0.0/16", services }, false],
  ["ofA", { network: "10.97.0.0/16", services }, true],
]);

testVariants(
  "a node's offer does not profit from another range of its cluster",
  isUsed,
  { ...offer, network: "192.168.1.0/24", clusterOfA: "shop", ofA: { network: "10.96.0.0/16", services } },
  false,
  [["network", "10.96.0.0/24", true]],
);

testVariants(
  "an approved route displaces only an offer that overlaps it",
  isUsed,
  { ...offer, approval: `route/${a}/10.97.0.0/24`, ofA: { network: "10.97.0.0/24" } },
  true,
  [["network", "10.97.0.0/16", false]],
);

test("an approval of an offer's range as a route does not displace the offer", () => {
  expect(isUsed({ ...offer, approval: `route/${b}/${offer.network}` })).toBe(true);
});

/** The cluster `bank` comes first. `shop` offers 10.96.0.0/16 and the domain cluster.local. */
const rivalry = { network: "10.97.0.0/16", domain: "cluster.local", route: "10.97.9.0/24", hasRoute: false };

testVariants(
  "a domain belongs to the first cluster whose offer counts",
  ({ network, domain, route, hasRoute }: typeof rivalry) => {
    const offers = [
      { cluster: "bank", network: parseCidr(network) as Cidr, domain },
      { cluster: "shop", network: parseCidr(offer.network) as Cidr, domain: "cluster.local" },
    ];
    const evaluated = evaluateOffers(offers, new Map(), hasRoute ? [parseCidr(route) as Cidr] : []);
    return evaluated.find(({ cluster }) => cluster === "shop")?.domainRefusal === undefined ? "shop" : "bank";
  },
  rivalry,
  "bank",
  [
    ["domain", "bank.local", "shop"],
    ["network", "192.168.1.0/24", "shop"],
    ["hasRoute", true, "shop"],
  ],
);

const granted = {
  ...offer,
  network: "192.168.1.0/24",
  approval: "services/shop",
  content: { order: 1, ranges: ["192.168.1.0/24"] },
};

testVariants("hosts use an unusual range that an admin has granted to the cluster", isUsed, granted, true, [
  ["approval", "services/bank", false],
  ["network", "192.168.2.0/24", false],
  ["network", "192.168.1.0/25", false],
]);

test("an offer is never the route `default`, and its node forwards for it without an approval", () => {
  const { announcements } = reader({ ...offer, network: "0.0.0.0/0" });
  expect(announcements.offers(range)).toEqual([]);
  expect(reader(offer).announcements.ownApproved()).toHaveLength(1);
});

test("no route and no offer counts before the mesh's range is known", () => {
  const { announcements } = reader(offer);
  expect([announcements.offers(undefined), announcements.all(undefined)]).toEqual([[], []]);
});
