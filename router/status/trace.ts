/**
 * The path from this host to another, and the reasons for it, for `weave trace` and `weave doctor`. The reasons come
 * from the state machines that choose paths (`datapath/path-candidates.ts`) and make connections; nothing is decided
 * here.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { TraceView } from "../../api/diagnosis.ts";
import { hostLabel } from "../../api/host-label.ts";
import { pathTo } from "../../api/host-path.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import type { RouterStatus } from "./router-status.ts";
import { datapathPeerView, hostNamesIn, reasonOf } from "./status-view.ts";

interface Query {
  /** The current time on the monotonic clock of the router's state machines. */
  readonly now: Millis;
  readonly host: PeerKey;
  /** The problem with this host's bridge or TAP device, from `readiness.ts`. Undefined if there is none. */
  readonly bridgeProblem: string | undefined;
}

export function traceView(status: RouterStatus, { now, host, bridgeProblem }: Query): TraceView {
  const named = hostNamesIn(status);
  const to = named(host);
  const name = hostLabel(to);
  const peer = status.datapath.peers.find(({ key }) => key === host);
  const seen = peer && datapathPeerView(peer, status.datapath, { now, fastPath: null }, named);
  const candidates = seen?.candidates ?? [];
  const known = { to, candidates, reachable: true, via: null, rttMicros: null, notes: [] };
  const none = (sentence: string): TraceView => ({
    ...known,
    reachable: false,
    path: "none",
    sentence,
    notes: connectionNotes(status, host),
  });
  if (bridgeProblem !== undefined) return none(bridgeProblem);
  if (host === status.mesh.key) return { ...known, path: "local", sentence: "packets stay on this host" };
  if (seen === undefined)
    return none(`${name} is unreachable: there is no control connection to it, either directly or through other hosts`);
  const next = pathTo(seen).path;
  const last = candidates.find(({ state }) => state === "in-use");
  const used = next === "direct" && last?.path === "relay" ? candidates.find(({ path }) => path === "sleeve") : last;
  if (used === undefined || next === "unreachable") {
    const first = candidates.find(({ state }) => state === "down" || state === "idle");
    return none(`no working path to ${name}: ${(first ?? seen).why}`);
  }
  const { pathText, rttMicros } = {
    fast: { pathText: "directly over the unencrypted fast path", rttMicros: seen.fast?.rttMicros ?? null },
    sleeve: { pathText: used.blocked ? `over TCP: ${used.why}` : "directly", rttMicros: seen.rttMicros },
    relay: { pathText: `through relay ${used.via}: ${used.why}`, rttMicros: used.rttMicros },
  }[used.path];
  return { ...known, rttMicros, path: used.path, via: used.via, sentence: `packets to ${name} go ${pathText}` };
}

/** Returns why this host has no control connection to `host`: a line for each attempt. Empty if it has a connection. */
function connectionNotes({ mesh }: RouterStatus, host: PeerKey): readonly string[] {
  const own = mesh.connections.filter(({ peer }) => peer === host);
  if (own.some(({ state }) => state === "established")) return [];
  return own.map((connection) => {
    const reason = reasonOf(connection);
    const to = connection.address === "" ? "" : ` to ${connection.address}`;
    return `control connection${to}: ${connection.state}${reason === "" ? "" : `, ${reason}`}`;
  });
}

/**
 * How long a trace waits for the peer: enough for a handshake, a heartbeat, and the datapath's report a second later.
 */
const timeoutMs: Millis = 4_000;
const pollMs = 100;

/** Returns when the peer answers, a relay is in use, no session can be agreed, or the time is up. */
export async function awaitAnswer(
  drive: { feed(input: { readonly kind: "probe"; readonly peer: PeerKey }): void; status(): RouterStatus },
  peer: PeerKey,
  now: () => Millis,
): Promise<void> {
  drive.feed({ kind: "probe", peer });
  const deadline = now() + timeoutMs + 2 * drive.status().mesh.roundTripMs;
  for (; now() < deadline; await sleep(pollMs)) {
    const { datapath } = drive.status();
    const found = datapath.peers.find(({ key }) => key === peer);
    if (found === undefined || datapath.process === undefined) return;
    if (found.candidates.some(({ state }) => state === "in-use")) return;
    if (found.session === undefined && found.refusal !== undefined) return;
  }
}
