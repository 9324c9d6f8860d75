/**
 * Puts this host's DNS server in front of Docker's resolver, in each container that is on a network of weave (decision 0075).
 *
 * Since Docker 28 the container's namespace exists when Docker calls the plugin. Older releases create it later, so the server gets
 * there only when the container has started, and may miss its first questions.
 */
import { type Attachment, recordTag } from "../../host/attachment.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { netnsIdentityIfAny, ownNetnsIdentity } from "../../host/netns.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { oneAtATime, queuesByName } from "../../host/turns.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import type { EndpointsView } from "../feature.ts";
import { type DockerContainer, namesOnNetwork } from "./names.ts";

export type ResolverDeps = Pick<MeshNames, "inContainers">;

interface Sandbox {
  /** The server was not there before the container's first process. */
  isLate: boolean;
  /** Why the server is not there. */
  failure?: string | undefined;
  /** Known when it has started. */
  container?: DockerContainer;
}

export class DockerResolvers {
  readonly #names: ResolverDeps;
  readonly #table: EndpointsView;
  /** By `Attachment.sandbox`. */
  readonly #sandboxes = new Map<string, Sandbox>();
  /** The names on Docker's own networks, by the network's id, until that network changes. */
  readonly #namesOn = new Map<string, Promise<readonly string[]>>();
  readonly #inTurn = oneAtATime();
  readonly #bySandbox = queuesByName();

  constructor(names: ResolverDeps, table: EndpointsView) {
    this.#names = names;
    this.#table = table;
    table.watch(({ removed }) => {
      for (const { sandbox } of removed)
        if (sandbox !== undefined) void this.#inTurn(async () => this.#leaveIfGone(sandbox));
    });
  }

  /** Whether some questions of this interface's container reach the mesh only by the redirection on the host. */
  needsRedirection({ sandbox = "" }: Pick<Attachment, "sandbox">): boolean {
    const known = this.#sandboxes.get(sandbox);
    return known !== undefined && (known.isLate || known.failure !== undefined);
  }

  warnings(): readonly string[] {
    return [...this.#sandboxes.values()].flatMap((sandbox) => warningOf(sandbox) ?? []);
  }

  /** After Docker's call `Join`. `netns`: its `SandboxKey`. */
  async joined(netns: string): Promise<void> {
    const sandbox = await this.#serve(netns);
    sandbox.isLate ||= sandbox.failure !== undefined;
  }

  /** For a container that has started or changed. @throws when Docker does not answer */
  async update(container: DockerContainer): Promise<void> {
    (await this.#serve(container.netns)).container = container;
    await this.#sendLocalNames(container);
  }

  /** A container joined or left the network with this id. Undefined: any network may have changed. @throws as `update` */
  async networkChanged(id: string | undefined): Promise<void> {
    if (id === undefined) this.#namesOn.clear();
    else this.#namesOn.delete(id);
    const containers = [...this.#sandboxes.values()].flatMap(({ container }) => container ?? []);
    const affected = containers.filter(({ otherNetworks }) => otherNetworks.some((one) => one === (id ?? one)));
    await Promise.all(affected.map((container) => this.#sendLocalNames(container)));
  }

  /** A name on one of the container's other networks comes first, so that no member of the mesh can take it. */
  #sendLocalNames({ netns, otherNetworks, links }: DockerContainer): Promise<void> {
    return this.#bySandbox(netns, async () => {
      for (const id of otherNetworks) if (!this.#namesOn.has(id)) this.#namesOn.set(id, namesOnNetwork(id));
      const names = await Promise.all(otherNetworks.flatMap((id) => this.#namesOn.get(id) ?? [])).catch((error) => {
        for (const id of otherNetworks) this.#namesOn.delete(id);
        throw error;
      });
      const lowerCase = [...links, ...names.flat()].map((name) => name.toLowerCase());
      this.#names.inContainers.setLocalNames(recordTag(netns), lowerCase);
    });
  }

  /** Our sockets would keep the namespace of a container alive that is not on the mesh any more. */
  #leaveIfGone(id: string): void {
    if (this.#table.all().some(({ sandbox }) => sandbox === id)) return;
    this.#sandboxes.delete(id);
    this.#names.inContainers.stopIn(id);
  }

  /** Never fails: a container must start even if it cannot find names. */
  #serve(netns: string): Promise<Sandbox> {
    return this.#inTurn(async () => {
      const id = recordTag(netns);
      const sandbox = this.#sandboxes.get(id) ?? { isLate: false };
      this.#sandboxes.set(id, sandbox);
      try {
        if (((await netnsIdentityIfAny(netns)) ?? ownNetnsIdentity) === ownNetnsIdentity)
          throw new Error(`${netns} is not a container's network namespace`);
        await this.#names.inContainers.serveIn(id, netns);
        sandbox.failure = undefined;
      } catch (error) {
        sandbox.failure = (error as Error).message;
      }
      this.#leaveIfGone(id);
      return sandbox;
    });
  }
}

/** The redirection on the host knows only the default network's names. */
function warningOf({ isLate, failure, container }: Sandbox): string | undefined {
  if (container === undefined || (!isLate && failure === undefined)) return undefined;
  const { name, endpoints, servers } = container;
  const isSeparate = endpoints.some(({ attachment }) => attachment.network !== defaultNetwork);
  if (servers.includes(linkLocalAddress)) return undefined;
  const remedy = `Add "dns: ${linkLocalAddress}" to its service, or use --dns ${linkLocalAddress}`;
  if (container.hasDefaultRoute && servers.length === 0)
    return `the container ${name} asks the host's DNS servers through its route default, which does not lead to private addresses. ${remedy}`;
  if (!isSeparate) return undefined;
  const problem =
    failure === undefined
      ? "may not find names of other hosts in its first second, because Docker is older than release 28"
      : `does not find names of other hosts: ${failure}`;
  return `the container ${name} ${problem}. ${remedy}`;
}
