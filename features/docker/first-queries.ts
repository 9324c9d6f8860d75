/**
 * Takes control of a container's DNS queries before its first instruction runs, where rules or names depend on that
 * (features/allowlists/README.md#blocking-dockers-resolver).
 *
 * - If the container has an allowlist, Docker's resolver is blocked. If that is not possible, the container does not
 *   start.
 * - While a policy has `domainNames`, weave's DNS server starts listening inside the container. Since Docker 28 that
 *   always happens in time (resolvers.ts).
 * - So it does on a network with services. Docker's resolver would give a replica's own address, which a proxy keeps.
 * - The same goes for a container that is only on `--internal` networks. Since the fix for CVE-2024-29018, which Debian
 *   12 has, Docker's resolver forwards none of its queries, so its first ones would miss the names of other hosts.
 *
 * While dockerd starts, it restarts its containers before its API reports their labels. The router then finds the
 * container's id by itself, and takes the labels from its store.
 */

import { formatIpv4 } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import { event } from "../../base/machine.ts";
import { type Sandbox, sandboxOf } from "../../host/containers/attachment.ts";
import { assertNoOtherNetworks, egressLabel } from "../containers/allowlist.ts";
import { resolverBlock } from "../containers/allowlist-guards.ts";
import type { Namespace } from "../containers/container-kernel.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import type { FeatureContext } from "../feature.ts";
import { defaultNetworkName } from "../networks/network.ts";
import type { DockerAdapter } from "./adapter.ts";
import { dockerRefusal } from "./error.ts";
import type { DockerPlatform } from "./platform.ts";
import type { Paused } from "./start-barrier.ts";

export interface FirstQueriesServer {
  isNeeded(row: EndpointRow): boolean;
  /**
   * Makes the DNS server listen inside the container's namespace. Never rejects. `key` is the container's
   * `Sandbox.key`.
   */
  enter(key: string, namespace: Namespace): Promise<void>;
}

export class FirstQueries {
  /** The host's DNS server, or undefined if the host has none. */
  readonly #server: FirstQueriesServer | undefined;
  readonly #platform: DockerPlatform;
  readonly #overlay: Pick<ContainerOverlay, "containers" | "endpoints">;
  readonly #adapter: DockerAdapter;
  readonly #event: FeatureContext["event"];
  /** The keys of the sandboxes whose start is paused by start-barrier.ts. */
  readonly #held = new Set<string>();

  constructor(
    overlay: ContainerOverlay,
    adapter: DockerAdapter,
    server: FirstQueriesServer | undefined,
    platform: DockerPlatform,
    report: FeatureContext["event"],
  ) {
    this.#server = server;
    this.#platform = platform;
    this.#overlay = overlay;
    this.#adapter = adapter;
    this.#event = report;
  }

  /**
   * Prepares the container's DNS before it starts. Call it during Docker's call `Join`.
   * @param waitingName the interface's name while it is still in the host's namespace
   * @throws DOCKER_REFUSED
   */
  async beforeStart(row: EndpointRow, sandbox: Sandbox, waitingName: string): Promise<void> {
    if (this.#held.has(sandbox.key)) return;
    try {
      if (sandbox.isDnsLate) {
        const needsServer = this.#server !== undefined && (row.isInternal || this.#server.isNeeded(row));
        if (this.#overlay.containers.allowlists.mayBeRestricted(row) || needsServer)
          await this.#holdStart(row, sandbox.key, waitingName);
      } else if (this.#overlay.containers.allowlists.mayBeRestricted(row)) await this.#blockNow(row, sandbox.key);
    } catch (error) {
      this.#fail(row, error as Error);
    }
  }

  async #holdStart(row: EndpointRow, key: string, interfaceName: string): Promise<void> {
    const sandboxFile = this.#platform.pathInDocker(key);
    if (sandboxFile === undefined)
      throw new Error(
        "the router cannot see the dockerd process. Run the router in the host's PID namespace, or use Docker 28 or later",
      );
    const { passed } = await this.#platform.raiseBarrier({
      sandboxFile,
      interfaceName,
      hiddenName: `wh${interfaceName.slice(2)}`,
      isStarting: () => sandboxOf(this.#overlay.endpoints.get(row.hostInterface) ?? {}) === key,
      prepare: (paused) => this.#prepare(row, key, paused).catch((error: Error) => this.#fail(row, error)),
    });
    this.#held.add(key);
    void passed
      .catch(({ message: reason }: Error) => this.#event(event("error", "container-start-failed", { reason })))
      .finally(() => this.#held.delete(key));
  }

  /**
   * Handles a failure to prepare a container's DNS. It throws if the container may have an allowlist. Any other
   * container starts anyway, and rules with `domainNames` may then refuse its first connection.
   */
  #fail(row: EndpointRow, error: Error): void {
    if (error instanceof WeaveError && error.code === "NETWORK_REFUSED") throw error;
    const { message } = error;
    const subject = row.description ? `${row.description.name}, which has` : "a container that may have";
    if (this.#overlay.containers.allowlists.mayBeRestricted(row))
      throw dockerRefusal(`cannot block Docker's resolver for ${subject} an allowlist (${egressLabel}): ${message}`);
    this.#event(event("warn", "docker-dns-incomplete", { reason: message }));
  }

  async #blockNow(row: EndpointRow, key: string): Promise<void> {
    const namespace = await this.#overlay.containers.kernel.namespaceOfSandbox(key);
    if (namespace === undefined) throw new Error("its network namespace no longer exists");
    await this.#blockIfRestricted(row, key, {
      id: row.description?.id ?? (await this.#containerIn(namespace)),
      ...namespace,
    });
  }

  async #prepare(row: EndpointRow, key: string, paused: readonly Paused[]): Promise<void> {
    const container = this.#among(paused, row);
    if (container !== undefined && !(await this.#blockIfRestricted(row, key, container)))
      await this.#server?.enter(key, container);
  }

  /** Blocks Docker's resolver if the container has an allowlist. Returns whether it has one. */
  async #blockIfRestricted(row: EndpointRow, key: string, { id, netns }: Paused): Promise<boolean> {
    const { kernel, stored, allowlists } = this.#overlay.containers;
    // Include the networks that Docker has connected since the start was paused.
    const sharing = this.#overlay.endpoints.all().filter((other) => sandboxOf(other) === key);
    const list = allowlists.of([row, ...sharing])[0] ?? allowlists.ofContainer(stored.get(id)?.description);
    if (list === undefined) return false;
    // Check the container's other networks here only if its labels were unknown. Otherwise `joinEndpoint` has checked
    // them.
    const others = row.description ? [] : this.#adapter.files.networksOf(id).filter((name) => !this.#isWeaves(name));
    assertNoOtherNetworks(
      stored.get(id)?.name ?? id,
      list,
      others.map((name) => `network ${name}`),
    );
    await kernel.writeInside(netns, egressLabel, resolverBlock);
    return true;
  }

  #isWeaves(network: string): boolean {
    return network === defaultNetworkName || this.#adapter.networks.names().includes(network);
  }

  /**
   * Finds the row's container among the paused ones. Returns undefined if it is not among them and cannot have an
   * allowlist. A row without labels is matched by its address, which Docker has written into the container's
   * /etc/hosts.
   */
  #among(paused: readonly Paused[], row: EndpointRow): Paused | undefined {
    const { description, addresses } = row;
    const hasAddress = (id: string) => {
      const lines =
        this.#platform.files.readText(`${this.#adapter.files.containersDirectory()}/${id}/hosts`)?.split("\n") ?? [];
      return addresses.some(({ address }) => lines.some((line) => line.startsWith(`${formatIpv4(address)}\t`)));
    };
    const found = paused.filter(({ id }) => (description ? id === description.id : hasAddress(id)));
    // Several containers may match, because `--add-host` can put the address into another container's file. Prefer one
    // with an allowlist.
    const { stored, allowlists } = this.#overlay.containers;
    const isOnListedNetwork = allowlists.ofNetwork(row.network).length > 0;
    const restricted = found.filter(
      ({ id }) => isOnListedNetwork || allowlists.ofContainer(stored.get(id)?.description),
    );
    const [container, ...others] = restricted.length > 0 ? restricted : found.slice(0, 1);
    // With a runtime other than runc, no paused container is found. Let the start continue anyway if the container
    // certainly has no allowlist.
    const isRuledOut = () =>
      !isOnListedNetwork &&
      this.#adapter.files.containersDirectory() !== undefined &&
      !stored.existing().some(({ description: own }) => own?.fromLabels.allowlist && hasAddress(own.id));
    if (container === undefined && description === undefined && isRuledOut()) return undefined;
    if (container === undefined || others.length > 0)
      throw new Error(
        "the router cannot find the container's init process. Use the runc runtime, or Docker 28 or later",
      );
    return container;
  }

  /**
   * Returns the id of the container in this namespace. It is read from a process's cgroup, which is named after the
   * container.
   */
  async #containerIn({ identity }: Namespace): Promise<string> {
    const path = (await this.#overlay.containers.kernel.namespacesByIdentity()).get(identity) ?? "";
    const id = this.#adapter.files.containerOf(path);
    if (id !== undefined) return id;
    throw new Error("the router cannot find the container's init process. Run the router in the host's PID namespace");
  }
}
