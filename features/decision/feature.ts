/** Takes snapshots for `decide`, and serves the API's decisions. */
import type { DecisionProtocol, SenderRequest } from "../../api/decision.ts";
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { parseAsIpv4 } from "../../base/ipv6.ts";
import type { RestrictionKind } from "../../base/restriction-kinds.ts";
import type { Millis } from "../../base/time.ts";
import { coalesced } from "../../host/serialize.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { PacketSender } from "./connection.ts";
import { decide } from "./decide.ts";
import { decisionView } from "./decision-view.ts";
import { confirmedKinds, type EnforcementCheckDeps, enforcementContribution } from "./enforcement.ts";
import { FactsExchange, type FetchedFacts } from "./facts-exchange.ts";
import { meshState } from "./mesh.ts";
import { type Contribution, models } from "./model.ts";
import { type ConnectionOrigin, originAt } from "./origin.ts";
import { decidePorts, type PacedDecide } from "./port-ranges.ts";
import { HostFacts, Snapshot, type SnapshotPart, type SnapshotReading } from "./snapshot.ts";

export interface DecisionDeps
  extends Pick<FeatureContext, "clock" | "ipam" | "peerKeyOf" | "present" | "survey" | "members" | "isAdmin">,
    EnforcementCheckDeps {
  /** The features' models and readings. Their checks run in this order. */
  contributions(): readonly Contribution[];
  /** Asks all reachable hosts whether they enforce these kinds of restriction, for `isEnforcedBy`. It never rejects. */
  confirm(kinds: readonly RestrictionKind[], timeoutMs: Millis): Promise<unknown>;
}

interface OriginRequest {
  readonly from: SenderRequest;
  readonly to: string;
  readonly source?: string | undefined;
}

/** How long a complete snapshot waits for hosts that are still applying a change. */
const confirmationMs: Millis = 2_000;

/** The number of connections that a request decides before it yields to the router's other work. */
const decidedAtOnce = 200;

export class Decisions implements Feature {
  readonly name = "decisions";
  readonly handlers: NonNullable<Feature["handlers"]> = {
    "POST /v1/decisions": async ({ connections }) => {
      const snapshot = await this.complete();
      const paced = this.#pacedOn(snapshot);
      const decisions = [];
      for (const request of connections) {
        const connection = { ...request, port: portOf(request), ...this.#originOf(snapshot, request) };
        decisions.push(decisionView(connection, await paced(connection)));
      }
      return { decisions };
    },
    "POST /v1/decisions/ports": async ({ from, to, source }) => {
      const snapshot = await this.complete();
      const ends = { ...this.#originOf(snapshot, { from, to, source }), to };
      const ranges = await decidePorts(snapshot, ends, this.#pacedOn(snapshot));
      return {
        ranges: ranges.map(({ protocol, firstPort, lastPort, decision }) => ({
          protocol,
          firstPort: firstPort ?? null,
          lastPort: lastPort ?? null,
          ...decisionView({ to, port: firstPort }, decision),
        })),
      };
    },
  };
  readonly #deps: DecisionDeps;
  /** Concurrent requests share one round of questions, so that a silent host does not delay them one after the other. */
  readonly #fetchFacts: () => Promise<FetchedFacts>;

  constructor(deps: DecisionDeps) {
    this.#deps = deps;
    const exchange = new FactsExchange({ ...deps, factsFor: (requester) => this.#factsFor(requester) });
    const others = () => [...deps.present()].filter((host) => host !== deps.self);
    this.#fetchFacts = coalesced(() => exchange.fetch(others(), this.#hostFacts()));
  }

  /**
   * Returns a snapshot with the shared state and this host's own facts. Each part is read when it is first used, so the
   * call is cheap, and the snapshot should be used at once.
   */
  local(): Snapshot {
    return this.#snapshotWith(new Map());
  }

  /** Like `local`, but reads all parts now, so that the snapshot keeps the present state. */
  capture(): Snapshot {
    const snapshot = this.local();
    for (const { part } of this.#readings()) snapshot.get(part);
    return snapshot;
  }

  /** Returns a snapshot that also has the facts and confirmations of all hosts that answer. It never rejects. */
  async complete(): Promise<Snapshot> {
    // The facts come second, so that they show the changes that the hosts have confirmed.
    await this.#deps.confirm(confirmedKinds, confirmationMs);
    const [fetched] = await Promise.all([this.#fetchFacts(), this.#refresh()]);
    return this.#snapshotWith(fetched);
  }

  /**
   * Like `complete`, for a caller that is about to change the state. It reads the shared state before it returns, and
   * waits for no confirmation.
   */
  async beforeChange(): Promise<Snapshot> {
    const { self } = this.#deps;
    const fetched = new Map<PeerKey, NonNullable<ReturnType<FetchedFacts["get"]>>>();
    const snapshot = this.#snapshotWith(fetched);
    for (const { part } of this.#readings()) if (!(part instanceof HostFacts)) snapshot.get(part);
    const fetching = this.#fetchFacts();
    await this.#refresh();
    for (const part of this.#hostFacts()) snapshot.facts(self, part);
    for (const [host, facts] of await fetching) fetched.set(host, facts);
    return snapshot;
  }

  #pacedOn(snapshot: Snapshot): PacedDecide {
    let count = 0;
    return async (connection) => {
      if (++count % decidedAtOnce === 0) await this.#deps.clock.sleep(0);
      return decide(snapshot, connection);
    };
  }

  #snapshotWith(fetched: FetchedFacts): Snapshot {
    const { self } = this.#deps;
    const readers = new Map(this.#readings().map(({ part, read }) => [part, read]));
    const own = new Map<SnapshotPart, unknown>([[models, this.#contributions().flatMap(({ model }) => model ?? [])]]);
    const snapshot: Snapshot = new Snapshot((part, host = self) =>
      host === self ? own.getOrInsertComputed(part, () => readers.get(part)?.(snapshot)) : fetched.get(host)?.get(part),
    );
    return snapshot;
  }

  #contributions(): readonly Contribution[] {
    return [...this.#deps.contributions(), enforcementContribution(this.#deps)];
  }

  #readings(): readonly SnapshotReading[] {
    return this.#contributions().flatMap(({ readings = [] }) => readings);
  }

  #hostFacts(): readonly HostFacts<unknown>[] {
    return this.#readings().flatMap(({ part }) => (part instanceof HostFacts ? part : []));
  }

  async #refresh(): Promise<void> {
    await Promise.allSettled(this.#contributions().map(async (contribution) => contribution.refresh?.()));
  }

  /** A confined host gets no facts, because they name the containers and addresses of other networks. */
  async #factsFor(requester: PeerKey): Promise<object> {
    const { self, members, isAdmin } = this.#deps;
    const member = members().hosts.find(({ peer, state }) => peer === requester && state !== "removed");
    if (member === undefined || member.terms.networks !== undefined) return {};
    await this.#refresh();
    const snapshot = this.local();
    const allowed = this.#hostFacts().filter(({ audience }) => audience === "members" || isAdmin(requester));
    // The requester may ask while the features are still starting, and then gets the facts that can be read.
    const entries = await Promise.allSettled(allowed.map(async (part) => [part.name, snapshot.facts(self, part)]));
    return Object.fromEntries(entries.flatMap((entry) => (entry.status === "fulfilled" ? [entry.value] : [])));
  }

  /** Returns who sends from `address` to `destination`. */
  originAt(snapshot: Snapshot, address: string, destination: string): ConnectionOrigin {
    return originAt(snapshot, address, destination, (text) => {
      const { ipv6Prefix, ownerOf } = this.#deps.ipam();
      const ipv4 = parseAsIpv4(ipv6Prefix, text);
      return ipv4 === undefined ? undefined : ownerOf(ipv4);
    });
  }

  /** @throws CONTAINER_UNKNOWN, PEER_UNKNOWN, PEER_AMBIGUOUS */
  #originOf(snapshot: Snapshot, { from, to, source }: OriginRequest): ConnectionOrigin {
    const origin =
      from.kind === "address" ? this.originAt(snapshot, from.address, to) : { from: this.#senderOf(snapshot, from) };
    return source === undefined ? origin : { ...origin, source };
  }

  #senderOf(snapshot: Snapshot, from: Exclude<SenderRequest, { kind: "address" }>): PacketSender {
    if (from.kind !== "container") return { ...from, host: this.#deps.peerKeyOf(from.host) } as PacketSender;
    const endpoint = snapshot.get(meshState).endpointAt(from.address);
    if (endpoint !== undefined) return { kind: "container", endpoint };
    const text = `no container has the address ${from.address}. Run weave ps --all-hosts to list containers`;
    throw apiError("CONTAINER_UNKNOWN", text, { container: from.address });
  }
}

/** @throws API_REQUEST_INVALID */
function portOf({ protocol, port }: { readonly protocol: DecisionProtocol; readonly port?: number | undefined }) {
  if (protocol === "icmp" || protocol === "other") return undefined;
  if (port !== undefined) return port;
  throw apiError("API_REQUEST_INVALID", `a port is required for protocol ${protocol}`, { field: "port" });
}
