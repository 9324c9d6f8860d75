/** One host with features: its kernel, the features of its router while that runs, and the commands of its users. */
import { formatIpv4 } from "../../../base/address.ts";
import { WeaveError } from "../../../base/error.ts";
import type { Millis } from "../../../base/time.ts";
import type { Joining } from "../../../features/containers/life-cycle/requests.ts";
import { hostAddressIn } from "../../../features/containers/owners.ts";
import { netnsOfName } from "../../../host/netns.ts";
import type { RouterOutput } from "../../../router/core/core-types.ts";
import type { RouterCore } from "../../../router/core.ts";
import { copyValues, exchangeValues, type Writable } from "../../../router/state/value-copies.ts";
import { Disk } from "../durable.ts";
import type { Host } from "../host.ts";
import type { HostObserver } from "../host-deps.ts";
import type { World } from "../world.ts";
import { addressesAreGuarded, isHidden, targetOf } from "./access-rules.ts";
import type { Lan } from "./lan.ts";
import { Machine } from "./machine.ts";
import { domain, FeatureRouter } from "./router.ts";
import type { Runtimes } from "./views.ts";
import { churningPolicy, type FeatureWork } from "./work.ts";

type Start = Extract<FeatureWork, { readonly kind: "start-container" }>;

type Command = Exclude<FeatureWork, { readonly kind: "unplug" | "refuse-rules" }>;

/** How long the supervisor waits before it repeats a failed launch. */
const relaunchMs: Millis = 500;
/** Less than a write to the kernel takes. */
const churnEveryMs: Millis = 2;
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
  machine = this.#newMachine();
  router: FeatureRouter | undefined;
  /** Further flags for the router's next launch. */
  flags: readonly string[] = [];
  /** Whether the barrier is called after random changes. Each call also stores the delayed writes. */
  checksBarrier = true;
  /** Only on the host that has the models of the runtimes. */
  runtimes: Runtimes | undefined;
  readonly lan: Lan;
  readonly world: World;
  /** The subjects of running commands. A user waits for one command before giving the next for the same subject. */
  #busy = new Set<string>();

  constructor(world: World, lan: Lan, host: Host) {
    this.lan = lan;
    lan.members.push(this);
    this.world = world;
    this.host = host;
    host.observer = this;
  }

  /** Whether a command or a runtime is at work. The barrier does not wait for these: their callers do. */
  get isBusy(): boolean {
    return this.#busy.size > 0 || (this.runtimes?.isBusy() ?? false);
  }

  #newMachine(): Machine {
    return new Machine((part) => {
      this.router?.barrierChecker.changed(part);
      for (const text of addressesAreGuarded(this.machine)) this.world.violate(`${this.host.name} ${text}`);
    });
  }

  /** As `router/launch.ts`. */
  launching(): void {
    const { disk, identity } = this.host;
    const copies = this.machine.valueCopies.get(identity.key) ?? new Disk();
    this.machine.valueCopies.set(identity.key, copies);
    disk.keep = (write) => copyValues([write], synced(copies));
    exchangeValues(synced(disk), synced(copies));
  }

  launched(core: RouterCore): void {
    const router = new FeatureRouter(this, core);
    this.router = router;
    router.begin().catch((error: Error) => {
      // Only refused rules may end a launch, because the router must not run without them.
      if (!(error instanceof WeaveError && error.code === "HOST_NFTABLES_REFUSED"))
        return this.world.violate(`${this.host.name} cannot launch: ${error.stack}`);
      this.world.count("launch refused");
      router.clock.after(relaunchMs, () => {
        this.host.kill();
        this.host.start();
      });
    });
  }

  take(output: RouterOutput): void {
    this.router?.drive.take(output);
  }

  /** A runtime removes a container whose attach got no answer. */
  ended(hasPower: boolean): void {
    this.router?.end();
    this.router = undefined;
    for (const id of this.#busy) this.machine.removeContainer(id);
    this.#busy = new Set();
    if (!hasPower) this.machine = this.#newMachine();
  }

  /** Without a router only a container can stop, and a cable can be pulled. */
  use(work: FeatureWork): void {
    const { router } = this;
    if (!router && work.kind === "stop-container") this.machine.removeContainer(work.container);
    if (work.kind === "unplug") this.#unplug(work.port, work.forMs);
    if (work.kind === "refuse-rules") this.#refuseRules(work.forMs);
    if (work.kind === "unplug" || work.kind === "refuse-rules" || !router?.isReady || this.host.leaving) return;
    // A node runs pods, which get neither names nor labels from it.
    if (work.kind === "start-container" && this.world.operator.clusters.of(this.host) !== undefined) return;
    const [busy, subject] = [this.#busy, subjectOf(work)];
    if (busy.has(subject)) return;
    busy.add(subject);
    this.host.run(() => {
      this.world.log(`USE ${JSON.stringify(work)}`);
      router.barrierChecker.received();
      this.#command(router, work)
        .then(() => this.world.count(work.kind))
        .catch((error: unknown) => router.failed(work.kind, error))
        .finally(() => {
          busy.delete(subject);
          router.barrierChecker.received();
        });
    });
  }

  async #command(router: FeatureRouter, work: Command): Promise<unknown> {
    const { api, features } = router;
    const { signal } = new AbortController();
    switch (work.kind) {
      case "create-network":
        return features.networks.create(work.network);
      case "remove-network":
        return features.networks.remove(work.network);
      case "start-container":
        await this.#stop(router, work.container);
        return this.#start(router, work);
      case "stop-container":
        return this.#stop(router, work.container);
      case "apply-policy":
        return features.policy.apply([policyOf(work.policy, work.to, work.from)]);
      case "churn":
        return this.#churn(router, work.to, work.forMs);
      case "withdraw-policy":
        return features.policy.withdraw({ namespace, name: work.policy });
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
        return api["PUT /v1/lan-ports/{port}"]({ port: work.port, network: work.network, shareDhcp: false }, signal);
      case "unbridge":
        return api["DELETE /v1/lan-ports/{port}"]({ port: work.port }, signal);
      case "publish":
      case "unpublish":
      case "approve-port":
      case "revoke-port":
      case "expose":
      case "hide":
        return this.#changeAccess(router, work, signal);
    }
  }

  /** A command that closes something must not return before it is closed. */
  async #changeAccess({ api, context }: FeatureRouter, work: Command, signal: AbortSignal): Promise<void> {
    const { world, machine, host } = this;
    const network = "weave";
    if (work.kind === "publish") {
      const request = { name: work.name, network, ports: String(work.port), masquerade: work.masquerade };
      await api["PUT /v1/published"]({ ...request, mayMove: true, mayBeAbsent: true }, signal);
    }
    if (work.kind === "unpublish") {
      await api["DELETE /v1/published"]({ ports: String(work.port) }, signal);
      if (targetOf(machine, work.port)) world.violate(`${host.name} forwards port ${work.port} after weave publish rm`);
    }
    if (work.kind === "approve-port" || work.kind === "revoke-port") {
      const request = {
        name: work.name,
        network,
        ports: String(work.port),
        host: world.host(work.gateway).identity.id,
      };
      await api[`${work.kind === "approve-port" ? "PUT" : "DELETE"} /v1/published/approvals`](request, signal);
    }
    if (work.kind === "expose" || work.kind === "hide") {
      await api[`POST /v1/${work.kind}`]({ addresses: [] }, signal);
      const held = hostAddressIn(context.ipam());
      const address = held && formatIpv4(held.address);
      if (address !== undefined && machine.hasAddress(address) && isHidden(machine, address) !== (work.kind === "hide"))
        world.violate(`weave ${work.kind} returns on ${host.name} before its guard has changed`);
    }
  }

  /** Calls the barrier while a policy keeps changing. The policy is withdrawn at the end. */
  async #churn({ features, clock, barrierChecker }: FeatureRouter, to: string, forMs: Millis): Promise<void> {
    const changes: Promise<unknown>[] = [];
    for (let round = 0; round * churnEveryMs < forMs; round++) {
      changes.push(
        Promise.allSettled([features.policy.apply([policyOf(churningPolicy, to, `app${round}`, round + 1)])]),
      );
      await clock.sleep(churnEveryMs);
      if (round === 0) void barrierChecker.call();
    }
    await Promise.all(changes);
    await features.policy.withdraw({ namespace, name: churningPolicy });
  }

  #refuseRules(forMs: Millis): void {
    const { world, host, machine } = this;
    if (world.healed) return;
    world.log(`${host.name}: the kernel refuses rules for ${forMs} ms`);
    machine.refusesRulesUntil = world.time.now + forMs;
  }

  #unplug(port: string, forMs: number): void {
    const { machine } = this;
    this.world.log(`${this.host.name}: ${port} is unplugged for ${forMs} ms`);
    machine.changePort(port, { isPlugged: false });
    this.world.time.after(forMs, () => machine.changePort(port, { isPlugged: true }));
  }

  /** As `Containers.join`, without a lease: the ledger of addresses expects a quarantine after each release. */
  async #start(router: FeatureRouter, work: Start): Promise<void> {
    const { container: id, app, name, isService } = work;
    const [{ machine }, { kernel, lifeCycle }] = [this, router.features.containers];
    const joining: Joining = {
      id,
      netns: netnsOfName(id),
      interface: ethwe,
      addressRequests: [{ kind: "default" }],
      ipv6: [],
      spec: { names: [{ name: `${name}.${domain}`, source: "user", ...(isService && { isService }) }] },
      labelled: { name: `${id}-${this.host.name}`, namespace, labels: { app } },
    };
    machine.veths.addNamespace(joining.netns);
    try {
      const request = { kind: "attach", joining, namespace: await kernel.namespaceAt(joining.netns) } as const;
      const attachment = await router.features.networks.during(work.network, (network) =>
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
    try {
      await router.features.containers.leave({ container: id, interface: ethwe });
    } catch (error) {
      router.barrierChecker.expectSweep();
      throw error;
    }
  }
}

function subjectOf(work: Command): string {
  if ("container" in work) return work.container;
  if (work.kind === "expose" || work.kind === "hide") return "exposure";
  return work.kind === "publish" || work.kind === "unpublish" ? `port ${work.port}` : JSON.stringify(work);
}

/** Containers with the label `to` accept connections only from those with the label `from`. */
function policyOf(name: string, to: string, from: string, port?: number) {
  const selecting = (app: string) => ({ podSelector: { matchLabels: { app } } });
  const spec = { ...selecting(to), ingress: [{ from: [selecting(from)], ...(port && { ports: [{ port }] }) }] };
  return { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { namespace, name }, spec };
}
