/** Doctor's findings about a mesh, from answers as a router gives them. */
import { expect, test } from "vitest";
import { clockFindings } from "./clock.ts";
import { type DoctorMeshFacts, meshFindings } from "./mesh.ts";

const place = (name: string, self: boolean) => ({ text: "", kind: "host", id: `02:${name}`, name, self });
const probe = (name: string, rest: object) => ({
  from: place("h1", true),
  to: place(name, false),
  reachable: true,
  path: "sleeve",
  via: null,
  sentence: "packets go",
  candidates: [],
  rttMicros: 300,
  notes: [],
  ...rest,
});
const connection = (rest: object) => ({
  remote: "10.0.0.4",
  outbound: true,
  reason: "",
  reasonCode: null,
  reasonAgeMs: null,
  id: "02:h4",
  name: "h4",
  ...rest,
});

function facts(rest: object = {}, status: object = {}): DoctorMeshFacts {
  return {
    status: {
      router: {
        id: "02:h1",
        version: "1.0.0",
        warnings: [],
        uptimeMs: 1,
        fenced: null,
        excluded: null,
        port: 6783,
        admission: "invitation",
      },
      targets: [],
      uplinks: [],
      ipam: { owners: [] },
      connections: [],
      peers: [],
      datapath: { starts: 1, peers: [], floodFilter: { mode: "off" } },
      ...status,
    },
    ready: { ready: true, checks: [] },
    version: "1.0.0",
    probes: [probe("h2", {})],
    unprobed: 0,
    hosts: [],
    enforcement: { hosts: [] },
    ...rest,
  } as unknown as DoctorMeshFacts;
}
const problems = (given: DoctorMeshFacts) =>
  meshFindings(given)
    .filter(({ level }) => level !== "ok")
    .map(({ code, level, next }) => `${level} ${code}: ${next}`);

test("hosts that were not probed or not listed are reported as not checked", () => {
  expect(problems(facts({ unprobed: 3, hosts: undefined }))).toEqual([
    expect.stringContaining("unchecked path"),
    expect.stringContaining("unchecked single-host"),
  ]);
});

test("the remedy for a host that is gone is the command that ends the warning", () => {
  const remedies = (status: object) => {
    const connections = ["10.0.0.4", "[fd00::4]:6783"].map((remote) => connection({ state: "retrying", remote }));
    return problems(facts({}, { connections, ...status })).map((text) => text.split("permanently offline, run ")[1]);
  };
  expect(remedies({})).toEqual(["weave host rm h4 (on an admin host)"]);
  const replacement = { id: "02:new", name: "h4", reachable: true, connections: [] };
  expect(remedies({ peers: [replacement] })).toEqual(["weave host rm 02:h4 (on an admin host)"]);
  const hostile = [connection({ state: "retrying", name: "h4; reboot" })];
  expect(remedies({ connections: hostile })).toEqual(["weave host rm 02:h4 (on an admin host)"]);
  // A host that others reach is not gone.
  expect(remedies({ peers: [{ id: "02:h4", reachable: true, connections: [] }] })).toEqual([undefined]);
});

test.each<[string, DoctorMeshFacts, RegExp[]]>([
  ["an upgrade without a restart", facts({ version: "1.1.0" }), [/^warn version: restart the router/]],
  [
    "a host that does not answer",
    facts({ probes: [probe("h2", { reachable: false, path: "none" })] }),
    [/^fail path: check that the router .* allow UDP 6783 in the firewalls/],
  ],
  [
    "connections that fail",
    facts({}, { connections: [connection({ state: "failed", reason: "the passwords differ (wrong-password)" })] }),
    [/^fail connection/],
  ],
  [
    "a clone that knocks",
    facts({}, { connections: [connection({ state: "failed", reason: "twin", reasonCode: "cloned-identity" })] }),
    [/^fail identity: on the copy/],
  ],
  [
    "a clone that has dialled this host, and how long that is reported",
    facts({}, { connections: [connection({ state: "failed", outbound: false, reasonCode: "cloned-identity" })] }),
    [/^fail identity: on the copy.* clears two minutes after/],
  ],
  [
    "a host whose short id is taken, which is no clone",
    facts({}, { connections: [connection({ state: "failed", reasonCode: "duplicate-id" })] }),
    [/^fail identity: on the rejected host/],
  ],
  [
    "a clone of this host, without the failed checks that follow from it",
    facts(
      { ready: { ready: false, checks: ["addresses", "starts"].map((name) => ({ name, ok: false, detail: "" })) } },
      { router: { version: "1.0.0", warnings: [], excluded: null, fenced: "seen at a and b" } },
    ),
    [/^fail identity/],
  ],
  [
    "a crashing process",
    facts({}, { datapath: { starts: 4, peers: [], floodFilter: { mode: "off" } } }),
    [/^warn datapath/],
  ],
])("%s", (_, given, expected) => {
  const found = problems(given);
  expect(found).toHaveLength(expected.length);
  for (const [at, problem] of found.entries()) expect(problem).toMatch(expected[at] as RegExp);
});

test("two hosts behind NATs need no connection with each other, others do", () => {
  const retrying = connection({ state: "retrying" });
  const peers = [{ id: "02:h4", reachable: true, connections: [{ outbound: true, remote: "10.99.0.1:6783" }] }];
  const hidden = { state: "established", outbound: true, translated: true };
  expect(problems(facts({}, { peers, connections: [retrying, hidden] }))).toEqual([]);
  expect(problems(facts({}, { peers, connections: [retrying, { ...hidden, translated: false }] }))).toHaveLength(1);
});

test("a host is behind a NAT when only hosts of its own site dial it", () => {
  const retrying = connection({ state: "retrying" });
  const connections = [retrying, { id: "02:server", state: "established", outbound: true, translated: true }];
  const dialledBy = (id: string) => [
    { id: "02:h4", reachable: true, connections: [{ id, outbound: false, remote: "10.0.0.5" }] },
  ];
  expect(problems(facts({}, { peers: dialledBy("02:h5"), connections }))).toEqual([]);
  expect(problems(facts({}, { peers: dialledBy("02:server"), connections }))).toHaveLength(1);
});

test("whose clock is off is told by the others", () => {
  const clocks = (...aheadMs: readonly (number | null)[]) =>
    clockFindings(aheadMs.map((clockAheadMs, at) => connection({ name: `h${at + 2}`, clockAheadMs })) as never)
      .filter(({ level }) => level !== "ok")
      .map(({ what }) => what);
  expect(clocks(null, 900, -4_000)).toEqual([]);
  expect(clocks(-90_000, 10)).toEqual(["the clock on h2 is 1m 30s behind this host's"]);
  expect(clocks(60_000, 60_500, 0)).toEqual(["this host's clock is 1m 0s behind the clocks on 2 connected hosts"]);
});

test("another host that has failed to apply the restrictions is a warning", () => {
  const causes = { h1: "failure", h2: null, h3: "failure", h4: "busy" };
  const hosts = Object.entries(causes).map(([name, cause]) => ({ id: `02:${name}`, name, cause }));
  expect(problems(facts({ enforcement: { hosts } }))).toEqual([
    expect.stringMatching(/^warn\w* enforcement: run weave doctor on h3$/),
  ]);
});
