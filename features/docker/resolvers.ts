/**
 * Puts this host's DNS server in front of Docker's resolver, in each container that is on a network of weave
 * (features/dns/README.md#dns-inside-dockers-containers).
 *
 * Since Docker 28 the container's namespace exists when Docker calls the plugin. Older releases create it later, so the
 * server gets there only when the container has started, and may miss its first queries.
 */

import { BackgroundJobs } from "../../base/background-jobs.ts";
import { fallBackTo, ignoreError } from "../../base/ignored-errors.ts";
import { Revision } from "../../base/input.ts";
import { dockerPartOf, sandboxOf } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { succeeds } from "../../host/kernel/table-changes.ts";
import { queuesByName } from "../../host/serialize.ts";
import type { Namespace } from "../containers/container-kernel.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import { isPinned } from "../containers/host-routes.ts";
import type { NamespaceOwner, WriteResult } from "../containers/namespaces.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import type { LocalLookUp } from "../dns/local-names.ts";
import type { DnsServer } from "../dns/server.ts";
import type { FeatureContext } from "../feature.ts";
import { inNetworkOrder } from "../networks/network-order.ts";
import type { DockerAdapter } from "./adapter.ts";

interface ResolversDeps
  extends Pick<ContainerOverlay, "containers" | "endpoints">,
    Pick<FeatureContext, "clock" | "barrier"> {
  readonly adapter: DockerAdapter;
}

/** Docker's resolver resolves no container names on these built-in networks. */
const withoutNames = ["bridge", "host", "none"];

/**
 * How long `weave status` warns that a container may have failed to resolve names in its first second. Like other
 * warnings about single events, this one expires.
 */
const lateStartShownMs = 600_000;

/**
 * Redirects DNS queries inside each container to this host's DNS server. The plan for a container is its `Sandbox.key`.
 */
export class DockerResolvers implements NamespaceOwner<string> {
  readonly name = "the redirection of DNS queries";
  /** Advances when the kernel begins or ceases to refuse the redirection in a container. */
  readonly refusals = new Revision();
  readonly #stops = new BackgroundJobs("the DNS server inside Docker containers");
  readonly #server: DnsServer;
  readonly #overlay: ResolversDeps;
  /** For each sandbox in which the DNS server could not be set up, the reason. */
  readonly #failures = new Map<string, string>();
  /** For each sandbox, the time at which this router first saw it. */
  readonly #startedAt = new Map<string, number>();
  readonly #bySandbox = queuesByName();
  /** Whether Docker has reported the containers on its own networks, so that their names are known. */
  #hasLocalNames = false;

  constructor(server: DnsServer, overlay: ResolversDeps) {
    this.#server = server;
    this.#overlay = overlay;
    let sandboxes = this.#sandboxes();
    for (const key of sandboxes) this.#startedAt.set(key, overlay.clock.now());
    overlay.endpoints.watch(({ put, removed }) => {
      if (![...put, ...removed].some(dockerPartOf)) return;
      const before = sandboxes;
      sandboxes = this.#sandboxes();
      for (const key of before.difference(sandboxes)) this.#leave(key);
      for (const key of sandboxes.difference(before)) this.#startedAt.set(key, overlay.clock.now());
      // A container that restarted with dockerd reveals its labels only now.
      this.#stopInRestricted(put);
      this.#answer(put);
    });
    overlay.containers.allowlists.revision.watch(() => this.#stopInRestricted(overlay.endpoints.all()));
    overlay.adapter.watchInspections(({ id }) =>
      this.#answer(overlay.endpoints.all().filter((row) => visibleContainerId(row) === id)),
    );
    overlay.adapter.starts.watch(() => this.setHasLocalNames(false));
    overlay.barrier.track(this.#stops);
  }

  #stopInRestricted(rows: readonly EndpointRow[]): void {
    for (const key of this.#restrictedSandboxes(rows))
      this.#stops.add(this.#bySandbox(key, () => this.#server.transport.stopIn(key)));
  }

  #restrictedSandboxes(rows: readonly EndpointRow[]): ReadonlySet<string> {
    const { allowlists } = this.#overlay.containers;
    return new Set(rows.flatMap((row) => (allowlists.restricts([row]) ? (sandboxOf(row) ?? []) : [])));
  }

  /**
   * Takes over the previous router's DNS sockets in containers, which are closed unless they are taken within seconds.
   * Their redirection rules are still in force. Call it also when Docker has started, because the path of a namespace
   * may have led through the process of the previous dockerd.
   */
  async takeOver(): Promise<void> {
    const blocked = this.#restrictedSandboxes(this.#overlay.endpoints.all());
    for (const key of this.#sandboxes().difference(blocked)) {
      const namespace = await this.#overlay.containers.kernel.namespaceOfSandbox(key);
      if (namespace !== undefined && this.#sandboxes().has(key) && !this.#failures.has(key))
        await this.states(key, namespace).catch(() => ignoreError("dns-redirection-is-retried"));
    }
  }

  /**
   * Starts serving DNS in a namespace that Docker has not mounted yet. Errors are ignored here: the rules are written
   * again when the container has started, which reports a failure.
   */
  async enter(key: string, namespace: Namespace): Promise<void> {
    const { kernel } = this.#overlay.containers;
    const states = await this.states(key, namespace).catch(fallBackTo([], "dns-rules-are-written-after-the-start"));
    for (const state of states) if (await succeeds(kernel.writeInside(namespace.netns, this.name, state))) return;
  }

  /**
   * Records whether the names on Docker's own networks are known. Until they are, containers on those networks get no
   * responses from the mesh, because a local name must take precedence.
   */
  setHasLocalNames(hasLocalNames: boolean): void {
    this.#hasLocalNames = hasLocalNames;
    this.#answer(this.#overlay.endpoints.all());
  }

  /**
   * Returns no plan for a container with an allowlist, whose queries go to the server on the host instead
   * (allowlist-guards.ts).
   */
  plan(rows: readonly EndpointRow[]): string | undefined {
    if (this.#overlay.containers.allowlists.restricts(rows)) return undefined;
    return rows.map(sandboxOf).find((key) => key !== undefined);
  }

  /**
   * Opens the DNS server's sockets in the container, and returns the redirection table. If `key` is undefined, there is
   * nothing to clean up, because the kernel deletes the table when the sockets close.
   */
  async states(key: string | undefined, { netns, identity }: Namespace): Promise<readonly KernelState[]> {
    if (key === undefined) return [];
    const tables = await this.#bySandbox(key, async () => this.#server.transport.serveIn(key, netns, identity));
    return tables.map((table) => ({ tables: [table] }));
  }

  async written(key: string | undefined, _: unknown, { isWritten, refusal = "" }: WriteResult): Promise<void> {
    if (key === undefined) return;
    const hadFailed = this.#failures.delete(key);
    if (!isWritten) {
      this.#failures.set(key, refusal);
      await this.#bySandbox(key, () => this.#server.transport.stopIn(key));
    }
    if (hadFailed === isWritten) this.refusals.advance();
  }

  /** Whether some queries of this interface's container reach the mesh only by the redirection on the host. */
  needsRedirection(row: EndpointRow): boolean {
    if (this.#overlay.containers.allowlists.isRestricted(row)) return false;
    const sandbox = dockerPartOf(row)?.sandbox;
    return sandbox !== undefined && (sandbox.isDnsLate || this.#failures.has(sandbox.key));
  }

  warnings(): readonly string[] {
    const bySandbox = Map.groupBy(this.#overlay.endpoints.all().filter(sandboxOf), sandboxOf);
    return [...bySandbox].flatMap(([key = "", rows]) => this.#warningOf(key, rows) ?? []);
  }

  /**
   * Returns a warning if a container depends on the redirection on the host, and that is not enough: it serves only the
   * default network's names.
   */
  #warningOf(key: string, rows: readonly EndpointRow[]): string | undefined {
    const needy = rows.find((row) => row.inside && this.needsRedirection(row));
    const container = needy && this.#overlay.adapter.containers.get(visibleContainerId(needy));
    if (container === undefined || container.dnsServers.includes(linkLocalAddress)) return undefined;
    const remedy = `Add "dns: ${linkLocalAddress}" to its Compose service, or use --dns ${linkLocalAddress}`;
    if (rows.some(isPinned) && container.dnsServers.length === 0)
      return `container ${container.name} queries the host's DNS servers through its weave.route=default route, which cannot reach private addresses. ${remedy}`;
    if (rows.every(({ network }) => network === defaultNetwork)) return undefined;
    if (!this.#failures.has(key) && !this.#hasStartedLate(key, rows)) return undefined;
    const problem = this.#failures.has(key)
      ? `cannot resolve names from other hosts: ${this.#failures.get(key)}`
      : "may fail to resolve names from other hosts for the first second after it starts, because Docker is older than version 28";
    return `container ${container.name} ${problem}. ${remedy}`;
  }

  /**
   * Whether the container started recently on a separate network, before the DNS server could enter it. A container
   * that joins the network later finds the server in place.
   */
  #hasStartedLate(key: string, rows: readonly EndpointRow[]): boolean {
    const isLate = rows.some((row) => row.network !== defaultNetwork && this.needsRedirection(row));
    return (
      isLate && this.#overlay.clock.now() - (this.#startedAt.get(key) ?? Number.NEGATIVE_INFINITY) < lateStartShownMs
    );
  }

  /**
   * Enables the mesh's DNS responses for each of these containers whose local names, those on Docker's own networks,
   * are known.
   */
  #answer(rows: readonly EndpointRow[]): void {
    for (const row of rows) {
      const key = sandboxOf(row);
      const id = visibleContainerId(row);
      const container = this.#overlay.adapter.containers.get(id);
      if (key === undefined || !row.inside || container === undefined) continue;
      if (this.#hasLocalNames || container.ownMemberships.every(({ network }) => withoutNames.includes(network)))
        this.#server.localNames.set(key, (name) => this.#lookUp(id, name));
    }
  }

  /**
   * Looks a name up among the container's links and on its networks of Docker's own drivers. O(containers) if it has
   * such a network.
   */
  #lookUp(id: string, name: string): ReturnType<LocalLookUp> {
    const { containers } = this.#overlay.adapter;
    const { networks = [], ownMemberships = [] } = containers.get(id) ?? {};
    const isName = (text: string) => text.length === name.length && text.toLowerCase() === name;
    if (networks.some(({ links }) => links.some(isName))) return "link";
    const searched = ownMemberships.filter(({ network }) => !withoutNames.includes(network));
    for (const { network } of inNetworkOrder(searched, (membership) => membership.network)) {
      const named = [...containers.values()].flatMap((candidate) =>
        candidate.ownMemberships.filter(
          (on) => on.network === network && (isName(candidate.name) || on.aliases.some(isName)),
        ),
      );
      if (named.length > 0) return named.flatMap(({ addresses }) => addresses);
    }
    return undefined;
  }

  /**
   * Stops serving a container that has left the mesh. The DNS server's sockets would otherwise keep its namespace
   * alive.
   */
  #leave(key: string): void {
    this.#failures.delete(key);
    this.#startedAt.delete(key);
    this.#server.localNames.set(key, undefined);
    this.#stops.add(this.#bySandbox(key, () => this.#server.transport.stopIn(key)));
  }

  #sandboxes(): ReadonlySet<string> {
    return new Set(this.#overlay.endpoints.all().flatMap((row) => sandboxOf(row) ?? []));
  }
}
