/**
 * Puts this host's DNS server in front of Docker's resolver, in each container that is on a network of weave (decision 0075).
 *
 * Since Docker 28 the container's namespace exists when Docker calls the plugin. Older releases create it later, so the server gets
 * there only when the container has started, and may miss its first queries.
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import { dockerPartOf, sandboxOf } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { succeeds } from "../../host/kernel/table-changes.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { queuesByName } from "../../host/serialize.ts";
import { allowlistOf } from "../containers/allowlist.ts";
import type { Namespace } from "../containers/container-kernel.ts";
import { type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import { isPinned } from "../containers/host-routes.ts";
import type { NamespaceOwner, WriteResult } from "../containers/namespaces.ts";
import type { LocalLookUp } from "../dns/local-names.ts";
import type { DnsServer } from "../dns/server.ts";
import { inNetworkOrder } from "../networks/network-order.ts";
import type { DockerOverlay } from "./plugin.ts";

/** Docker's resolver has no names on these networks. */
const withoutNames = ["bridge", "host", "none"];

/** The warning is about the first second of a container, so it ends like the other warnings about single events. */
const lateStartShownMs = 600_000;

/** Its plan is the container's `Sandbox.key`. */
export class DockerResolvers implements NamespaceOwner<string> {
  readonly name = "the redirection of DNS queries";
  /** Called when the kernel has refused the redirection in a further container. */
  onFailure = (): void => {};
  readonly #server: DnsServer;
  readonly #overlay: DockerOverlay;
  /** By sandbox, why the server is not there. */
  readonly #failures = new Map<string, string>();
  /** By sandbox, when this router first saw it. */
  readonly #startedAt = new Map<string, number>();
  readonly #bySandbox = queuesByName();
  /** Docker has reported the containers on its own networks. */
  #hasLocalNames = false;

  constructor(server: DnsServer, overlay: DockerOverlay) {
    this.#server = server;
    this.#overlay = overlay;
    let sandboxes = this.#sandboxes();
    for (const key of sandboxes) this.#startedAt.set(key, performance.now());
    overlay.endpoints.watch(({ put, removed }) => {
      if (![...put, ...removed].some(dockerPartOf)) return;
      const before = sandboxes;
      sandboxes = this.#sandboxes();
      for (const key of before.difference(sandboxes)) this.#leave(key);
      for (const key of sandboxes.difference(before)) this.#startedAt.set(key, performance.now());
      // A container that was restarted with Docker shows its labels only now.
      for (const key of put.filter(allowlistOf).flatMap((row) => sandboxOf(row) ?? []))
        void this.#bySandbox(key, () => this.#server.stopIn(key));
      this.#answer(put);
    });
    overlay.adapter.onInspected = ({ id }) => this.#answer(overlay.endpoints.all().filter((row) => idOf(row) === id));
  }

  /**
   * Takes over the previous router's sockets, which are closed if they are not taken within seconds. Their rules are still in force.
   * Call it also when Docker has started: the path of a namespace may have led through the process of the previous dockerd.
   */
  async takeOver(): Promise<void> {
    const shut = new Set(this.#overlay.endpoints.all().filter(allowlistOf).map(sandboxOf));
    for (const key of this.#sandboxes().difference(shut)) {
      const namespace = await this.#overlay.containers.kernel.namespaceOfSandbox(key);
      if (namespace !== undefined && this.#sandboxes().has(key) && !this.#failures.has(key))
        await this.states(key, namespace).catch(() => ignoreError("dns-redirection-is-retried"));
    }
  }

  /** Serves in a namespace that Docker has not mounted yet. A failure shows when the container has started, and the rules are written again. */
  async enter(key: string, namespace: Namespace): Promise<void> {
    const { kernel } = this.#overlay.containers;
    const states = await this.states(key, namespace).catch(() => []);
    for (const state of states) if (await succeeds(kernel.writeInside(namespace.netns, this.name, state))) return;
  }

  /** While this is false, containers on Docker's own networks get no responses from the mesh, because a name there may be missing. */
  setHasLocalNames(hasLocalNames: boolean): void {
    this.#hasLocalNames = hasLocalNames;
    this.#answer(this.#overlay.endpoints.all());
  }

  /** The queries of a container with an allowlist go to the server on the host (allowlist-guards.ts). */
  plan(rows: readonly EndpointRow[]): string | undefined {
    if (rows.some(allowlistOf)) return undefined;
    return rows.map(sandboxOf).find((key) => key !== undefined);
  }

  /** The table ends with the server's sockets, so there is nothing to remove without a plan. */
  async states(key: string | undefined, { netns, identity }: Namespace): Promise<readonly KernelState[]> {
    if (key === undefined) return [];
    const tables = await this.#bySandbox(key, async () => this.#server.serveIn(key, netns, identity));
    return tables.map((table) => ({ tables: [table] }));
  }

  async written(key: string | undefined, _: unknown, { isWritten, refusal = "" }: WriteResult): Promise<void> {
    if (key === undefined) return;
    const hadFailed = this.#failures.delete(key);
    if (isWritten) return;
    this.#failures.set(key, refusal);
    await this.#bySandbox(key, () => this.#server.stopIn(key));
    if (!hadFailed) this.onFailure();
  }

  /** Whether some queries of this interface's container reach the mesh only by the redirection on the host. */
  needsRedirection(row: EndpointRow): boolean {
    if (allowlistOf(row) !== undefined) return false;
    const sandbox = dockerPartOf(row)?.sandbox;
    return sandbox !== undefined && (sandbox.isDnsLate || this.#failures.has(sandbox.key));
  }

  warnings(): readonly string[] {
    const bySandbox = Map.groupBy(this.#overlay.endpoints.all().filter(sandboxOf), sandboxOf);
    return [...bySandbox].flatMap(([key = "", rows]) => this.#warningOf(key, rows) ?? []);
  }

  /** The redirection on the host knows only the default network's names. */
  #warningOf(key: string, rows: readonly EndpointRow[]): string | undefined {
    const needy = rows.find((row) => row.inside && this.needsRedirection(row));
    const container = needy && this.#overlay.adapter.containers.get(idOf(needy));
    if (container === undefined || container.dnsServers.includes(linkLocalAddress)) return undefined;
    const remedy = `Add "dns: ${linkLocalAddress}" to its service, or use --dns ${linkLocalAddress}`;
    if (rows.some(isPinned) && container.dnsServers.length === 0)
      return `the container ${container.name} asks the host's DNS servers through its route default, which does not lead to private addresses. ${remedy}`;
    if (rows.every(({ network }) => network === defaultNetwork)) return undefined;
    if (!this.#failures.has(key) && !this.#hasStartedLate(key, rows)) return undefined;
    const problem = this.#failures.has(key)
      ? `does not find names of other hosts: ${this.#failures.get(key)}`
      : "may not find names of other hosts in its first second, because Docker is older than release 28";
    return `the container ${container.name} ${problem}. ${remedy}`;
  }

  /** Whether the container is new to this router, and began on a separate network. One that is connected later finds the server in place. */
  #hasStartedLate(key: string, rows: readonly EndpointRow[]): boolean {
    const isLate = rows.some((row) => row.network !== defaultNetwork && this.needsRedirection(row));
    return isLate && performance.now() - (this.#startedAt.get(key) ?? Number.NEGATIVE_INFINITY) < lateStartShownMs;
  }

  /** Lets the mesh's responses pass for those containers whose own names and networks are known. */
  #answer(rows: readonly EndpointRow[]): void {
    for (const row of rows) {
      const [key, id] = [sandboxOf(row), idOf(row)];
      const container = this.#overlay.adapter.containers.get(id);
      if (key === undefined || !row.inside || container === undefined) continue;
      if (this.#hasLocalNames || container.ownMemberships.every(({ network }) => withoutNames.includes(network)))
        this.#server.localNames.set(key, (name) => this.#lookUp(id, name));
    }
  }

  /** O(containers) for a container that has a network of Docker's own. */
  #lookUp(id: string, name: string): ReturnType<LocalLookUp> {
    const { containers } = this.#overlay.adapter;
    const { networks = [], ownMemberships = [] } = containers.get(id) ?? {};
    const isName = (text: string) => text.length === name.length && text.toLowerCase() === name;
    if (networks.some(({ links }) => links.some(isName))) return "link";
    const searched = ownMemberships.filter(({ network }) => !withoutNames.includes(network));
    for (const { network } of inNetworkOrder(searched, (membership) => membership.network)) {
      const named = [...containers.values()].flatMap((other) =>
        other.ownMemberships.filter((on) => on.network === network && (isName(other.name) || on.aliases.some(isName))),
      );
      if (named.length > 0) return named.flatMap(({ addresses }) => addresses);
    }
    return undefined;
  }

  /** Our sockets would keep the namespace of a container alive that is not on the mesh any more. */
  #leave(key: string): void {
    this.#failures.delete(key);
    this.#startedAt.delete(key);
    this.#server.localNames.set(key, undefined);
    void this.#bySandbox(key, () => this.#server.stopIn(key));
  }

  #sandboxes(): ReadonlySet<string> {
    return new Set(this.#overlay.endpoints.all().flatMap((row) => sandboxOf(row) ?? []));
  }
}
