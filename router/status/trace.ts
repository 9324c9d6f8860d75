/**
 * Shows the path of packets from one end to the other, and the reasons for it (`weave trace`). Pure: the reasons are
 * those of the datapath's control machine (`datapath/path-candidates.ts`), the connection maker and the topology;
 * nothing is decided here. Between two other hosts this one knows only their records, and reports that.
 */
import type { TraceEndView, TraceView } from "../../api/diagnosis.ts";
import type { PathView } from "../../api/status.ts";
import type { PeerKey } from "../../base/peer-name.ts";
import type { Refusal } from "../../features/containers/refused-senders.ts";
import type { ConnectionStatus } from "../../mesh/mesh-types.ts";
import type { RouterStatus } from "./router-status.ts";
import { datapathPeerView, namesIn, reasonOf, shown } from "./status-view.ts";
import type { TraceEnd } from "./trace-end.ts";

export interface Question {
  /** The current time on the machines' clock. */
  readonly now: number;
  readonly from: TraceEnd;
  readonly to: TraceEnd;
  /** From `readiness.ts`; undefined: none. */
  readonly bridgeTrouble: string | undefined;
  /** Packets from containers of this host that are dropped, with the reason. */
  readonly refusals: readonly Refusal[];
}

export function traceView(status: RouterStatus, question: Question): TraceView {
  const self = status.mesh.key;
  const { from, to } = question;
  const ends = { from: endView(from, status), to: endView(to, status) };
  const verdict =
    from.host === to.host
      ? sameHost(status, question)
      : from.host === self || to.host === self
        ? betweenUsAnd(from.host === self ? to.host : from.host, status, question)
        : betweenOthers(status, from.host, to.host);
  const refused = question.refusals.filter(({ container }) => [from.container, to.container].includes(container));
  const cutOff = refused.find(({ isCutOff }) => isCutOff);
  const notes = [...verdict.notes, ...refused.filter((one) => one !== cutOff).map(({ text }) => text)];
  const detached = [from, to].filter((end) => end.attached === false && end.host === self);
  const obstacle = separation(from, to) ?? cutOff?.text;
  if (detached.length === 0 && obstacle === undefined) return { ...ends, ...verdict, notes };
  if (detached.length === 0)
    return { ...ends, ...verdict, reachable: false, path: "none", sentence: obstacle ?? "", notes };
  const names = detached.map(({ text }) => text).join(" and ");
  return {
    ...ends,
    ...verdict,
    reachable: false,
    path: "none",
    sentence: `no container attached to this host has the name or address ${names}; see weave ps and weave attach`,
  };
}

/** Undefined if the ends share a network, or one is a host. */
function separation(from: TraceEnd, to: TraceEnd): string | undefined {
  const [start, end] = [from.networks, to.networks];
  if (start === undefined || end === undefined || start.some((name) => end.includes(name))) return undefined;
  return `${from.text} is on network ${start.join(" and ")}, and ${to.text} is on network ${end.join(" and ")}`;
}

type Verdict = Omit<TraceView, "from" | "to">;

const nothing = { via: null, candidates: [] as readonly PathView[], rttMicros: null, answeredMs: null };

function sameHost(status: RouterStatus, { from, bridgeTrouble }: Question): Verdict {
  if (from.host !== status.mesh.key) {
    const sentence = `both are on ${hostNamed(status, from.host)}; run weave trace there to check its bridge`;
    return { ...nothing, reachable: true, path: "unknown", sentence, notes: [] };
  }
  if (bridgeTrouble !== undefined)
    return { ...nothing, reachable: false, path: "none", sentence: bridgeTrouble, notes: [] };
  const sentence = "both are on this host, and its bridge connects them";
  return { ...nothing, reachable: true, path: "local", sentence, notes: [] };
}

function betweenUsAnd(other: PeerKey, status: RouterStatus, { now, from, to, bridgeTrouble }: Question): Verdict {
  const name = hostNamed(status, other);
  const peer = status.datapath.peers.find(({ key }) => key === other);
  const notes = [...connectionNotes(status, other), ...[from, to].flatMap((end) => addressNotes(end, status))];
  const none = (sentence: string) => ({ ...nothing, reachable: false, path: "none" as const, sentence, notes });
  if (status.mesh.peers.get(other)?.isControlOnly) return none(`${name} has no containers and carries no packets`);
  if (peer === undefined) return none(`${name} is unreachable: no control connection leads to it`);
  const seen = datapathPeerView(peer, status.datapath, { now, mtu: 0, fastPath: null }, namesIn(status));
  const known = { candidates: seen.candidates, rttMicros: seen.rttMicros, answeredMs: seen.echoMs };
  if (bridgeTrouble !== undefined) return { ...none(bridgeTrouble), ...known };
  const used = seen.candidates.find(({ state }) => state === "in-use");
  if (used === undefined) {
    const first = seen.candidates.find(({ state }) => state === "down" || state === "idle");
    return { ...none(`no path to ${name} works: ${first?.why ?? seen.why}`), ...known };
  }
  const way = {
    fast: "over the kernel's path",
    sleeve: used.blocked ? "over the control connection" : "over the sleeve, directly",
    relay: `by relay over ${used.via}`,
  };
  const sentence = `packets to ${name} go ${way[used.path as keyof typeof way]}: ${used.why}`;
  const roundTrips = { fast: seen.fast?.rttMicros, sleeve: seen.rttMicros, relay: used.rttMicros };
  const rttMicros = roundTrips[used.path as keyof typeof roundTrips] ?? null;
  if (used.path === "relay" && rttMicros === null)
    notes.push(`no probe was answered through the relay; run weave trace on ${used.via} to check it`);
  return { ...known, rttMicros, reachable: true, path: used.path, via: used.via, sentence, notes };
}

function betweenOthers(status: RouterStatus, from: PeerKey, to: PeerKey): Verdict {
  const [start, end] = [hostNamed(status, from), hostNamed(status, to)];
  const record = status.mesh.peers.get(from);
  const back = status.mesh.peers.get(to);
  const linked =
    record?.connections.some(({ peer }) => peer === to) === true &&
    back?.connections.some(({ peer }) => peer === from) === true;
  const reachable = record?.reachable === true && back?.reachable === true;
  const what = linked
    ? `${start} and ${end} have a control connection`
    : reachable
      ? `${start} and ${end} have no control connection, but other hosts connect them`
      : `${[record?.reachable ? "" : start, back?.reachable ? "" : end].filter((name) => name !== "").join(" and ")} cannot be reached from this host`;
  const sentence = `${what}; run weave trace on one of them to see their path`;
  return { ...nothing, reachable, path: reachable ? "unknown" : "none", sentence, notes: [] };
}

function endView({ text, kind, host }: TraceEnd, status: RouterStatus): TraceEndView {
  return { text, kind, ...namesIn(status)(host), self: host === status.mesh.key };
}

function hostNamed(status: RouterStatus, host: PeerKey): string {
  return shown(namesIn(status)(host));
}

/** Why this host has no control connection to the other. */
function connectionNotes({ mesh }: RouterStatus, other: PeerKey): readonly string[] {
  const own = mesh.connections.filter(({ peer }) => peer === other);
  const established = own.find(({ state }) => state === "established");
  if (established) return established.oneWay ? [oneWayNote(established)] : [];
  if (own.length === 0)
    return [
      mesh.sparse
        ? "this host needs no control connection to it, because the mesh is sparse; packets still travel directly"
        : "this host has no control connection to it, and does not try to connect",
    ];
  return own.map((connection) => {
    const reason = reasonOf(connection);
    const to = connection.address === "" ? "" : ` to ${connection.address}`;
    return `control connection${to}: ${connection.state}${reason === "" ? "" : `, ${reason}`}`;
  });
}

function oneWayNote({ outbound, address }: ConnectionStatus): string {
  return outbound
    ? "TCP works in one direction only: it cannot connect to this host"
    : `TCP works in one direction only: it connects from ${address}, but this host cannot connect to it`;
}

function addressNotes({ kind, host, text }: TraceEnd, { mesh }: RouterStatus): readonly string[] {
  if (kind !== "address" || host === mesh.key) return [];
  return [`${text} belongs to that host's range; weave ps there shows whether a container has it`];
}
