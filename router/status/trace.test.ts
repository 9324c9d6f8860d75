/** The path to a host in the states that users meet. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import type { PathCandidate } from "../../datapath/datapath-types.ts";
import type { RouterStatus } from "./router-status.ts";
import { traceView } from "./trace.ts";

const candidate = (kind: PathCandidate["kind"], state: PathCandidate["state"], why: string, via?: string) =>
  ({ kind, state, why, via }) as unknown as PathCandidate;
const noFast = candidate("fast", "unavailable", "not here");

function statusWith(candidates: readonly PathCandidate[] | undefined, link?: object): RouterStatus {
  const peer = (key: string, name: string, links: readonly string[]) => ({
    id: `02:00:00:00:00:0${key}`,
    name,
    key,
    reachable: name !== "h4",
    connections: links.map((other) => ({ peer: other })),
  });
  const peers = [peer("1", "h1", ["2"]), peer("2", "h2", ["1", "3"]), peer("3", "h3", ["2"]), peer("4", "h4", [])];
  return {
    mesh: {
      key: "1",
      peers: new Map(peers.map((one) => [one.key, one])),
      connections: [link ?? { peer: "2", state: "established", address: "10.0.0.2:6783" }],
    },
    ipam: {
      disputed: [],
      owners: [],
    },
    members: { hosts: [] },
    datapath: {
      asOf: 0,
      process: {},
      peers: candidates === undefined ? [] : [{ key: "2", path: { kind: "direct" }, why: "", session: {}, candidates }],
    },
  } as unknown as RouterStatus;
}

const ask = (status: RouterStatus, host = "2", bridgeProblem?: string) =>
  traceView(status, { now: 0, host: host as PeerKey, bridgeProblem });
const broken = { peer: "2", state: "retrying", address: "10.0.0.2:6783", reason: { code: "lost", message: "gone" } };

test("a direct path needs no note on the control connection, which fails between two NATs", () => {
  const answer = ask(statusWith([noFast, candidate("sleeve", "in-use", "it answers")], broken));
  expect(answer).toMatchObject({ reachable: true, path: "sleeve", via: null, notes: [] });
  expect(answer.sentence).toBe("packets to h2 go directly");
});

test("a path over TCP is not called direct, and a relay is named", () => {
  const carried = { ...candidate("sleeve", "in-use", "UDP does not pass"), blocked: "both" as const };
  expect(ask(statusWith([noFast, carried])).sentence).toMatch(/go over TCP: UDP/);
  expect(ask(statusWith([noFast, candidate("relay", "in-use", "lives", "3")]))).toMatchObject({
    path: "relay",
    via: "h3",
  });
});

test("when nothing works, the first reason and the control connection's say why", () => {
  const answer = ask(statusWith([noFast, candidate("sleeve", "down", "silent")], broken));
  expect(answer).toMatchObject({ reachable: false, path: "none" });
  expect(answer.sentence).toMatch(/no working path to .*: silent/);
  expect(answer.notes).toEqual(["control connection to 10.0.0.2:6783: retrying, gone (lost)"]);
  expect(ask(statusWith(undefined)).sentence).toMatch(/is unreachable/);
});

test("on this host it is the bridge, unless that is gone", () => {
  expect(ask(statusWith([]), "1")).toMatchObject({ reachable: true, path: "local" });
  expect(ask(statusWith([]), "1", "interface weave is missing")).toMatchObject({ reachable: false });
});

test("the relay of the last packet does not count if a direct path works now, or if it leads nowhere", () => {
  const relay = candidate("relay", "in-use", "", "3");
  expect(ask(statusWith([noFast, candidate("sleeve", "ready", ""), relay])).path).toBe("sleeve");
  expect(ask(statusWith([noFast, candidate("sleeve", "down", ""), { ...relay, isSilent: true }])).path).toBe("none");
});
