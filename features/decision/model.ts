/** How a feature describes its rules to `decide`. Each method stands for a stage of the packet filter, and is pure. */
import type { MissingEntry } from "../../api/allowlists.ts";
import type { DenialReason, PolicyFindingView, Translator, UnknownReason } from "../../api/decision.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { Arrival, DialledConnection, FirstPacket, Hop, Side, Translated } from "./connection.ts";
import type { MeshHost, MeshInterface } from "./mesh.ts";
import { SharedState, type Snapshot, type SnapshotReading } from "./snapshot.ts";

export interface Denial {
  readonly verdict: "denied";
  readonly reason: DenialReason;
  /** The host that stops the packet. */
  readonly host: MeshHost;
  /** Says what stops the packet, with names. It has no full stop. */
  readonly sentence: string;
  readonly remedy: string | undefined;
  /** If allowlists deny the destination: the entry that each of them lacks. */
  readonly missing?: readonly MissingEntry[];
}

/** Says why the packet probably misses the server that the user means, although nothing drops it. */
export interface Note extends Omit<Denial, "verdict"> {
  readonly verdict: "note";
}

export interface Unknown {
  readonly verdict: "unknown";
  readonly reason: UnknownReason;
  /** The host that the missing fact is about. */
  readonly host: MeshHost;
  readonly sentence: string;
  readonly remedy: string | undefined;
  /** For the reason `enforcement`: the denial that the host should enforce. */
  readonly expected?: Denial;
}

export type Stop = Denial | Unknown;

/** A new destination. A stage returns several if the kernel chooses among them. */
export interface TranslatedDestination {
  readonly by: Translator;
  readonly destination: string;
  readonly port: number | undefined;
}

/** A policy's verdict at one end, which the decision reports even if it allows the connection. */
export interface PolicyFinding {
  readonly verdict: "finding";
  readonly policy: PolicyFindingView;
}

/**
 * A method returns undefined if the feature does not concern the packet. The first model that answers wins, except in
 * `check`, where every model can stop the packet and none can accept it for the others.
 */
export interface Model {
  /** Destination NAT inside a client's namespace, before its routes choose an interface and a source. */
  translateInClient?(
    snapshot: Snapshot,
    client: MeshInterface,
    connection: DialledConnection,
  ): readonly TranslatedDestination[] | Stop | undefined;
  /** For a container that has no route to the destination: a better explanation than that fact alone. */
  whyNoRoute?(snapshot: Snapshot, client: MeshInterface, destination: string): Denial | undefined;
  /** The stages `dnat_*` and `output_dnat_*`, and the runtime's NAT. Switched frames do not get here. */
  translate?(snapshot: Snapshot, arrival: Arrival): readonly TranslatedDestination[] | Stop | undefined;
  /**
   * The host's routes for a destination that is neither the host's nor a container's. The default is `outside`. If the
   * result is another host, that host routes the packet too.
   */
  route?(snapshot: Snapshot, packet: Translated): Side | Stop | undefined;
  /** Returns a LAN port of the network. The bridges send it the frames for addresses that no record lists. */
  lanPortOn?(snapshot: Snapshot, network: number): { readonly host: MeshHost; readonly side: Side } | undefined;
  /** The filter stages. After an `Unknown` the packet goes on, because a later denial settles the question. */
  check?(snapshot: Snapshot, hop: Hop): Stop | Note | readonly (Stop | PolicyFinding | Note)[] | undefined;
  /** The stages `snat_*`. Returns the new source address. */
  masquerade?(snapshot: Snapshot, hop: Hop): string | Stop | undefined;
  /** For a packet that a program on the host receives: the connection that this program opens, as docker-proxy does. */
  relay?(snapshot: Snapshot, hop: Hop): { readonly by: Translator; readonly packet: FirstPacket } | Stop | undefined;
  /**
   * Checks that replies get back through a hop. It runs only if the first packet has arrived. `client` is the source
   * address that the server sees. A denial is reported with the reason `no_return_route`, whichever rule causes it.
   */
  checkReplies?(snapshot: Snapshot, hop: Hop, client: string): Stop | undefined;
  /**
   * Returns every port at which this model's answer on `host` may differ from that for the port below: for a range,
   * its first port and the one after its last. Too many ports only cost time.
   */
  portBoundaries?(snapshot: Snapshot, host: PeerKey): Iterable<number>;
}

/** The features' models, in the order in which their checks run. */
export const models = new SharedState<readonly Model[]>("models");

/** A feature's share in decisions: its model, and the parts of the snapshot that it reads on this host. */
export interface Contribution {
  readonly model?: Model;
  readonly readings?: readonly SnapshotReading[];
  /** Reads from the kernel what the readings cannot wait for. It runs before a user or another host gets the facts. */
  refresh?(): Promise<void>;
}

export function denied(reason: DenialReason, host: MeshHost, sentence: string, remedy?: string): Denial {
  return { verdict: "denied", reason, host, sentence, remedy };
}

/** @param subject the missing facts as a noun phrase, such as "its published ports" */
export function missingFacts(host: MeshHost, subject: string): Unknown {
  const [sentence, remedy] = host.isReachable
    ? [`${host.name} has not reported ${subject} to this host`, `Run this command on an admin host or on ${host.name}`]
    : [`${host.name} is unreachable, and no other host knows ${subject}`, undefined];
  return { verdict: "unknown", reason: "host_facts", host, sentence, remedy };
}

export function isStop(value: unknown): value is Stop {
  const verdict = (value as Partial<Stop> | undefined)?.verdict;
  return verdict === "denied" || verdict === "unknown";
}
