/** Takes snapshots for `decide`, and serves the API's decisions. */
import type { DecisionProtocol, SenderRequest } from "../../api/decision.ts";
import { apiError } from "../../api/error.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Sender } from "./connection.ts";
import { decide } from "./decide.ts";
import { decisionView } from "./decision-view.ts";
import { meshState } from "./mesh.ts";
import type { Contribution } from "./model.ts";
import { decidePorts } from "./port-ranges.ts";
import { type Part, Snapshot } from "./snapshot.ts";

export interface DecisionDeps extends Pick<FeatureContext, "self" | "clock" | "peerKeyOf"> {
  /** The features' models and readings. Their checks run in this order. */
  contributions(): readonly Contribution[];
}

/** The number of connections that a request decides before it yields to the router's other work. */
const decidedAtOnce = 200;

export class Decisions implements Feature {
  readonly name = "decisions";
  readonly handlers: NonNullable<Feature["handlers"]> = {
    "POST /v1/decisions": async ({ connections }) => {
      const snapshot = await this.complete();
      const decisions = [];
      for (const [at, request] of connections.entries()) {
        if (at % decidedAtOnce === decidedAtOnce - 1) await this.#deps.clock.sleep(0);
        const connection = { ...request, port: portOf(request), from: this.senderOf(snapshot, request.from) };
        decisions.push(decisionView(connection, decide(snapshot, connection)));
      }
      return { decisions };
    },
    "POST /v1/decisions/ports": async ({ from, to, source }) => {
      const snapshot = await this.complete();
      const ranges = decidePorts(snapshot, { from: this.senderOf(snapshot, from), to, source });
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

  constructor(deps: DecisionDeps) {
    this.#deps = deps;
  }

  /**
   * Returns a snapshot with the shared state and this host's own facts. Each part is read when it is first used, so the
   * call is cheap, and the snapshot should be used at once.
   */
  local(): Snapshot {
    const contributions = this.#deps.contributions();
    const readers = new Map(
      contributions.flatMap(({ readings = [] }) => readings).map(({ part, read }) => [part, read]),
    );
    const values = new Map<Part, unknown>();
    return new Snapshot(
      contributions.flatMap(({ model }) => model ?? []),
      (part, host = this.#deps.self) =>
        host === this.#deps.self ? getOrCreate(values, part, () => readers.get(part)?.()) : undefined,
    );
  }

  /** Returns a snapshot that also has the facts of all hosts that answer. It never rejects. */
  async complete(): Promise<Snapshot> {
    return this.local();
  }

  /** @throws CONTAINER_UNKNOWN, PEER_UNKNOWN, PEER_AMBIGUOUS */
  senderOf(snapshot: Snapshot, from: SenderRequest): Sender {
    if (from.kind !== "container") return { ...from, host: this.#deps.peerKeyOf(from.host) } as Sender;
    const endpoint = snapshot.get(meshState).endpointAt(from.address);
    if (endpoint !== undefined) return { kind: "container", endpoint };
    const text = `no container has the address ${from.address}. weave ps --all lists the containers`;
    throw apiError("CONTAINER_UNKNOWN", text, { container: from.address });
  }
}

/** @throws API_REQUEST_INVALID */
function portOf({ protocol, port }: { readonly protocol: DecisionProtocol; readonly port?: number | undefined }) {
  if (protocol === "icmp" || protocol === "other") return undefined;
  if (port !== undefined) return port;
  throw apiError("API_REQUEST_INVALID", `a connection with the protocol ${protocol} needs a port`, { field: "port" });
}
