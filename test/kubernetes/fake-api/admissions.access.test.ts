/** Which routers the controller has admitted and ejected. The Nodes are in a real API server; the router only records the calls. */
import { afterAll, beforeAll, expect, test } from "vitest";
import type { WeaveClient } from "../../../api/client.ts";
import { WeaveError } from "../../../base/error.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import type { EventOutput } from "../../../base/machine.ts";
import { testVariants } from "../../../base/testing/variants.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { Admissions } from "../../../kube/controller/admissions.ts";
import type { MeshConfig } from "../../../kube/controller/mesh-config.ts";
import { nodeFacts } from "../../../kube/nodes.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";

let api: TestApiServer;
beforeAll(async () => {
  api = await startApiServer();
});
afterAll(() => api.close());

const keyOf = (name: string) => name.repeat(64) as PeerKey;
const member = (name: string, more: object = {}) => ({
  key: keyOf(name),
  name,
  state: "member",
  cluster: "shop",
  reachable: false,
  invitation: "ours",
  at: 5,
  ...more,
});

/** The controller runs on the node `a`. The Nodes `a` and `b` exist, and their routers are members. */
const settled = {
  hasToken: true,
  /** The id of the token's invitation. */
  invitation: "ours",
  isAdmin: true,
  fingerprint: "ours",
  hasRing: true,
  ringState: "ready",
  connection: "established",
  nodes: "ab",
  /** The Nodes that report a ring. */
  withRing: "",
  /** Changes of the members `a` and `b`. */
  a: {},
  b: {},
  /** Further members. */
  others: [] as object[],
  /** The time from which the router knows the further members. */
  knownFromMs: 0,
  /** The node with which the cluster began. */
  first: "a" as string | undefined,
  /** The nodes whose keys the controller has stored. */
  named: "abc" as string | undefined,
  isReportRefused: false,
  /** The code with which the router fails to eject a member. */
  ejectionError: undefined as "ADMIN_UNREACHABLE" | "NOT_AN_ADMIN" | undefined,
  /** The code with which the router fails to admit the node `c`. */
  admissionError: undefined as "NODE_KEY_REFUSED" | "KUBE_CONFIG_INVALID" | undefined,
  /** The time of each round. */
  roundsMs: [0],
};
type Facts = typeof settled;

/** The calls that change the mesh, the thing for which the last round waits, and the code of an error. */
async function actions(facts: Facts, report = (_event: EventOutput) => {}): Promise<readonly string[]> {
  const nodes = facts.nodes.split("").map((name) => ({
    metadata: {
      name,
      annotations: { "weave/router-key": keyOf(name), "weave/mesh-id": facts.withRing.includes(name) ? "id" : "" },
    },
  }));
  const members = [member("b", facts.b), member("a", facts.a), ...structuredClone(facts.others)] as ReturnType<
    typeof member
  >[];
  const invitations = [
    { id: "theirs", cluster: "bank" },
    { id: "ours", cluster: "shop" },
  ];
  const done: string[] = [];
  let now = 0;
  const call = async (
    route: string,
    body: { key?: string; peer?: string; dismiss?: string[]; ejects?: boolean; cluster?: string; keys?: string[] } = {},
  ) => {
    if (route === "GET /v1/members")
      return {
        fingerprint: facts.fingerprint,
        admin: facts.isAdmin,
        members: now < facts.knownFromMs ? members.slice(0, 2) : members,
        invitations,
      };
    const ipam = { meshId: facts.hasRing ? "id" : null, state: facts.ringState };
    if (route === "GET /v1/status")
      return { router: { key: keyOf("a") }, ipam, connections: [{ state: facts.connection }], targets: [] };
    if (route === "PUT /v1/cluster/intruders" && facts.isReportRefused) throw new WeaveError("SHARED_VALUES_FULL", "");
    if (route === "PUT /v1/cluster/intruders") return done.push(...(body.keys ?? []).map((key) => `reports ${key[0]}`));
    if (body.ejects && facts.ejectionError) throw new WeaveError(facts.ejectionError, "");
    if (body.key === keyOf("c") && facts.admissionError) throw new WeaveError(facts.admissionError, "a remedy");
    const key = body.key ?? body.peer ?? body.dismiss?.[0];
    done.push([route.replace(/.*\//, ""), body.ejects && "ejects", key?.[0], body.cluster].filter(Boolean).join(" "));
    if (body.ejects || body.peer) Object.assign(members.find((one) => one.key === key) ?? {}, { state: "removed" });
    return {};
  };
  const config = {
    first: facts.first && keyOf(facts.first),
    setFirst: async () => void done.push("is first"),
    named: facts.named?.split("").map((name) => name.repeat(24)) as readonly string[] | undefined,
    async setNamed(keys: readonly string[]) {
      done.push(...keys.filter((key) => !config.named?.includes(key)).map((key) => `stores ${key[0]}`));
      config.named = keys;
    },
  };
  const server = new ApiServer({ url: api.url, authority: undefined, token: () => undefined });
  const options = {
    server,
    router: { call } as unknown as WeaveClient,
    reclaimAfterMs: 100,
    now: () => now,
    report,
  };
  const admissions = new Admissions(options, config as unknown as MeshConfig);
  const secret = {
    text: "",
    recoveryKey: "ours" as PeerKey,
    invitation: facts.hasToken ? facts.invitation : undefined,
    forRouters: "",
  };
  for (const node of nodes) api.store.create("/api/v1/nodes", node);
  try {
    let awaited: string | undefined;
    for (now of facts.roundsMs) awaited = await admissions.reconcile(secret, nodes.map(nodeFacts));
    return awaited === undefined ? done : [...done, waitsFor(/^(\S+ ?){1,4}(a remedy)?/.exec(awaited)?.[0].trim())];
  } catch (error) {
    if ((error as WeaveError).code !== "KUBE_CONFIG_INVALID") throw error;
    return [...done, "refuses"];
  } finally {
    for (const { metadata } of nodes) api.store.delete(`/api/v1/nodes/${metadata.name}`);
  }
}

/** The first four words of the reason, and the router's remedy if it follows. */
const waitsFor = (words = "") => `waits for ${words}`;
const [itsRouter, theTime] = [waitsFor("the router on its"), waitsFor("the grace period to")];
const withPhrase = { ...settled, hasToken: false };

testVariants(
  "with a token, nothing happens while the members equal the Nodes",
  actions,
  settled,
  [],
  [
    ["nodes", "b", [waitsFor("the agent on its")]],
    ["nodes", "abc", ["vouch c", waitsFor("the admission of c")]],
    ["fingerprint", "theirs", ["refuses"]],
    ["invitation", "cancelled", ["refuses"]],
    ["isAdmin", false, []],
    ["a", { state: "removed" }, [itsRouter]],
    ["b", { state: "removed", cluster: null }, []],
    ["b", { cluster: "bank" }, [waitsFor("new keys for b,")]],
    ["others", [member("c", { cluster: "bank" })], []],
  ],
);
testVariants(
  "a refused key does not delay the admission of other nodes",
  actions,
  { ...settled, nodes: "abcd", named: "abcd", admissionError: "NODE_KEY_REFUSED" },
  ["vouch d", waitsFor("the repair of c: a remedy")],
  [
    ["hasToken", false, ["nodes d shop", waitsFor("the repair of c: a remedy")]],
    ["admissionError", "KUBE_CONFIG_INVALID", ["refuses"]],
  ],
);
testVariants(
  "with the recovery phrase, nothing happens either",
  actions,
  withPhrase,
  [],
  [
    ["nodes", "abc", ["nodes c shop", waitsFor("the admission of c")]],
    ["isAdmin", false, ["recover", itsRouter]],
    ["a", { cluster: null }, ["nodes a kubernetes", itsRouter]],
    ["others", [member("c", { reachable: true, at: 1 })], [theTime]],
  ],
);
testVariants(
  "a router that is not an admin does not make itself a node",
  actions,
  { ...settled, isAdmin: false, a: { cluster: null } },
  [waitsFor("new keys for a,")],
  [["isAdmin", true, ["nodes a shop", itsRouter]]],
);

const withRole = { cluster: null, nodeRole: { cluster: "shop", state: "approved" } };

testVariants(
  "a host with the node role stays a host, also as an admin and after its Node is gone",
  actions,
  { ...settled, a: withRole, b: withRole, roundsMs: [0, 100] },
  [],
  [
    ["nodes", "a", []],
    ["hasToken", false, []],
    ["a", { ...withRole, nodeRole: { cluster: "shop", state: "ended" } }, []],
    ["b", { ...withRole, nodeRole: { cluster: "bank", state: "approved" } }, [waitsFor("new keys for b,")]],
  ],
);

testVariants(
  "a new installation stores the keys of its Nodes",
  actions,
  { ...settled, named: undefined },
  ["stores b", "stores a"],
  [],
);

const thief = member("d", { reachable: true });

testVariants(
  "a member that no Node ever named is reported and ejected at once",
  actions,
  { ...settled, others: [thief] },
  ["reports d", "vouch ejects d"],
  [
    ["named", "abd", [theTime]],
    // A new installation may be the second cluster with this name.
    ["named", undefined, ["reports d", "refuses"]],
    ["isReportRefused", true, ["vouch ejects d"]],
    ["nodes", "abd", ["stores d"]],
    ["hasToken", false, [theTime]],
    ["ringState", "checking", ["reports d"]],
    ["ejectionError", "ADMIN_UNREACHABLE", ["reports d"]],
    ["roundsMs", [0, 100], ["reports d", "vouch ejects d", "reports d"]],
    ["others", [{ ...thief, cluster: "bank" }], []],
    ["others", [{ ...thief, at: 4 }], ["reports d", "refuses"]],
  ],
);
testVariants(
  "a key is stored before its admission, also while an intruder cannot be ejected",
  actions,
  { ...settled, nodes: "abe", others: [thief], ejectionError: "ADMIN_UNREACHABLE" },
  ["reports d", "stores e", "vouch e", waitsFor("the admission of e")],
  [],
);

test("each intruder is logged once, however many rounds its ejection takes", async () => {
  const events: EventOutput[] = [];
  const others = [thief, member("e", { reachable: true })];
  const facts: Facts = { ...settled, others, ejectionError: "ADMIN_UNREACHABLE", roundsMs: [0, 1] };
  await actions(facts, (event) => void events.push(event));
  expect(events.filter(({ name }) => name === "token-stolen")).toMatchObject([
    { level: "error", facts: { node: "d" } },
    { level: "error", facts: { node: "e" } },
  ]);
});

test("a round fails if a reachable admin refuses to eject an intruder", async () => {
  const round = actions({ ...settled, others: [thief], ejectionError: "NOT_AN_ADMIN" });
  await expect(round).rejects.toHaveProperty("code", "NOT_AN_ADMIN");
});

const joining = { ...settled, hasRing: false, first: undefined };
const theAdmin = waitsFor("a mesh admin to");

testVariants(
  "without a ring, a token joins the mesh and founds none",
  actions,
  joining,
  ["is first", "vouch a", theAdmin],
  [
    ["fingerprint", "theirs", [itsRouter]],
    ["first", "a", ["vouch a", theAdmin]],
    ["withRing", "b", ["vouch a", theAdmin]],
  ],
);

const founds = ["is first", "found", waitsFor("the routers on the")];

testVariants("without a ring, the recovery phrase founds the mesh", actions, { ...joining, hasToken: false }, founds, [
  ["withRing", "a", founds],
  ["withRing", "b", [waitsFor("the records held by")]],
  ["first", "b", [waitsFor("the records held by")]],
  ["first", "c", [waitsFor("other hosts to report")]],
]);

const departed = { ...settled, nodes: "a", roundsMs: [0, 100] };

testVariants(
  "a token ejects the router of a Node that is gone",
  actions,
  departed,
  ["vouch ejects b", theTime],
  [
    ["roundsMs", [0, 99], [theTime]],
    ["ringState", "checking", []],
    ["b", { cluster: "bank" }, []],
    ["b", { cluster: null }, []],
    ["b", { state: "admin" }, []],
    ["invitation", "theirs", [waitsFor("new keys for a,")]],
  ],
);
testVariants(
  "so does the recovery phrase",
  actions,
  { ...departed, hasToken: false },
  ["eject b", theTime],
  [
    ["b", { cluster: "bank" }, []],
    ["b", { state: "admin" }, ["recover b", "eject b", theTime]],
  ],
);

const both = ["vouch ejects b", "vouch ejects c"];
const twoDeparted = { ...departed, others: [member("c", { reachable: true })], roundsMs: [0, 100, 199] };

testVariants("a router that is down and one that runs are ejected together", actions, twoDeparted, both, [
  // The brake: many running routers without a Node mean that Nodes were deleted by mistake.
  ["b", { reachable: true }, ["vouch ejects b", theTime]],
  // A router without a connection cannot see which others run.
  ["connection", "connecting", ["vouch ejects b", theTime]],
]);
testVariants(
  "the ejection of a router that is down does not delay that of a running one",
  actions,
  { ...twoDeparted, knownFromMs: 50, roundsMs: [0, 50, 100, 150] },
  [...both, theTime],
  [["b", { reachable: true }, ["vouch ejects b", theTime]]],
);

const earlier = { reachable: true, at: 4 };

testVariants(
  "a cluster does nothing if an earlier one uses its token",
  actions,
  { ...settled, b: { at: 3, reachable: true }, others: [member("c", earlier)] },
  ["refuses"],
  [
    ["others", [member("c", { ...earlier, reachable: false })], [theTime]],
    ["others", [member("c", { ...earlier, at: 5 })], [theTime]],
    ["nodes", "abc", []],
    ["first", "b", [theTime]],
    ["first", undefined, [theTime]],
  ],
);
testVariants(
  "an ejected first node proves no earlier cluster",
  actions,
  { ...settled, first: "b", b: { state: "removed" }, others: [member("c", earlier)] },
  [theTime],
  [["b", {}, ["refuses"]]],
);
