/** Derives the state of an agreed fast path from the datapath process's probes, and explains it in a sentence. Pure. */
import type { Endpoint } from "../base/address.ts";
import type { CandidateState } from "./datapath-types.ts";
import type { Carrier, RouteState } from "./fast-path-types.ts";
import type { PeerCounters } from "./process-messages.ts";

export interface FastPathReason {
  readonly state: CandidateState;
  /** The reason for `state`, as one sentence for users without a full stop. */
  readonly why: string;
  /** In a routed mesh: how the path in use carries packets. */
  readonly carrier?: Carrier;
  /** In a bridged mesh: where the path in use sends its VXLAN datagrams. */
  readonly endpoint?: Endpoint;
}

/** The state of a peer in a routed mesh that has just agreed on the fast path, before its route has been looked up. */
export const notRoutedYet: RouteState = {
  state: "down",
  why: "enabled on both hosts; the router is looking for a direct route",
};

/** Explains the fast path's state from its probes. `counters` is undefined until the datapath process reports them. */
export function reasonOfProbes(
  counters: PeerCounters["fast"],
  { encrypted, port }: { readonly encrypted: boolean; readonly port: number },
): FastPathReason {
  if (counters === undefined) {
    return { state: "down", why: "enabled on both hosts, but the datapath process has not probed it yet" };
  }
  if (counters.live) {
    const plaintext = encrypted ? "; unencrypted, because both hosts trust the underlay" : "";
    return {
      state: "in-use",
      why: `enabled on both hosts, and full-size probes succeed in both directions${plaintext}`,
    };
  }
  switch (counters.state) {
    case "unknown":
      return { state: "down", why: "enabled on both hosts, and being probed" };
    case "dead":
      if (counters.awaited > 0) {
        const why = `probes are succeeding again; ${counters.awaited} more in a row are needed before the fast path is used`;
        return { state: "down", why };
      }
      return {
        state: "down",
        why: `full-size probes get no reply: UDP port ${port} is blocked between the two hosts, or the underlay's MTU is too small`,
      };
    case "alive":
      return counters.remoteReady
        ? { state: "down", why: "probes succeed, but this host's firewall rules for the fast path are missing" }
        : { state: "down", why: "this host's probes succeed, but the peer's have not succeeded yet" };
  }
}
