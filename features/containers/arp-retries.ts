/**
 * Makes a container repeat its ARP requests quickly and for a long time while its bridge port is *closed*, that is,
 * blocked until the container's labels are known (closed-ports.ts). The container's first packet waits for an ARP
 * reply, and the closed port drops ARP. By default the kernel would retry only after a second, and fail the connection
 * after three seconds (arp(7)).
 */
import type { Controller } from "../../base/controller.ts";
import type { Millis } from "../../base/time.ts";
import { isClosed, sandboxOf, startsClosed } from "../../host/containers/attachment.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import type { FeatureContext } from "../feature.ts";
import type { EndpointRow } from "./endpoint-row.ts";
import type { Rows } from "./endpoint-table.ts";
import type { Entered, NamespaceOwner, Namespaces } from "./namespaces.ts";

interface Plan {
  readonly ports: readonly string[];
  /**
   * Counts changes of the host's links while an interface may still be moving into the container, so that the settings
   * are written again after the move. Undefined once all interfaces are inside.
   */
  readonly linkChanges: number | undefined;
}

/** These sysctls make the kernel send an ARP request every 50 ms, for 30 seconds. */
const whileClosed = { retrans_time_ms: "50", mcast_solicit: "600" };
const kernelDefaults = { retrans_time_ms: "1000", mcast_solicit: "3" };
/**
 * How long a container keeps the fast ARP retries after its port has opened. A pending lookup has already sent more
 * requests than the kernel's defaults allow, so it would fail at once if the defaults returned immediately.
 */
const afterOpeningMs: Millis = 2_000;

export class ArpRetries implements NamespaceOwner<Plan> {
  readonly name = "the ARP settings";
  readonly #deps: Pick<FeatureContext, "clock" | "kernel" | "controllers">;
  readonly #rows: Rows;
  readonly #changed: () => Promise<unknown>;
  /** The ports whose containers currently have the fast ARP retries (`whileClosed`). */
  readonly #withFastArp = new Set<string>();
  readonly #links: Controller;
  #linkChanges = 0;

  constructor(
    deps: Pick<FeatureContext, "clock" | "kernel" | "controllers">,
    rows: Rows,
    namespaces: Pick<Namespaces, "declare">,
  ) {
    this.#deps = deps;
    this.#rows = rows;
    this.#changed = namespaces.declare(this);
    // Follow the host's links, because a Docker daemon that is starting runs its containers before it reports them.
    this.#links = deps.controllers.add({
      name: "the ARP settings of starting containers",
      warningKind: "containers",
      enforces: [],
      inputs: { links: deps.kernel.changes(({ interfaces }) => interfaces) },
      apply: () => {
        if (!rows.all().some((row) => isClosed(row) && sandboxOf(row) && !row.inside)) return;
        this.#linkChanges++;
        // The barrier tracks these writes itself, and a container that hangs must not delay the others.
        void this.#changed();
      },
    });
  }

  begin(): Promise<void> {
    this.#rows.watch(({ put, removed }) => {
      for (const { hostInterface } of removed) this.#withFastArp.delete(hostInterface);
      for (const { hostInterface: port, phase } of put)
        if (phase === "open" && this.#withFastArp.has(port))
          this.#deps.clock.after(afterOpeningMs, () => this.#end(port));
    });
    return this.#links.start();
  }

  plan(rows: readonly EndpointRow[]): Plan | undefined {
    const fast = rows.filter((row) => isClosed(row) || this.#withFastArp.has(row.hostInterface));
    if (fast.length === 0) return undefined;
    const linkChanges = fast.every((row) => row.inside || this.#withFastArp.has(row.hostInterface))
      ? undefined
      : this.#linkChanges;
    return { ports: fast.map(({ hostInterface }) => hostInterface), linkChanges };
  }

  states(plan: Plan | undefined, { interfaces }: Entered): readonly KernelState[] {
    const sysctls: Record<string, string> = {};
    for (const [port, { attachment, name }] of interfaces) {
      if (!startsClosed(attachment)) continue;
      const settings = plan?.ports.includes(port) ? whileClosed : kernelDefaults;
      for (const [setting, value] of Object.entries(settings)) sysctls[`net/ipv4/neigh/${name}/${setting}`] = value;
      if (isClosed(attachment)) this.#withFastArp.add(port);
    }
    return [{ sysctls }];
  }

  /**
   * Restores the default ARP settings, unless the port is closed again: podman reuses the port when it restarts a
   * container.
   */
  #end(port: string): void {
    if (this.#rows.get(port)?.phase === "open" && this.#withFastArp.delete(port)) void this.#changed();
  }
}
