/**
 * A controller for firewall rules that permit the addresses in containers' DNS responses. Allowlists and policies each
 * have one. The DNS server holds a response until the receiver's own rules are in force, so a container never waits
 * for an update that concerns only others.
 */
import type { Controller } from "../../base/controller.ts";
import { derived, type Input } from "../../base/input.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { EndpointsView, FeatureContext } from "../feature.ts";

type Version = string | number | undefined;
type Versions = ReadonlyMap<EndpointRow, Version>;

interface Spec {
  /** The name of the rules, as in `ControllerSpec`. */
  readonly name: string;
  /** The interfaces that have such rules. */
  readonly rows: Input<readonly EndpointRow[]>;
  /** Everything else that `versionOf` reads, such as `ResolvedNames.revision`. */
  readonly sources: Readonly<Record<string, Input<unknown>>>;
  /**
   * Returns a value that changes whenever the interface's rules must change, or undefined if its responses need not
   * wait. It is called for each response, so it must be cheap.
   */
  versionOf(row: EndpointRow): Version;
  /** Writes the rules of all interfaces. It must read their sources before its first `await`. */
  apply(): Promise<void>;
}

interface Deps extends Pick<FeatureContext, "controllers"> {
  readonly endpoints: EndpointsView<EndpointRow>;
}

export class ResolvedRules {
  readonly controller: Controller;
  readonly #endpoints: Deps["endpoints"];
  readonly #spec: Spec;
  /** The version of each interface's rules that the kernel is known to have. */
  #inForce: Versions = new Map();

  constructor({ controllers, endpoints }: Deps, spec: Spec) {
    this.#endpoints = endpoints;
    this.#spec = spec;
    const versions = derived(
      { ...spec.sources, rows: spec.rows },
      ({ rows }): Versions => new Map(rows.map((row) => [row, spec.versionOf(row)])),
      (a, b) => a.size === b.size && [...a].every(([row, version]) => b.has(row) && b.get(row) === version),
    );
    this.controller = controllers.add({
      name: spec.name,
      warningKind: "policy",
      enforces: ["policies", "allowlists"],
      inputs: { versions },
      apply: async ({ versions }) => {
        // While a change is being written, and after it has failed, the kernel may have either version.
        this.#inForce = new Map([...this.#inForce].filter(([row, version]) => versions.get(row) === version));
        await spec.apply();
        this.#inForce = versions;
      },
    });
  }

  /**
   * Resolves when the rules permit all addresses that this container has received in DNS responses. Returns undefined
   * if they do already.
   * @throws what `apply` throws
   */
  awaitFor({ hostInterface }: Attachment): Promise<void> | undefined {
    const row = this.#endpoints.get(hostInterface);
    const version = row && this.#spec.versionOf(row);
    if (row === undefined || version === undefined || version === this.#inForce.get(row)) return undefined;
    return this.controller.applied();
  }
}
