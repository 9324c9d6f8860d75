/** Derives the state of the kernel's path to a peer of a routed mesh, and explains it in one sentence. Pure. */
import type { Carrier, RouteState } from "../fast-path-types.ts";
import type { KernelSettings } from "./settings.ts";

/** The state of one carrier (plain route, IPIP or VXLAN) to a peer. */
export type CarrierState = { readonly carrier: Carrier } & (
  | { readonly state: "unavailable"; readonly why: string }
  /** `unaddressed`: the peer offers no address to probe. `recovering`: more answers in a row are needed. */
  | { readonly state: "alive" | "recovering" | "silent" | "unaddressed"; readonly device: string }
);

/** The facts that the reason quotes: the host's settings, and the peer's underlay `address`. */
type ReasonFacts = KernelSettings & { readonly address: string };

const names = { route: "plain route", ipip: "IPIP", vxlan: "VXLAN" } as const;

/** Sums up `attempts`, ordered best first. The reason names the carrier in use, and why each better one is not used. */
export function routeStateOf(attempts: readonly CarrierState[], facts: ReasonFacts): RouteState {
  const used = attempts.find(({ state }) => state === "alive");
  const failed = used === undefined ? attempts : attempts.slice(0, attempts.indexOf(used));
  const reasons = failed.map((attempt) => `no ${names[attempt.carrier]}: ${whyNot(attempt, facts)}`);
  if (used?.state !== "alive") {
    const state = attempts.every(({ state }) => state === "unavailable") ? "unavailable" : "down";
    return { state, why: reasons.join("; ") };
  }
  const { carrier, device } = used;
  const carrierText =
    carrier === "route" ? `a plain route to ${facts.address} on ${device}` : `${names[carrier]} to ${facts.address}`;
  const plaintext = facts.encrypted ? ["unencrypted, because both hosts trust the underlay"] : [];
  const why = [`using ${carrierText}; full-size probes succeed in both directions`, ...plaintext, ...reasons].join(
    "; ",
  );
  return { state: "in-use", carrier, why };
}

function whyNot(attempt: CarrierState, { address, port: probePort, tunnelPort: vxlanPort }: ReasonFacts): string {
  if (attempt.state === "unavailable") return attempt.why;
  if (attempt.state === "unaddressed") return "the peer has not offered an address to probe";
  if (attempt.state === "recovering") return "probes are succeeding, but more consecutive successes are needed";
  const causes = {
    route: `the segment on ${attempt.device} drops container packets or UDP port ${probePort}, or the peer does not accept them`,
    ipip: `IP protocol 4 or UDP port ${probePort} is blocked, or the underlay's MTU is too small`,
    vxlan: `UDP port ${vxlanPort} or ${probePort} is blocked, or the underlay's MTU is too small`,
  };
  return `probes to ${address} get no reply (${causes[attempt.carrier]})`;
}
