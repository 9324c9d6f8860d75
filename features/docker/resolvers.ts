/**
 * Puts this host's DNS server in front of Docker's resolver, in each container that is on a network of weave (decision 0075).
 *
 * Since Docker 28 the container's namespace exists when Docker calls the plugin. Older releases create it later, so the server gets
 * there only when the container has started, and may miss its first queries.
 */
import { type Attachment, recordTag } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { netnsIdentityIfAny, ownNetnsIdentity } from "../../host/netns.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { oneAtATime } from "../../host/serialize.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { DnsServer } from "../dns/server.ts";
import type { EndpointsView } from "../feature.ts";
import { inNetworkOrder } from "../networks/network-order.ts";
import type { DockerContainer, Membership } from "./names.ts";

interface Sandbox {
  /** The server was not there before the container's first process. */
  isLate: boolean;
  /** Why the server is not there. */
  failure?: string | undefined;
  warning?: string | undefined;
  attempts: number;
}

/** One each second. The rules of a previous router are in the way until its sockets are closed, and a hung datapath process has them for 40 seconds. */
const attemptsMax = 60;

export class DockerResolvers {
  readonly #server: DnsServer;
  readonly #table: EndpointsView<EndpointRow>;
  /** By `Attachment.sandbox`. */
  readonly #sandboxes = new Map<string, Sandbox>();
  /** By the container's id, its places on Docker's own networks. Most of these containers have no row. */
  readonly #onOwnNetworks = new Map<string, readonly Membership[]>();
  readonly #serialize = oneAtATime();

  constructor(server: DnsServer, table: EndpointsView<EndpointRow>) {
    this.#server = server;
    this.#table = table;
    table.watch(({ removed }) => {
      for (const { sandbox } of removed)
        if (sandbox !== undefined) void this.#serialize(() => this.#leaveIfGone(sandbox));
    });
  }

  /** Whether some queries of this interface's container reach the mesh only by the redirection on the host. */
  needsRedirection({ sandbox = "" }: Pick<Attachment, "sandbox">): boolean {
    const known = this.#sandboxes.get(sandbox);
    return known !== undefined && (known.isLate || known.failure !== undefined);
  }

  warnings(): readonly string[] {
    return [...this.#sandboxes.values()].flatMap(({ warning }) => warning ?? []);
  }

  /** After Docker's call `Join`. `netns`: its `SandboxKey`. True: the server is late for the container's first process. */
  async joined(netns: string): Promise<boolean> {
    const sandbox = await this.#serve(netns);
    sandbox.isLate ||= sandbox.failure !== undefined;
    return sandbox.isLate;
  }

  /** `memberships`: those on Docker's own networks; empty for a removed container. */
  setOwnNetworks(id: string, memberships: readonly Membership[]): void {
    const inLowerCase = memberships.map((one) => ({ ...one, names: one.names.map((name) => name.toLowerCase()) }));
    if (memberships.length === 0) this.#onOwnNetworks.delete(id);
    else this.#onOwnNetworks.set(id, inLowerCase);
  }

  /** Ids of the containers that `setOwnNetworks` has. */
  known(): readonly string[] {
    return [...this.#onOwnNetworks.keys()];
  }

  /** For a container on the mesh that has started or changed. The mesh's responses wait for this. False: call it again. */
  async update(container: DockerContainer): Promise<boolean> {
    const [sandbox, tag] = [await this.#serve(container.netns), recordTag(container.netns)];
    if (!this.#sandboxes.has(tag)) return true;
    const rows = this.#table.all().filter((row) => row.sandbox === tag);
    sandbox.warning = warningOf(sandbox, container, rows);
    const [{ id }, links] = [container, container.links.map((link) => link.toLowerCase())];
    this.#server.localNames.set(tag, (name) => (links.includes(name) ? "link" : this.#lookUp(id, name)));
    return sandbox.failure === undefined || ++sandbox.attempts >= attemptsMax;
  }

  /** As `LocalLookUp`. O(containers) for a container that has a network of Docker's own. */
  #lookUp(id: string, name: string): readonly string[] | undefined {
    for (const { network } of inNetworkOrder(this.#onOwnNetworks.get(id) ?? [], (one) => one.network)) {
      const all = [...this.#onOwnNetworks.values()].flat();
      const named = all.filter((one) => one.network === network && one.names.includes(name));
      if (named.length > 0) return named.flatMap(({ addresses }) => addresses);
    }
    return undefined;
  }

  /** Our sockets would keep the namespace of a container alive that is not on the mesh any more. */
  async #leaveIfGone(id: string): Promise<void> {
    if (this.#table.all().some(({ sandbox }) => sandbox === id)) return;
    this.#sandboxes.delete(id);
    this.#server.localNames.set(id, undefined);
    await this.#server.stopIn(id);
  }

  /** Never fails: a container must start even if it cannot find names. */
  #serve(netns: string): Promise<Sandbox> {
    return this.#serialize(async () => {
      const id = recordTag(netns);
      const sandbox = this.#sandboxes.get(id) ?? { isLate: false, attempts: 0 };
      this.#sandboxes.set(id, sandbox);
      try {
        const identity = (await netnsIdentityIfAny(netns)) ?? ownNetnsIdentity;
        if (identity === ownNetnsIdentity) throw new Error(`${netns} is not a container's network namespace`);
        await this.#server.serveIn(id, netns, identity);
        sandbox.failure = undefined;
      } catch (error) {
        sandbox.failure = (error as Error).message;
      }
      await this.#leaveIfGone(id);
      return sandbox;
    });
  }
}

/** The redirection on the host knows only the default network's names. */
function warningOf({ failure }: Sandbox, container: DockerContainer, rows: readonly EndpointRow[]): string | undefined {
  if (!rows.some(({ isDnsLate }) => isDnsLate) && failure === undefined) return undefined;
  const { name, servers } = container;
  if (servers.includes(linkLocalAddress)) return undefined;
  const remedy = `Add "dns: ${linkLocalAddress}" to its service, or use --dns ${linkLocalAddress}`;
  if (container.hasDefaultRoute && servers.length === 0)
    return `the container ${name} asks the host's DNS servers through its route default, which does not lead to private addresses. ${remedy}`;
  if (rows.every(({ network }) => network === defaultNetwork)) return undefined;
  const problem =
    failure === undefined
      ? "may not find names of other hosts in its first second, because Docker is older than release 28"
      : `does not find names of other hosts: ${failure}`;
  return `the container ${name} ${problem}. ${remedy}`;
}
