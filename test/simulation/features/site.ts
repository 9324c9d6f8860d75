/** One host with features: its kernel, the features of its router while that runs, and the commands of its users. */
import type { Handlers } from "../../../api/routes.ts";
import type { Joining } from "../../../features/containers/life-cycle/requests.ts";
import { netnsOfName } from "../../../host/netns.ts";
import type { RouterOutput } from "../../../router/core/core-types.ts";
import type { RouterCore } from "../../../router/core.ts";
import { copyValues, exchangeValues, type Writable } from "../../../router/state/value-copies.ts";
import { Disk } from "../durable.ts";
import type { Host } from "../host.ts";
import type { HostObserver } from "../host-deps.ts";
import type { World } from "../world.ts";
import type { Lan } from "./lan.ts";
import { Machine } from "./machine.ts";
import { domain, FeatureRouter, type Runtimes } from "./router.ts";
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
  /** Only on the host that has the models of the runtimes. */
  runtimes: Runtimes | undefined;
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
    this.router?.end();
    this.router = undefined;
    for (const id of this.#busy) this.machine.removeContainer(id);
    this.#busy = new Set();
    if (!hasPower) this.machine = new Machine();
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

  /** As `Containers.join`, without a lease: the ledger of addresses expects a quarantine after each release. */
  async #start(router: FeatureRouter, work: Start): Promise<void> {
    const { container: id, app, name } = work;
    const [{ machine }, { kernel, lifeCycle }] = [this, router.containers];
    const joining: Joining = {
      id,
      netns: netnsOfName(id),
      interface: ethwe,
      addressRequests: [{ kind: "default" }],
      ipv6: [],
      spec: { names: [{ name: `${name}.${domain}`, source: "user" }] },
      labelled: { name: `${id}-${this.host.name}`, namespace, labels: { app } },
    };
    machine.veths.addNamespace(joining.netns);
    try {
      const request = { kind: "attach", joining, namespace: await kernel.namespaceAt(joining.netns) } as const;
      const attachment = await router.networks.during(work.network, (network) =>
        lifeCycle.run({ ...request, network }),
      );
      machine.containers.set(id, { ...work, attachment });
    } catch (error) {
      machine.removeContainer(id);
      throw error;
    }
  }

  async #stop(router: FeatureRouter, id: string): Promise<void> {
    this.machine.removeContainer(id);
    await router.containers.leave({ container: id, interface: ethwe });
  }
}
