/** Converts decisions for the API. */
import type { DecisionView, HopView, OutcomeView } from "../../api/decision.ts";
import type { DialledConnection, Side } from "./connection.ts";
import type { Decision, DecisionOutcome, PacketProgress } from "./decide.ts";
import type { MeshHost } from "./mesh.ts";
import type { Note, Stop } from "./model.ts";

export function decisionView(dialled: Pick<DialledConnection, "to" | "port">, decision: Decision): DecisionView {
  return {
    outcome: outcomeView(dialled, decision),
    alternatives: decision.alternatives.map((outcome) => outcomeView(dialled, outcome)),
  };
}

function outcomeView({ to, port }: Pick<DialledConnection, "to" | "port">, outcome: DecisionOutcome): OutcomeView {
  const { packet, translatedBy, hops, policies, notes } = outcome;
  const path = {
    dialled: { address: to, port: port ?? null },
    server: { address: packet.destination, port: packet.port ?? null },
    client: packet.source,
    translatedBy,
    hops: hops.map(hopView),
    policies,
    notes: notes.map(stopView),
  };
  if (outcome.verdict === "allowed") return { verdict: "allowed", ...path };
  if (outcome.verdict === "denied") return { verdict: "denied", ...stopView(outcome), ...path };
  const expected = outcome.expected && { expected: stopView(outcome.expected) };
  return { verdict: "unknown", ...stopView(outcome), ...expected, ...path };
}

function stopView<Of extends Stop | Note>({ reason, host, sentence, remedy }: Of) {
  return { reason: reason as Of["reason"], host: hostView(host), sentence, remedy: remedy ?? null };
}

function hopView(hop: PacketProgress["hops"][number]): HopView {
  const { source, destination, port = null } = hop.packet;
  const exit = "exit" in hop ? sideView(hop.exit) : null;
  return { host: hostView(hop.host), entry: sideView(hop.entry), exit, source, destination, port };
}

function sideView(side: Side): HopView["entry"] {
  if (side.kind === "host") return { kind: side.kind, name: null };
  if (side.kind === "outside") return { kind: side.kind, name: side.interface ?? null };
  return { kind: side.kind, name: side.kind === "mesh" ? side.host.name : side.endpoint.name };
}

function hostView({ id, name }: MeshHost) {
  return { id, name };
}
