/** The pure parts. `test/lab/commands/mesh-file-properties.nightly.test.ts` runs random files against real routers. */
import { readFileSync } from "node:fs";
import { Ajv } from "ajv";
import { describe, expect, test } from "vitest";
import { parse } from "yaml";
import type { MemberView } from "../../api/members.ts";
import type { HostSettings } from "../../api/mesh-file.ts";
import { changeLines } from "../plan/plan-text.ts";
import { checkFile } from "./check.ts";
import { buildExport } from "./export.ts";
import { jsonSchemaText } from "./generate-schema.ts";
import type { MeshState } from "./mesh.ts";
import { planOf } from "./plan.ts";
import { readMeshFile } from "./read.ts";

const [home, vps, gone] = ["a", "b", "c"].map((digit) => digit.repeat(64)) as [string, string, string];
const nothing: HostSettings = { exposed: [], routes: [], acceptedRoutes: [], names: [], published: [], discovery: [] };
const member = (key: string, name: string, state: MemberView["state"], networks?: readonly string[]): MemberView => ({
  key,
  name,
  state,
  id: name,
  by: null,
  at: 0,
  reachable: true,
  invitation: null,
  ephemeralSeconds: null,
  cluster: null,
  limit: null,
  nodeRole: null,
  featureLevel: 1,
  networks: networks?.map((name) => ({ name, subnet: null })) ?? null,
});
const network = (name: string, subnet: string, ofRuntime = false) => ({
  name,
  subnet,
  ipv6: false,
  users: [],
  ofRuntime,
});
const mesh: MeshState = {
  self: home,
  range: "10.32.0.0/13",
  domain: "weave.internal",
  own: nothing,
  networks: [
    network("weave", "10.32.0.0/13"),
    network("shared", "10.36.1.0/24"),
    network("shop_back", "10.36.2.0/24", true),
  ],
  allowlists: [],
  policies: [],
  grants: [],
  confinements: [],
  trusted: [],
  others: new Map(),
  members: [member(home, "home", "admin"), member(vps, "vps", "member", ["weave"]), member(gone, "vps", "removed")],
};

/** Adds the version if it is missing. It goes last, so that the lines of `text` keep their numbers. */
const versioned = (text: string) => (text === "" || /^version:/m.test(text) ? text : `${text}\nversion: 1`);

function plan(text: string, changes: Partial<MeshState> = {}, prune = false, trust: readonly string[] = []) {
  const planning = { file: readMeshFile("f", versioned(text)), mesh: { ...mesh, ...changes }, prune };
  checkFile(planning.file, planning.mesh, prune);
  const planned = planOf(planning, trust);
  return { ...planned, lines: planned.steps.map(({ action, setting }) => `${action} ${setting}`) };
}

const guide = readFileSync(new URL("../../docs/guides/mesh-file.md", import.meta.url), "utf8");
const example = /```yaml\n(.*?)```/s.exec(guide)?.[1] ?? "";

describe("the JSON Schema", () => {
  const text = readFileSync(new URL("mesh.schema.json", import.meta.url), "utf8");
  test("is current", () => expect(text, "run node weave-cli/mesh-file/generate-schema.ts").toBe(jsonSchemaText()));

  test("accepts the guide's file, as weave does, and no mistyped field", () => {
    const isValid = new Ajv({ strict: false }).compile(JSON.parse(text));
    expect(isValid(parse(example))).toBe(true);
    expect(plan(example).lines).toContain("add policy shop/db");
    expect(isValid(parse(example.replace("container:", "contaner:")))).toBe(false);
    expect(isValid(parse(example.replace("version: 1", "")))).toBe(false);
  });
});

const policy = (spec: string) =>
  `policies:\n- apiVersion: networking.k8s.io/v1\n  kind: NetworkPolicy\n  metadata: { name: db }\n  spec:\n    ${spec}`;

test.each([
  ["", "f:1: the file is empty"],
  ["hosts: {}\n---\nhosts: {}", "f:2: a mesh file must be a single YAML document"],
  ["hosts:\n  vps: {}\n  vps: {}", "f:3: Map keys must be unique"],
  ["hosts:\n  vps: {}\n  VPS: {}", "f:3: hosts.VPS: has the same name or key as vps"],
  ["\nhosts: [vps]", "f:2: hosts: must be a mapping, not a list"],
  ["\nhosts: { constructor: {} }", "f:2: hosts: must be a mapping without the key constructor"],
  ["hosts:\n  vps:\n    confinment: [weave]", 'f:3: hosts.vps.confinment: unknown field "confinment"'],
  ["hosts:\n  vps:\n    confinement:", "f:3: hosts.vps.confinement: must be a list of networks, or none, not null"],
  ["hosts:\n  home:\n    confinement: [weave]", "f:3: hosts.home.confinement: cannot confine home: it is an admin"],
  [
    "hosts:\n  vps:\n    confinement: [weave]\n    expose:\n      shared: {}",
    "f:5: hosts.vps.expose.shared: requires network shared",
  ],
  [
    "hosts:\n  vps:\n    routes:\n      192.168.5.1/24: {}",
    'f:4: hosts.vps.routes["192.168.5.1/24"]: must be default, or a network',
  ],
  ["hosts:\n  vps:\n    routes:\n      192.168.5.0/24:\n        names: { a: 192.168.6.1 }", "f:5: "],
  [
    "hosts:\n  vps:\n    publish:\n    - { ports: 80, mayMove: true }",
    "f:4: hosts.vps.publish[0].container: is missing",
  ],
  [
    "hosts:\n  vps:\n    publish:\n    - { ports: 80, container: a, host: hom }",
    "f:4: hosts.vps.publish[0].host: the file has no host hom",
  ],
  [
    "hosts:\n  vps:\n    publish:\n    - { ports: 80, container: a, host: vps }\n    - { ports: 79-81, container: b, host: vps }",
    "f:5: hosts.vps.publish[1].ports: overlaps 80/tcp",
  ],
  [
    "networks:\n  shared:\n    subnet: 10.36.3.0/24",
    "f:3: networks.shared.subnet: the network already exists with subnet 10.36.1.0/24",
  ],
  ["networks:\n  other:\n    subnet: 10.36.2.0/25", "f:3: networks.other.subnet: overlaps subnet 10.36.2.0/24"],
  [policy("podSelector: {}\n    ingress:\n    - from:"), "f:8: db: spec.ingress[0].from"],
  [
    policy("podSelector: {}\n    ingress:\n    - ports: [{ port: .inf }]"),
    "f:8: policies[0].spec.ingress[0].ports[0].port: has a value that JSON cannot represent",
  ],
])("an error names its line: %j", (text, message) => expect(() => plan(text)).toThrow(message));

describe("the version", () => {
  test.each([
    ["hosts: { vps: { confinment: [] } }", 'f:1: the mesh file has no version. Add the line "version: 1"'],
    ['version: "1"', 'f:1: version: must be the number 1, not "1"'],
    ["version: 0", "f:1: version: must be the number 1, not 0"],
    ["hosts: !new [.inf]\nversion: 2\nsites: {}\n---\nmore: 1", /^f:2: the mesh file has version 2, .* Upgrade weave/],
  ])("is checked before the other fields: %j", (text, message) =>
    expect(() => readMeshFile("f", text)).toThrow(message),
  );

  test("is the first field of an export", () => {
    expect(buildExport({ ...mesh, others: new Map([[vps, nothing]]) }).text).toMatch(/^#.*\nversion: 1\n/);
  });
});

describe("a grant", () => {
  const file = (key = "") => `hosts: { vps: { ${key && `key: ${key},`} confinement: none, routes: { default: {} } } }`;
  const allowing = (names: string) =>
    policy(
      `{ podSelector: {}, ingress: [{ from: [{ podSelector: { matchExpressions: [{ key: weave.host, operator: In, values: [${names}] }] } }] }] }`,
    );
  const granted = ["change confinement none", "add approval of the route default"];

  test.each([
    ["no key", file(), []],
    ["the key of the removed host", file(gone), []],
    ["a trusted key of the removed host", file(), [{ key: gone, name: "vps" }]],
    ["a trusted key that a policy has implied", file(), [{ key: vps, name: "vps", implied: true }]],
    ["a trusted key under another name", file(), [{ key: vps, name: "friend" }]],
  ])("is withheld with %s", (_, text, trusted) => {
    expect(plan(text, { trusted })).toMatchObject({ steps: [], untrusted: [{ name: "vps", key: vps }] });
  });

  test("is given with the key in the file, a trusted key, or the flag", () => {
    expect(plan(file(vps)).lines).toEqual(granted);
    expect(plan(file(gone), { trusted: [{ key: vps, name: "vps" }] }).lines).toEqual(granted);
    for (const flag of ["vps", vps])
      expect(plan(file(), {}, false, [flag]).lines).toEqual([`add trusted key ${vps}`, ...granted]);
    expect(() => plan(file(), {}, false, [gone])).toThrow("no member has this key");
  });

  test("stays with an admin that was trusted, when another host has become the admin", () => {
    expect(plan("hosts: { home: {} }", {}, false, ["home"]).lines).toEqual([`add trusted key ${home}`]);
    const trusted = [{ key: home, name: "home" }];
    expect(plan("hosts: { home: {} }", { trusted }, false, ["home"]).lines).toEqual([]);
  });

  test("of visitors waits for the key of the container's host, and a policy's host is reported as not trusted", () => {
    const text = `hosts: { vps: {}, home: { publish: [{ ports: 80, container: web, host: vps, masquerade: true }] } }\n${allowing("vps")}`;
    expect(plan(text)).toMatchObject({
      lines: ["add policy default/db"],
      untrusted: [{ name: "vps", withheld: ["access granted by the policy at f:3"] }],
    });
    expect(plan(text, { trusted: [{ key: vps, name: "vps" }] })).toMatchObject({
      steps: { length: 2 },
      untrusted: [],
      warnings: [],
    });
  });

  test("by a policy is withheld until the key is stored", () => {
    const text = allowing("vps, nas");
    expect(plan(text)).toMatchObject({
      steps: [{ call: { request: { approveHosts: false } } }],
      untrusted: [{ name: "vps", key: vps, withheld: ["access granted by the policy at f:2"] }],
    });
    expect(plan(text, {}, false, ["vps"]).untrusted).toEqual([]);
    for (const flags of [[], ["vps"]])
      expect(plan(`hosts: { vps: { key: ${vps} } }\n${text}`, {}, false, flags).lines).toEqual([
        `add trusted key ${vps}`,
        "add policy default/db",
      ]);
  });

  test("by a policy does not reach an unapproved host through an export", () => {
    const policies = readMeshFile("f", versioned(allowing("vps"))).policies.map(({ id, content }) => ({
      id,
      content,
      by: home,
    }));
    const present = { ...mesh, policies, others: new Map([[vps, nothing]]) };
    expect(buildExport(present).text).not.toContain(vps);
    expect(buildExport({ ...present, trusted: [{ key: vps, name: "vps", implied: true }] }).text).toContain(vps);
  });
});

test.each([
  ["a misspelt host gets a suggestion", "vsp: {}", 'no host named "vsp" has joined yet; did you mean "vps"?'],
  ["a member that the file lists is not suggested", "vsp: {}, vps: {}", 'no host named "vsp" has joined yet'],
])("%s", (_, hosts, reason) => {
  expect(plan(`hosts: { ${hosts} }`).waiting).toEqual([
    { waitsFor: "vsp", text: `vsp: its settings are pending because ${reason}` },
  ]);
});

describe("discovery", () => {
  const file = (key = "") =>
    `hosts: { vps: { ${key && `key: ${key}`} }, home: { discovery: { weave: { approve: [vps] } } } }`;
  const serving = (...approved: string[]) => ({ own: { ...nothing, discovery: [{ network: "weave", approved }] } });
  const approval = "approval of vps for discovery on weave";

  test("approves a host by its key, and only if that key is trusted", () => {
    expect(plan(file())).toMatchObject({
      lines: ["add discovery on weave"],
      waiting: [{ text: expect.stringContaining("weave apply --trust vps") }],
    });
    expect(plan(file(vps)).steps.map(({ call }) => call.request)).toEqual([
      { network: "weave" },
      { network: "weave", host: vps },
    ]);
    expect(plan(file(), serving(vps))).toMatchObject({ steps: [], waiting: [] });
  });

  test("does not pass a removed host's approval on to its namesake", () => {
    expect(plan(file(gone), serving(gone)).lines).toEqual([`remove ${approval}`]);
    expect(plan(file(vps), serving(gone)).lines).toEqual([
      `remove ${approval}`,
      `add ${approval}, which lets this confined host configure the proxy`,
    ]);
    const { text, leftOut } = buildExport({ ...mesh, ...serving(gone), others: new Map([[vps, nothing]]) });
    expect([parse(text).hosts.home.discovery, leftOut]).toEqual([{ weave: {} }, [expect.stringContaining("removed")]]);
  });

  test("revokes an approval that the file lacks, and stops serving only with --prune", () => {
    expect(plan("hosts: { home: { discovery: { weave: {} } } }", serving(vps)).lines).toEqual([`remove ${approval}`]);
    expect(plan("hosts: { home: {} }", serving(vps)).lines).toEqual([]);
    expect(plan("hosts: { home: {} }", serving(vps), true).lines).toContain("remove discovery on weave");
  });

  test("is exported as it is, even for a network that does not exist yet", () => {
    const own = { ...nothing, discovery: [...serving(vps).own.discovery, { network: "later", approved: [] }] };
    const present = { own, others: new Map([[vps, nothing]]) };
    const { text } = buildExport({ ...mesh, ...present });
    expect(parse(text).hosts.home.discovery).toEqual({ later: {}, weave: { approve: ["vps"] } });
    expect(plan(text, present, true)).toMatchObject({ steps: [], waiting: [] });
  });

  test("refuses a host that the file lacks, or confines elsewhere", () => {
    const home = "home: { discovery: { shared: { approve: [vps] } } }";
    expect(() => plan(`hosts: { ${home} }`)).toThrow(
      "hosts.home.discovery.shared.approve[0]: the file has no host vps",
    );
    expect(() => plan(`hosts: { ${home}, vps: { confinement: [weave] } }`)).toThrow(
      "the confinement of vps does not include",
    );
  });
});

test("--prune leaves a confinement, a runtime's network, and a host that the file does not name", () => {
  const grants = [{ kind: "route", host: vps, id: "default", names: [], by: home }] as const;
  expect(plan("hosts: {}", { grants }, true).lines).toEqual(["remove network shared"]);
  expect(plan("hosts: { vps: {} }", { grants }, true).lines).toEqual([
    "remove approval of the route default",
    "remove network shared",
  ]);
  expect(plan("hosts: { vps: {} }", { grants }).lines).toEqual([]);
});

test("a host's answer puts no grant into an export", () => {
  const port = { name: "db", network: "weave", ports: "5432/tcp", masquerade: false, host: home };
  const claimed: HostSettings = {
    exposed: [
      { network: "weave", from: [], names: ["*.apps.weave.internal"] },
      { network: "shop_back", from: [], names: [] },
    ],
    routes: [
      { network: "default", twoWay: false },
      { network: "x\nhosts: { vps: { confinement: none } }", twoWay: false },
    ],
    acceptedRoutes: [],
    discovery: [],
    names: [{ name: "bank.weave.internal", addresses: ["192.0.2.7"] }],
    published: [
      port,
      { ...port, ports: "1/tcp", host: null },
      { ...port, ports: "2/tcp", host: vps },
      { ...port, ports: "3/tcp", masquerade: true },
    ],
  };
  const others = new Map([[vps, claimed]]);
  const { text, leftOut } = buildExport({ ...mesh, others });
  expect(leftOut).toHaveLength(7);
  expect(plan(text, { others })).toMatchObject({ steps: [], untrusted: [] });
});

describe("a network's allowlist", () => {
  const listOf = (network: string, entries: string[], problem: string | null = null) => ({
    network,
    entries,
    problem,
    by: home,
  });
  const withList = { allowlists: [listOf("shared", ["a.example", "b.example:443"])] };
  const file = (egress: string) => `networks:\n  shared:\n    egress: ${egress}`;

  test("is written before its network is created, even if it is empty", () => {
    expect(plan("networks: { ci: { egress: [] } }").lines).toEqual([
      "add allowlist of network ci []",
      "add network ci",
    ]);
  });

  test("is compared entry by entry, whatever their order and spelling", () => {
    expect(plan(file("[B.example.:443, a.example, a.example]"), withList).steps).toEqual([]);
    expect(plan(file("[a.example]"), withList).steps).toMatchObject([{ phase: "close" }]);
    const { steps } = plan(file("[a.example, c.example]"), withList);
    expect(steps).toMatchObject([{ phase: "open" }]);
    expect(steps.flatMap(changeLines)).toEqual([
      "~ allowlist of network shared",
      '    - egress: "b.example:443"',
      "    + egress: c.example",
    ]);
  });

  test("is written again after concurrent edits, and is not exported until then", () => {
    const disputed = { allowlists: [listOf("shared", ["a.example"], "admins differ")] };
    expect(plan(file("[a.example]"), disputed).lines).toEqual(["change allowlist of network shared"]);
    expect(() => buildExport({ ...mesh, ...disputed, others: new Map([[vps, nothing]]) })).toThrow("admins differ");
  });

  test("is deleted only by --prune, and not while the removal of its network waits", () => {
    const removal = "remove allowlist of network shared";
    expect(plan("networks: { shared: {} }", withList).lines).toEqual([]);
    expect(plan("networks: { shared: {} }", withList, true).lines).toEqual([removal]);
    expect(plan("version: 1", withList, true).lines).toEqual(["remove network shared", removal]);
    const networks = mesh.networks.map((known) => ({ ...known, users: ["vps"] }));
    expect(plan("version: 1", { ...withList, networks }, true).lines).toEqual([]);
  });

  test("is refused with its line if it is invalid, or is for the network weave", () => {
    expect(() => plan(file("\n    - a.example\n    - 10.0.0.1/8"))).toThrow("f:5: networks.shared.egress[1]: must be");
    expect(() => plan(file(""))).toThrow("f:3: networks.shared.egress: must be a list");
    expect(() => plan("networks: { weave: { egress: [] } }")).toThrow("f:1: networks.weave");
  });

  test("survives an export and --prune, even if it is empty or its network is a runtime's or gone", () => {
    const allowlists = [listOf("shared", []), listOf("shop_back", ["*.example", "[::1]:22"]), listOf("gone", [])];
    const { text } = buildExport({ ...mesh, allowlists, others: new Map([[vps, nothing]]) });
    expect(plan(text, { allowlists }, true).lines).toEqual(["add network gone"]);
  });
});
