/** When a publishing host counts as failed, so that another one may take its UDP flows. */
import { testVariants } from "../../base/testing/variants.ts";
import type { PathCandidate } from "../../datapath/datapath-types.ts";
import { a, b } from "../containers/testing/memory-mesh.ts";
import { GatewayHealth } from "./gateway-health.ts";

const silent = {
  host: b,
  isWatched: true,
  /** Undefined: the datapath does not know the host. */
  direct: "down" as PathCandidate["state"] | undefined,
  isRelaySilent: true,
  rounds: 6,
  /** The host answers in this round. */
  answersAt: -1,
  runsForMs: 0,
};

function hasFailed({ host, isWatched, direct, isRelaySilent, rounds, answersAt, runsForMs }: typeof silent): boolean {
  let [now, round, next] = [0, 0, () => {}];
  const candidates = (state: PathCandidate["state"]): readonly PathCandidate[] => [
    { kind: "sleeve", via: undefined, why: "", state: round === answersAt ? "in-use" : state },
    { kind: "relay", via: a, why: "", state: "in-use", isSilent: isRelaySilent },
  ];
  const peers = () => [
    { key: host === a ? b : a, candidates: candidates("in-use") },
    ...(direct === undefined ? [] : [{ key: host, candidates: candidates(direct) }]),
  ];
  const after = (_delayMs: number, run: () => void) => {
    next = run;
    return () => {};
  };
  const deps = { self: a, clock: { now: () => now, after }, datapath: { status: () => ({ peers: peers() }) } };
  const health = new GatewayHealth(deps as never);
  now += runsForMs;
  health.watch(isWatched ? [host] : []);
  for (; round < rounds; round++) next();
  return health.hasFailed(host);
}

testVariants("a host without a path has failed", hasFailed, silent, true, [
  ["host", a, false],
  ["isWatched", false, false],
  ["direct", "in-use", false],
  ["direct", "ready", false],
  ["direct", "idle", false],
  ["direct", "unavailable", true],
  ["direct", undefined, false],
  ["isRelaySilent", false, false],
  ["rounds", 5, false],
  ["answersAt", 2, false],
]);

testVariants(
  "an unknown host has not failed while the router starts",
  hasFailed,
  { ...silent, direct: undefined },
  false,
  [["runsForMs", 31_000, true]],
);
