/** Approval of the node role, and authority over reports of intruders. test/lab/kubernetes/node-role.slow.test.ts has real routers. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { testVariants } from "../../base/testing/variants.ts";
import { intruderReports, intrudersFeature } from "./intruders.ts";
import { isAboutNodeRoles, nodeRoleOf, roleApprovals, roleRequests } from "./node-roles.ts";

const [host, other] = ["a", "b"].map((digit) => digit.repeat(64)) as [PeerKey, PeerKey];
const id = "1".repeat(16);

const approved = {
  requester: host,
  hasEnded: false,
  approvedHost: host,
  approvedId: id,
  approvedCluster: "shop",
};

testVariants(
  "the role needs the host's request, and an approval of that very request",
  (facts: typeof approved) => {
    const values = new Map([
      [
        roleRequests.nameOf({ host: facts.requester }),
        roleRequests.write({ cluster: "shop", id, hasEnded: facts.hasEnded }),
      ],
      [
        roleApprovals.nameOf({ host: facts.approvedHost }),
        roleApprovals.write({ cluster: facts.approvedCluster, id: facts.approvedId }),
      ],
    ]);
    return nodeRoleOf(values, host)?.state;
  },
  approved,
  "approved",
  [
    ["requester", other, undefined],
    ["hasEnded", true, "ended"],
    ["approvedHost", other, "requested"],
    ["approvedId", "2".repeat(16), "requested"],
    ["approvedCluster", "bank", "requested"],
  ],
);

test("a host writes its request, and only an admin the approval", () => {
  // Names that begin with a key belong to that host, and all others to admins (gossip/shared-values.ts).
  const names = [roleRequests.nameOf({ host }), roleApprovals.nameOf({ host })];
  expect(names.map((name) => name.startsWith(host))).toEqual([true, false]);
  expect([...names, intruderReports.nameOf({ host })].map(isAboutNodeRoles)).toEqual([true, true, false]);
});

/** `host` reports `other`, which is ejected by now. */
const reported = {
  reportersCluster: "shop" as string | undefined,
  reportedKey: other,
  cluster: "shop" as string | undefined,
  state: "removed",
  openInvitation: "stolen",
};

function warningOf(facts: typeof reported): string {
  const values = new Map([[intruderReports.nameOf({ host }), intruderReports.write([facts.reportedKey])]]);
  const thief = {
    peer: other,
    name: "thief",
    state: facts.state,
    terms: { cluster: facts.cluster },
    invitation: "stolen",
  };
  const feature = intrudersFeature({
    values: { get: (name: string) => values.get(name), all: () => values },
    watchValues: () => {},
    members: () => ({ hosts: [thief], invitations: [{ invitation: facts.openInvitation }] }),
    clusterOf: (key: PeerKey) => (key === host ? facts.reportersCluster : undefined),
  } as never);
  return /Replace the token|Remove it/.exec(feature.warnings?.().join() ?? "")?.[0] ?? "";
}

testVariants(
  "a node's report counts for its own cluster, until the token is replaced",
  warningOf,
  reported,
  "Replace the token",
  [
    ["reportersCluster", "bank", ""],
    ["reportersCluster", undefined, ""],
    ["reportedKey", host, ""],
    ["cluster", undefined, ""],
    ["openInvitation", "new", ""],
    ["state", "member", "Replace the token"],
  ],
);
testVariants(
  "an intruder that is still a member counts with any token",
  warningOf,
  { ...reported, openInvitation: "new" },
  "",
  [["state", "member", "Remove it"]],
);
testVariants(
  "a host outside all clusters reports nothing",
  warningOf,
  { ...reported, reportersCluster: undefined },
  "",
  [["cluster", undefined, ""]],
);

testVariants(
  "a router shares the controller's report when it changes, and withdraws an empty one",
  async ({ stored, keys }: { stored: PeerKey[] | undefined; keys: PeerKey[] }) => {
    const values = new Map([[intruderReports.nameOf({ host }), intruderReports.write(stored)]]);
    const shared: unknown[] = [];
    const { handlers } = intrudersFeature({
      self: host,
      values: { get: (name: string) => values.get(name), all: () => values },
      watchValues: () => {},
      share: async (name: string, value?: Uint8Array) => shared.push([name, intruderReports.read(value)]),
    } as never);
    await handlers?.["PUT /v1/cluster/intruders"]?.({ keys }, undefined as never);
    return shared;
  },
  { stored: [other], keys: [other] },
  [],
  [
    ["stored", undefined, [[`${host}/cluster-intruders`, [other]]]],
    ["keys", [], [[`${host}/cluster-intruders`, undefined]]],
  ],
);
