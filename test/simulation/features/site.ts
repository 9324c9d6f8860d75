/** One host with features: its kernel, the features of its router while that runs, and the commands of its users. */
import type { Handlers } from "../../../api/routes.ts";
import type { Cidr } from "../../../base/address.ts";
import { derivedMac } from "../../../base/derived-mac.ts";
import type { EndpointRow } from "../../../features/containers/endpoint-row.ts";
import type { Network } from "../../../features/networks/network.ts";
import { hostInterfaceName } from "../../../host/attachment.ts";
import type { RouterCore } from "../../../router/core.ts";
import type { RouterOutput } from "../../../router/core-types.ts";
import { copyValues, exchangeValues, type Writable } from "../../../router/value-copies.ts";
import { Disk } from "../durable.ts";
import type { Host } from "../host.ts";
import type { HostObserver } from "../host-deps.ts";
import type { World } from "../world.ts";
import type { Lan } from "./lan.ts";
import { Machine } from "./machine.ts";
import { domain, FeatureRouter } from "./router.ts";
import type { FeatureWork } from "./work.ts";

type Start = Extract<FeatureWork, { readonly kind: "start-container" }>;

const namespace = "default";
const ethwe = "ethwe";

function synced(disk: Disk): Writable {
  return {
    get: (key) => disk.get(key),
    keys: (prefix) => disk.keys(prefix),
    write(writes) {
      disk.write(writes);
      disk.sync();
    },
  };
}

export class Site implements HostObserver {
  readonly host: Host;
  machine = new Machine();
  router: FeatureRouter | undefined;
  readonly lan: Lan;
  readonly world: World;
  /** Containers for which a command runs. */
  #busy = new Set<string>();

  constructor(world: World, lan: Lan, host: Host) {
    this.lan = lan;
    lan.members.push(this);
    this.world = world;
    this.host = host;
    host.observer = this;
  }

  /** As `router/launch.ts`. */
  launching(): void {
    const { disk, identity } = this.host;
    const copies = this.machine.valueCopies.get(identity.key) ?? new Disk();
    this.machine.valueCopies.set(identity.key, copies);
    disk.keep = (write) => {
      copyValues([write], synced(copies));
      return write;
    };
    exchangeValues(synced(disk), synced(copies));
  }

  launched(core: RouterCore): void {
    const router = new FeatureRouter(this.world, this.lan, this, core);
    this.router = router;
    router.begin().catch((error: Error) => this.world.violate(`${this.host.name} cannot launch: ${error.stack}`));
  }

  take(output: RouterOutput): void {
    this.router?.take(output);
  }

  /** A runtime removes a container whose attach got no answer. */
  ended(hasPower: boolean): void {
    this.router = undefined;
    this.#busy = new Set();
    if (!hasPower) this.machine = new Machine();
    for (const [id, { isStarted }] of this.machine.containers) if (!isStarted) this.machine.removeContainer(id);
  }

  /** Without a router only a container can stop, and a cable can be pulled. */
  use(work: FeatureWork): void {
    const { router } = this;
    if (!router && work.kind === "stop-container") this.machine.removeContainer(work.container);
    if (work.kind === "unplug") this.#unplug(work.port, work.forMs);
    if (work.kind === "unplug" || !router?.isReady || this.host.leaving) return;
    // A node runs pods, which get neither names nor labels from it.
    if (work.kind === "start-container" && this.world.operator.clusters.of(this.host) !== undefined) return;
    const [busy, container] = [this.#busy, "container" in work ? work.container : undefined];
    if (container !== undefined && busy.has(container)) return;
    if (container !== undefined) busy.add(container);
    this.host.run(() => {
      this.world.log(`USE ${JSON.stringify(work)}`);
      this.#command(router, work)
        .then(() => this.world.count(work.kind))
        .catch((error: unknown) => router.failed(work.kind, error))
        .finally(() => busy.delete(container ?? ""));
    });
  }

  async #command(router: FeatureRouter, work: Exclude<FeatureWork, { readonly kind: "unplug" }>): Promise<unknown> {
    const api = router.list.handlers() as Handlers;
    const { signal } = new AbortController();
    switch (work.kind) {
      case "create-network":
        return router.networks.create(work.network);
      case "remove-network":
        return router.networks.remove(work.network);
      case "start-container":
        await this.#stop(router, work.container);
        return this.#start(router, work);
      case "stop-container":
        return this.#stop(router, work.container);
      case "apply-policy": {
        const selecting = (app: string) => ({ podSelector: { matchLabels: { app } } });
        const spec = { ...selecting(work.to), ingress: [{ from: [selecting(work.from)] }] };
        const metadata = { namespace, name: work.policy };
        return router.policy.apply([{ apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata, spec }]);
      }
      case "withdraw-policy":
        return router.policy.withdraw({ namespace, name: work.policy });
      case "add-route":
        return api["PUT /v1/routes"]({ network: work.destination, twoWay: false }, signal);
      case "remove-route":
        return api["DELETE /v1/routes"]({ network: work.destination }, signal);
      case "approve-route":
      case "revoke-route": {
        const request = { network: work.destination, host: this.world.host(work.gateway).identity.id };
        return api[`${work.kind === "approve-route" ? "PUT" : "DELETE"} /v1/routes/approvals`](
          { ...request, use: false },
          signal,
        );
      }
      case "bridge":
        return router.lan.bridge({ port: work.port, network: work.network, shareDhcp: false });
      case "unbridge":
        return router.lan.unbridge(work.port);
    }
  }

  #unplug(port: string, forMs: number): void {
    const { machine } = this;
    this.world.log(`${this.host.name}: ${port} is unplugged for ${forMs} ms`);
    machine.changePort(port, { isPlugged: false });
    this.world.time.after(forMs, () => machine.changePort(port, { isPlugged: true }));
  }

  /** In the order of `features/containers/attach.ts`. */
  async #start(router: FeatureRouter, work: Start): Promise<void> {
    try {
      await router.networks.during(work.network, (network) => this.#attach(router, work, network));
    } catch (error) {
      await this.#stop(router, work.container);
      throw error;
    }
  }

  async #attach(router: FeatureRouter, work: Start, network: Network): Promise<void> {
    const { container: containerId, app, name } = work;
    const { machine } = this;
    const owner = { container: containerId, interface: ethwe };
    const subnet = network.number === 0 ? undefined : network.subnet;
    const { addresses } = await router.context.request({ kind: "allocate", owner, subnet });
    const attachment: EndpointRow = {
      containerId,
      interface: ethwe,
      hostInterface: hostInterfaceName(containerId, ethwe),
      network: network.number,
      mac: derivedMac(new Uint8Array(12), (addresses[0] as Cidr).address),
      addresses,
      ipv6: [],
      name: `${containerId}-${this.host.name}`,
      names: [{ name: `${name}.${domain}`, source: "user" }],
      labelled: { namespace, labels: { app } },
      isNew: true,
    };
    await router.writer.enforce(attachment, {});
    await router.inKernel(() => {
      machine.containers.set(containerId, { ...work, attachment, isStarted: false });
      machine.announcements++;
    });
    router.table.change(attachment.hostInterface, { isNew: undefined });
    machine.containers.set(containerId, { ...work, attachment, isStarted: true });
  }

  async #stop(router: FeatureRouter, containerId: string): Promise<void> {
    const { machine } = this;
    await router.inKernel(() => machine.removeContainer(containerId));
    router.table.remove([hostInterfaceName(containerId, ethwe)]);
    await router.networks.prune();
    const owner = { container: containerId, interface: ethwe };
    await router.context.request({ kind: "release", owner, address: undefined });
  }
}
