/** A model of dockerd: libnetwork's calls of a remote driver, the interface on docker_gwbridge, and the parts of the API that the router reads. */

import * as v from "valibot";
import { formatCidr } from "../../../base/address.ts";
import { ipOf } from "../../../base/ip.ts";
import { read } from "../../../base/json/read.ts";
import { fieldsOf, optionalListOf, optionalText } from "../../../base/json/schema.ts";
import type { Fields } from "../../../base/json/values.ts";
import { egressBridge } from "../../../host/devices/network-devices.ts";
import { mainTable } from "../../../host/netlink/route.ts";
import type { DockerApi } from "../../../host/runtimes/docker.ts";
import type { Netns, Veth } from "../features/veths.ts";
import type { RouterView } from "../features/views.ts";
import { CallFailed, ignoreFailure, labelsOf, type ModelContainer, Runtime } from "./runtime.ts";
import { chosenMac, networkNames } from "./work.ts";

interface Endpoint {
  readonly id: string;
  readonly container: ModelContainer;
  readonly network: string;
  address?: string;
  /** The answer to `Join`. */
  joined?: Fields;
  veth?: Veth;
}

/** RTPROT_BOOT */
const dockersProtocol = 3;
const idOfNetwork = (name: string) => `${name}-id`;
/** The id of the pool of a network without `--subnet`. */
const openPool = "0.1.2.3";

const JoinResponse = fieldsOf({
  InterfaceName: v.optional(fieldsOf({ SrcName: optionalText }), {}),
  StaticRoutes: optionalListOf(fieldsOf({ Destination: optionalText, NextHop: optionalText })),
});

export class DockerModel extends Runtime {
  /** Before release 28 Docker creates a namespace, and moves the interfaces, only after the plugin's last call. */
  protected readonly isOld = this.site.world.seed % 2 === 1;
  readonly #endpoints = new Set<Endpoint>();
  readonly #sandboxes = new Map<ModelContainer, { readonly key: string; egress?: Veth }>();
  /** Resolves when the daemon has restarted its containers, and its API answers. */
  protected started: Promise<unknown> = Promise.resolve();

  /** It releases the endpoints of its dead containers, and starts these again. */
  restart(): void {
    this.endEvents();
    const running = [...this.containers.values()].filter(({ pid }) => pid !== undefined);
    const restarts = running.map(({ name }) => this.command({ kind: "restart", runtime: "docker", container: name }));
    this.started = Promise.all([this.started, ...restarts]);
  }

  protected async connect(container: ModelContainer, network: string): Promise<void> {
    const endpoint: Endpoint = { id: this.newId(), container, network };
    const sandbox = this.#sandboxes.get(container) ?? { key: `/run/docker/netns/${this.newId().slice(0, 12)}` };
    this.#sandboxes.set(container, sandbox);
    const movesNow = !this.isOld || container.pid !== undefined;
    if (movesNow) container.netns?.paths.push(sandbox.key);
    const ids = { NetworkID: idOfNetwork(network), EndpointID: endpoint.id };
    try {
      const wanted = { PoolID: this.#poolOf(network), Address: network === "weave" ? container.address : undefined };
      const given = await this.callPlugin("IpamDriver.RequestAddress", wanted);
      endpoint.address = String(given["Address"]);
      const Interface = { Address: endpoint.address, MacAddress: container.hasMac ? chosenMac : undefined };
      await this.callPlugin("NetworkDriver.CreateEndpoint", { ...ids, Interface });
      this.#endpoints.add(endpoint);
      endpoint.joined = await this.callPlugin("NetworkDriver.Join", { ...ids, SandboxKey: sandbox.key });
      if (movesNow) await this.#moveIn(endpoint);
    } catch (error) {
      await this.#delete(endpoint);
      throw error;
    }
    await this.pause(10);
    sandbox.egress ??= this.#addEgress();
    await this.pause(30);
    if (movesNow && !sandbox.egress.netns) this.veths.move(sandbox.egress, container.netns, "gw0");
    await this.#askForPorts(container);
    this.#announceMembership(container, "connect");
  }

  protected override async finishStart(container: ModelContainer): Promise<void> {
    await super.finishStart(container);
    // Only with an old release does the order of these connections decide which address the container shows.
    if (!this.isOld) container.networks = container.networks.toSorted();
    const sandbox = this.#sandboxes.get(container);
    if (!this.isOld || sandbox?.egress === undefined) return;
    container.netns?.paths.push(sandbox.key);
    for (const endpoint of this.#endpointsOf(container)) await this.#moveIn(endpoint);
    this.veths.move(sandbox.egress, container.netns, "gw0");
  }

  protected async disconnect(container: ModelContainer, network: string): Promise<void> {
    for (const endpoint of this.#endpointsOf(container)) if (endpoint.network === network) await this.#delete(endpoint);
    if (container.pid !== undefined) await this.#askForPorts(container);
    this.#announceMembership(container, "disconnect");
  }

  /** Newer releases ask the driver of each endpoint for its published ports, and ignore a failure. */
  async #askForPorts(container: ModelContainer): Promise<void> {
    for (const { id, network } of this.isOld ? [] : this.#endpointsOf(container)) {
      const ids = { NetworkID: idOfNetwork(network), EndpointID: id };
      await this.callPlugin("NetworkDriver.EndpointOperInfo", ids).catch(ignoreFailure);
    }
  }

  protected override end(container: ModelContainer): void {
    this.veths.remove(this.#sandboxes.get(container)?.egress?.port ?? "");
    this.#sandboxes.delete(container);
    for (const endpoint of this.#endpointsOf(container)) this.#endpoints.delete(endpoint);
    super.end(container);
  }

  /** Ends all containers without a call to the plugin. Returns the calls that would release their endpoints. */
  protected abandonEndpoints(): readonly (readonly [call: string, request: Fields])[] {
    const calls = [...this.#endpoints].flatMap(({ id, network, address = "" }) => [
      ["NetworkDriver.DeleteEndpoint", { NetworkID: idOfNetwork(network), EndpointID: id }] as const,
      ["IpamDriver.ReleaseAddress", { PoolID: this.#poolOf(network), Address: ipOf(address) }] as const,
    ]);
    for (const container of this.containers.values()) this.end(container);
    return calls;
  }

  protected statusOf({ pid }: ModelContainer): string {
    return pid === undefined ? "exited" : "running";
  }

  protected announce({ id }: ModelContainer, Action: string): void {
    if (Action !== "died") this.emit({ Type: "container", Action, Actor: { ID: id } });
  }

  #announceMembership({ id }: ModelContainer, Action: string): void {
    this.emit({ Type: "network", Action, Actor: { Attributes: { container: id } } });
  }

  async #moveIn(endpoint: Endpoint): Promise<void> {
    const { container, network, joined = {} } = endpoint;
    const netns = container.netns as Netns;
    const { InterfaceName, StaticRoutes } = read(JoinResponse, joined);
    const name = InterfaceName.SrcName;
    const veth = [...this.veths.pairs.values()].find(({ device, netns: moved }) => device === name && !moved);
    if (veth === undefined) throw new CallFailed(`there is no interface ${String(name)}`);
    if ((veth.mac === chosenMac) !== Boolean(container.hasMac))
      this.site.world.violate(`${container.name} has the MAC ${veth.mac} of another container`);
    endpoint.veth = veth;
    this.veths.move(veth, netns, `eth-${network}`);
    await this.pause(20);
    for (const { Destination: destination = "", NextHop: gateway } of StaticRoutes) {
      if (netns.routes.some((other) => other.destination === destination))
        this.site.world.violate(`Docker cannot start ${container.name}: it has the route to ${destination} already`);
      netns.routes.push({ table: mainTable, destination, gateway, device: veth.device, protocol: dockersProtocol });
    }
  }

  /** Docker gives the lowest free address, also one that another container had a moment ago. */
  #addEgress(): Veth {
    const used = new Set(Array.from(this.veths.pairs.values(), ({ address }) => address));
    let last = 10;
    while (used.has(`172.18.0.${last}`)) last++;
    const [port, device] = [`veth${this.newId().slice(0, 7)}`, `veth${this.newId().slice(0, 7)}`];
    const addresses = { address: `172.18.0.${last}`, mac: `02:42:ac:12:00:${last}` };
    return this.veths.add({ port, device, ...addresses, network: undefined, netns: undefined, isGated: false });
  }

  async #delete(endpoint: Endpoint): Promise<void> {
    const { network, address, veth } = endpoint;
    const ids = { NetworkID: idOfNetwork(network), EndpointID: endpoint.id };
    if (endpoint.joined) await this.callPlugin("NetworkDriver.Leave", ids).catch(ignoreFailure);
    if (veth) this.veths.move(veth, undefined, `left${veth.index}`);
    if (this.#endpoints.delete(endpoint))
      await this.callPlugin("NetworkDriver.DeleteEndpoint", ids).catch(ignoreFailure);
    if (address === undefined) return;
    const request = { PoolID: this.#poolOf(network), Address: ipOf(address) };
    await this.callPlugin("IpamDriver.ReleaseAddress", request).catch(ignoreFailure);
  }

  protected async callPlugin(call: string, request: Fields): Promise<Fields> {
    const answer = (await this.call(call, (api, signal) => api["POST /{call}"]({ call, ...request }, signal), {
      mayOvertake: true,
    })) as Fields;
    this.site.world.log(`docker ${call} ${JSON.stringify(request)}: ${JSON.stringify(answer)}`);
    if ("Err" in answer) throw new CallFailed(String(answer["Err"]));
    return answer;
  }

  #endpointsOf(container: ModelContainer): readonly Endpoint[] {
    return [...this.#endpoints].filter((endpoint) => endpoint.container === container);
  }

  #poolOf(network: string): string {
    return network === "weave" ? formatCidr(this.site.host.launch.range) : openPool;
  }

  apiFor(router: RouterView): DockerApi {
    return {
      // Without a process the router reads no file of the real machine.
      find: () => ({ pid: undefined }),
      ask: async (path, query) => {
        const timeoutMs = query?.timeoutMs ?? 5_000;
        if (path === "/version") return { status: 200, text: `{"Version":"${this.isOld ? "20.10.24" : "28.5.2"}"}` };
        // The model has no stop signals, so it has no past events.
        if (path.startsWith("/events")) return { status: 200, text: "" };
        const read = async () => {
          await this.started;
          const body = await this.#get(new URL(path, "http://docker"));
          return { status: body === undefined ? 404 : 200, text: JSON.stringify(body ?? {}) };
        };
        return Promise.race([this.answer(router, read), router.context.clock.sleep(timeoutMs).then(() => undefined)]);
      },
      watch: async (_filters, take) => {
        await this.answer(router, () => this.started);
        return this.subscribe(router, take);
      },
    };
  }

  #get({ pathname, searchParams }: URL): unknown {
    const [, kind, key] = pathname.split("/");
    const membershipOf = (container: ModelContainer, name: string) => ({
      EndpointID: this.#endpointsOf(container).find(({ network }) => network === name)?.id ?? "",
    });
    if (kind === "networks") {
      const all = networkNames.map((name) => this.#network(name));
      return key === undefined ? all : [...all, this.#egressNetwork()].find(({ Id }) => Id === key);
    }
    if (kind !== "containers") return {};
    if (key !== "json") return this.inspected(key ?? "", membershipOf);
    const { name, network, status } = JSON.parse(searchParams.get("filters") ?? "{}") as Record<
      string,
      string[] | undefined
    >;
    return [...this.containers.values()]
      .filter(
        (container) => (name?.includes(container.name) ?? true) && (status?.includes(this.statusOf(container)) ?? true),
      )
      .filter(({ networks }) => network?.some((wanted) => networks.includes(wanted)) ?? true)
      .map((container) => ({
        Id: container.id,
        Names: [`/${container.name}`],
        ImageID: "image",
        State: this.statusOf(container),
        Labels: labelsOf(container),
        NetworkSettings: {
          Networks: Object.fromEntries(container.networks.map((on) => [on, membershipOf(container, on)])),
        },
      }));
  }

  #network(Name: string) {
    const pool = Name === "weave" ? { Subnet: this.#poolOf(Name) } : { Subnet: "0.0.0.0/0", Gateway: openPool };
    const endpoints = [...this.#endpoints].filter(({ network }) => network === Name);
    const Containers = Object.fromEntries(
      endpoints.map(({ id, container }) => [`ep-${id}`, { Name: container.name, EndpointID: id }]),
    );
    return { Id: idOfNetwork(Name), Name, Driver: "weave", IPAM: { Driver: "weave", Config: [pool] }, Containers };
  }

  #egressNetwork() {
    const entries = [...this.#sandboxes].flatMap(([{ id }, { egress }]) =>
      egress ? [[id, { MacAddress: egress.mac, IPv4Address: `${egress.address}/16` }]] : [],
    );
    return { Id: egressBridge, Containers: Object.fromEntries(entries) };
  }
}
