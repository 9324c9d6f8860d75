/** Ready means that packets pass: the failures of each check. */
import { expect, test } from "vitest";
import { readiness } from "./readiness.ts";
import type { RouterStatus } from "./router-status.ts";

interface Shape {
  readonly answeredMs?: number | undefined;
  readonly process?: boolean;
  readonly ipam?: string;
  readonly isAlone?: boolean;
  readonly fenced?: boolean;
  readonly established?: readonly string[];
  readonly working?: readonly string[];
}

function statusOf({ process = true, ipam = "ready", fenced = false, established = [], working = [], ...rest }: Shape) {
  const asOf = 500;
  const answeredMs = "answeredMs" in rest ? rest.answeredMs : 400;
  return {
    members: { hosts: [] },
    founding: rest.isAlone === undefined ? undefined : { isAlone: rest.isAlone, missing: [] },
    mesh: {
      peers: new Map(),
      fenced: fenced ? { reason: "a twin", addresses: [] } : undefined,
      connections: established.map((peer) => ({ state: "established", peer })),
    },
    ipam: { state: ipam, pending: [], owners: [] },
    datapath: {
      asOf,
      process: process ? { pid: 7, answeredMs } : undefined,
      peers: established.map((key) => ({
        key,
        candidates: [{ state: working.includes(key) ? "in-use" : "down" }],
        session: {},
        handshaking: false,
      })),
    },
  } as unknown as RouterStatus;
}

const readyWith = (status: RouterStatus, bridge?: string, policy?: string) =>
  readiness(status, 1_000, {
    bridge,
    protection: undefined,
    policy,
    level: undefined,
    names: undefined,
    starts: undefined,
  });
const failing = (status: RouterStatus, bridge?: string) =>
  readyWith(status, bridge)
    .checks.filter(({ ok }) => !ok)
    .map(({ name }) => name);

test.each<[string, Shape, string | undefined, string[]]>([
  ["a host alone is ready", {}, undefined, []],
  ["no address was asked for yet", { ipam: "idle", isAlone: true }, undefined, []],
  ["a host with a token has reached no member", { ipam: "idle" }, undefined, ["addresses"]],
  ["one of two neighbours answers", { established: ["a", "b"], working: ["b"] }, undefined, []],
  ["no neighbour answers", { established: ["a", "b"] }, undefined, ["peers"]],
  ["no datapath process", { process: false }, undefined, ["datapath"]],
  ["a packet thread that never answered", { answeredMs: undefined }, undefined, ["datapath"]],
  ["a packet thread that hangs", { answeredMs: 2_600 }, undefined, ["datapath"]],
  ["no bridge", {}, "interface weave is missing", ["bridge"]],
  ["waiting for the founder", { ipam: "idle", isAlone: false }, undefined, ["addresses"]],
  ["an older copy of the state", { ipam: "quarantined" }, undefined, ["addresses"]],
  ["a twin", { fenced: true }, undefined, ["addresses"]],
])("%s", (_, shape, problem, expected) => {
  expect(failing(statusOf(shape), problem)).toEqual(expected);
  expect(readyWith(statusOf(shape), problem).ready).toBe(expected.length === 0);
});

test("policies that are not in force", () => {
  const { ready, checks } = readyWith(statusOf({}), undefined, "br_netfilter is missing");
  expect([ready, checks.find(({ ok }) => !ok)]).toEqual([
    false,
    { name: "policy", ok: false, detail: "br_netfilter is missing" },
  ]);
});
