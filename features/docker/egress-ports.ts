/**
 * Finds the ports that Docker gives weave's containers on docker_gwbridge, and puts firewall rules on them
 * (features/docker/README.md#the-egress-interface). Docker creates such a port after `Join`, without a call to its
 * plugin. So a rule, the *hold*, blocks all unknown ports from that call until Docker has reported the container as
 * running.
 */

import { isDeepStrictEqual } from "node:util";
import { BackgroundJobs } from "../../base/background-jobs.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { abridged } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { dockerPartOf, type EgressInterface, namePrefix, sandboxOf } from "../../host/containers/attachment.ts";
import { egressBridge } from "../../host/devices/network-devices.ts";
import type { TableSpec } from "../../host/kernel/state.ts";
import type { LinkSummary } from "../../host/netlink/link-message.ts";
import { coalesced } from "../../host/serialize.ts";
import { heldPortsTable } from "../../host/spoofing/egress-rules.ts";
import { egressInterfacesOf } from "../../host/spoofing/spoof.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import type { FeatureContext } from "../feature.ts";
import type { DockerAdapter } from "./adapter.ts";
import type { EgressKernel, Veth } from "./platform.ts";
import { SwarmIsolation } from "./swarm-isolation.ts";

interface Deps extends Pick<FeatureContext, "kernel" | "spoofing" | "clock" | "barrier"> {
  readonly overlay: Pick<ContainerOverlay, "endpoints" | "containers">;
  readonly adapter: Pick<DockerAdapter, "egressInterfaces">;
}

/**
 * How often the router polls for new ports. A container starts about 50 ms after its port appears, and the kernel's
 * notifications would come too late.
 */
const pollMs: Millis = 10;
/**
 * After this many polls without a change of the rows, and after a failure, the router polls only every `slowPollMs`.
 */
const fastRounds = 1_000;
const slowPollMs: Millis = 1_000;

export class EgressPorts {
  /**
   * Blocks unknown ports on docker_gwbridge while one of weave's containers is starting. Resolves when the kernel has
   * the rule.
   * @throws HOST_NFTABLES_REFUSED
   */
  readonly hold = coalesced(() => this.#hold());
  readonly #deps: Deps;
  readonly #kernel: EgressKernel;
  readonly #swarm: SwarmIsolation;
  readonly #jobs = new BackgroundJobs(`the ports on ${egressBridge}`);
  /**
   * The ports, on weave's bridge, of containers that are starting. Docker may still give each of these containers an
   * egress interface, so unknown ports on docker_gwbridge stay blocked while this set is not empty.
   */
  readonly #awaited = new Set<string>();
  /**
   * The ports on docker_gwbridge that have their packet filter programs and rules, by name. The value is undefined if
   * the port is *foreign*, that is, belongs to a container that weave does not manage.
   */
  #guarded = new Map<string, EgressInterface | undefined>();
  /** Whether the rules are known to match `#guarded`. They may name other ports after a launch or a failed change. */
  #areRulesCurrent = false;
  /**
   * The egress ports to which the gate (host/filter/gate.ts) is attached. That eBPF program blocks a container's port
   * until firewall rules open it.
   */
  readonly #blocked = new Set<string>();
  #gatedBridge: number | undefined;
  /** The table that currently blocks unknown ports, or "none". Undefined if the kernel's state is unknown. */
  #held: TableSpec | "none" | undefined;
  #hasUnknown = false;
  /** Why the last reconciliation failed. */
  #problem: string | undefined;
  #rounds = 0;
  #cancelPoll = () => {};
  #isClosed = false;

  constructor(deps: Deps, kernel: EgressKernel) {
    this.#deps = deps;
    this.#kernel = kernel;
    this.#swarm = new SwarmIsolation(deps.kernel, kernel, this.#jobs);
    const problem = () => this.warnings()[0];
    deps.barrier.track({
      name: this.#jobs.name,
      get problem() {
        return problem();
      },
      pending: () => this.#jobs.pending(),
    });
  }

  async begin(): Promise<void> {
    await this.#swarm.begin();
    for (const { hostInterface } of this.#rows().filter(isStarting)) this.#awaited.add(hostInterface);
    this.#deps.kernel.watch(({ interfaces }) => (interfaces ? this.#jobs.add(this.#poll()) : undefined), pollMs);
    this.#deps.overlay.endpoints.watch(({ put, removed }) => {
      for (const { hostInterface } of put.filter(isStarting)) this.#awaited.add(hostInterface);
      if (![...put, ...removed].some((row) => sandboxOf(row) || row.egressInterface)) return;
      if (put.some(isStarting) && this.#problem === undefined) this.#rounds = 0;
      // After a failure, leave the retry to the timer. A failed attempt changes the rows too, and would otherwise
      // restart itself at once.
      if (this.#problem === undefined) this.#jobs.add(this.#poll());
    });
    await this.#poll();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelPoll();
  }

  warnings(): readonly string[] {
    return [this.#problem ?? [], this.#swarm.problem ?? []].flat();
  }

  /** Resolves when the rows name the ports that docker_gwbridge has now, or that has failed. Never rejects. */
  update(): Promise<void> {
    return this.#poll();
  }

  /** Creates docker_gwbridge if it is missing. @throws DOCKER_REFUSED */
  ensureBridge(): Promise<void> {
    return this.#kernel.ensureEgressBridge();
  }

  /**
   * Reconciles once, and schedules another poll while a port may still appear, is unidentified or is still blocked.
   * Never rejects.
   */
  readonly #poll = coalesced(async () => {
    const { clock } = this.#deps;
    const swarm = this.#swarm;
    this.#cancelPoll();
    if (this.#isClosed) return;
    // The rule that blocks unknown ports has a list of exempt ports. Keep that list current while `#reconcile` waits
    // for Docker, so that new ports of other bridges are not blocked meanwhile.
    const renewHold = () => {
      // Do not replace the blocking rule of a previous router until the ports that it blocks have their own rules.
      if (this.#held !== undefined) this.hold().catch(() => ignoreError("egress-port-is-retried"));
      this.#cancelPoll = clock.after(pollMs, renewHold);
    };
    this.#cancelPoll = clock.after(pollMs, renewHold);
    this.#problem = await this.#reconcile().catch((error: Error) => problemOf("new Docker containers", error));
    this.#cancelPoll();
    const hasFailed = (this.#problem ?? swarm.problem) !== undefined;
    const isDue = this.#hasUnknown || swarm.isPending || this.#awaited.size > 0 || this.#rows().some(isIncomplete);
    this.#rounds = isDue ? this.#rounds + 1 : 0;
    if (hasFailed || isDue)
      this.#cancelPoll = clock.after(hasFailed || this.#rounds > fastRounds ? slowPollMs : pollMs, () =>
        this.#jobs.add(this.#poll()),
      );
  });

  #rows(): readonly EndpointRow[] {
    return this.#deps.overlay.endpoints.all().filter(dockerPartOf);
  }

  /**
   * Finds the container of each port on docker_gwbridge, and writes the port's firewall rules. Returns a message about
   * the containers for which that failed, if any.
   */
  async #reconcile(): Promise<string | undefined> {
    const { endpoints } = this.#deps.overlay;
    // Check which containers have started before listing the ports. Docker has finished with these, so each has its
    // egress interface in the list, or never gets one.
    const hasStarted = (port: string) => !isStarting(endpoints.get(port));
    const started = [...this.#awaited].filter(hasStarted);
    const isAnyStarting = () => this.#awaited.size > started.length;
    const { bridge, ports } = await this.#portsOfBridge();
    if (bridge !== undefined && bridge !== this.#gatedBridge)
      await this.#kernel.gateDevice(this.#deps.kernel, egressBridge, "sharedBridge");
    this.#gatedBridge = bridge;
    await this.#reportGone(ports);
    const taken = this.#portsOfRows();
    // While a container is starting, also examine the ports of containers that were not weave's, because such a
    // container may be joining one of weave's networks.
    const names = ports.filter((port) => !taken.has(port) && (this.#awaited.size > 0 || !this.#isForeign(port)));
    const unknown = (await Promise.all(names.map((name) => this.#kernel.getLink(name)))).flatMap((link) => link ?? []);
    await this.#identifyByNamespace(unknown);
    // Collect errors instead of throwing, so that one container whose rules are refused does not keep the others' ports
    // blocked.
    const refusals = await this.#reportAddresses(unknown);
    // Conclude that a port is not weave's only after Docker has moved its other end into a container. Until then it may
    // be for one of weave's containers.
    const moved = isAnyStarting() ? [] : unknown.filter((link) => netnsOf(link) !== undefined);
    const isForeign = (port: string) => this.#isForeign(port) || moved.some(({ name }) => name === port);
    const foreign = [...new Set(ports.filter(isForeign)).difference(this.#portsOfRows())];
    this.#swarm.update(foreign.length > 0 ? bridge : undefined);
    await this.#guard(egressInterfacesOf(this.#rows()), foreign);
    this.#hasUnknown = ports.some((port) => !this.#guarded.has(port));
    for (const port of started.filter(hasStarted)) this.#awaited.delete(port);
    await this.hold();
    return refusals.length === 0 ? undefined : abridged(refusals, 3);
  }

  #portsOfRows(): ReadonlySet<string> {
    return new Set(this.#rows().flatMap(({ egressInterface }) => egressInterface?.port ?? []));
  }

  #isForeign(port: string): boolean {
    return this.#guarded.has(port) && this.#guarded.get(port) === undefined;
  }

  async #reportGone(ports: readonly string[]): Promise<void> {
    const present = new Set(ports);
    for (const row of this.#rows()) {
      if (row.egressInterface === undefined || present.has(row.egressInterface.port)) continue;
      await this.#report(row, undefined);
      // Flush the tracked connections, because Docker gives these addresses to the next container at once.
      for (const address of row.egressInterface.addresses)
        this.#kernel.forgetConnections(address).catch(() => ignoreError("egress-port-is-gone"));
    }
  }

  /**
   * Matches egress ports to rows by network namespace. This works as soon as Docker has moved both interfaces into the
   * container, even while its API does not answer.
   */
  async #identifyByNamespace(links: readonly Veth[]): Promise<void> {
    const known = new Map(
      this.#rows().flatMap((row) => (row.egressInterface ? [[sandboxOf(row), row.egressInterface]] : [])),
    );
    const hasMoved = links.some((link) => netnsOf(link) !== undefined);
    for (const row of this.#rows().filter((candidate) => sandboxOf(candidate) && !candidate.egressInterface)) {
      const netns = hasMoved ? netnsOf(await this.#kernel.getLink(row.hostInterface)) : undefined;
      const link = links.find((veth) => netns !== undefined && netnsOf(veth) === netns);
      const found = link ? { port: link.name, mac: link.mac } : known.get(sandboxOf(row));
      if (found !== undefined) await this.#report(row, { port: found.port, mac: found.mac, addresses: [] });
    }
  }

  /**
   * Asks Docker for the addresses of the egress interfaces, and reports them. A port whose other end is still in the
   * host is identified by its MAC. Returns a message for each container that failed.
   */
  async #reportAddresses(links: readonly Veth[]): Promise<readonly string[]> {
    const lacking = () => this.#rows().filter((row) => row.phase === "open" && row.egressInterface?.phase !== "open");
    const outside = lacking().length === 0 ? [] : links.filter((link) => netnsOf(link) === undefined);
    if (outside.length === 0 && !this.#rows().some(isIncomplete)) return [];
    const listed = await this.#deps.adapter.egressInterfaces();
    const portsByMac = new Map(
      await Promise.all(outside.map(async (link) => [await this.#peerMacOf(link), link.name] as const)),
    );
    const reports = lacking().flatMap((row) => {
      const found = listed.get(visibleContainerId(row));
      const port = found && (row.egressInterface?.port ?? portsByMac.get(found.mac));
      if (!found || !port) return [];
      return this.#report(row, { port, ...found }).then(
        () => [],
        (error: Error) => [problemOf(`container ${row.name}`, error)],
      );
    });
    return (await Promise.all(reports)).flat();
  }

  async #report({ hostInterface: port }: EndpointRow, found: EgressInterface | undefined): Promise<void> {
    if (found !== undefined) await this.#blockPort(found.port);
    await this.#deps.overlay.containers.lifeCycle.run({ kind: "reportEgress", port, found });
  }

  async #blockPort(port: string): Promise<void> {
    if (!this.#blocked.has(port)) await this.#kernel.gateDevice(this.#deps.kernel, port, "container");
    this.#blocked.add(port);
  }

  /**
   * Writes the rules for weave's egress ports and for the foreign ports. A port in `ours` opens only if its addresses
   * are known.
   */
  async #guard(ours: readonly EgressInterface[], foreign: readonly string[]): Promise<void> {
    const kernel = this.#kernel;
    const guarded = new Map([
      ...ours.map((egress) => [egress.port, egress] as const),
      ...foreign.map((port) => [port, undefined] as const),
    ]);
    if (this.#areRulesCurrent && isDeepStrictEqual(guarded, this.#guarded)) return;
    this.#areRulesCurrent = false;
    const fresh = ours.filter((egress) => !isDeepStrictEqual(egress, this.#guarded.get(egress.port)));
    for (const { port } of fresh) await this.#blockPort(port);
    for (const port of foreign)
      if (!this.#isForeign(port)) await kernel.gateDevice(this.#deps.kernel, port, "foreignPort");
    for (const port of this.#blocked) if (guarded.get(port) === undefined) this.#blocked.delete(port);
    const opened = fresh.filter(({ addresses }) => addresses.length > 0);
    await Promise.all([this.#deps.spoofing.guardEgressPorts({ ours, foreign }), kernel.pinForwardingEntries(opened)]);
    this.#guarded = guarded;
    this.#areRulesCurrent = true;
    await this.hold();
    if (opened.length === 0) return;
    // Resolve the new neighbours now. While its port was blocked, the container's address announcement was dropped, and
    // perhaps its ARP request for the gateway, which its kernel would repeat only after a second.
    await kernel.resolveNeighbours(
      egressBridge,
      opened.flatMap(({ addresses }) => addresses),
    );
  }

  async #hold(): Promise<void> {
    const isHolding = this.#awaited.size > 0;
    const known = isHolding ? [...(await this.#portsOfBridge()).others, ...this.#guarded.keys()] : undefined;
    const { endpoints, containers } = this.#deps.overlay;
    const isLasting = [...this.#awaited].some((port) => {
      const row = endpoints.get(port);
      return row !== undefined && containers.allowlists.mayBeRestricted(row);
    });
    const table = heldPortsTable(known, this.#deps.clock.now(), isLasting);
    const held = isHolding ? table : "none";
    if (this.#isClosed || isDeepStrictEqual(held, this.#held)) return;
    this.#held = undefined;
    await this.#deps.kernel.set("held ports", { tables: [table] });
    this.#held = held;
  }

  /**
   * Returns the index of docker_gwbridge and its ports. `others` lists the veth ports of other bridges, which must be
   * exempt from the rule that blocks unknown ports.
   */
  async #portsOfBridge() {
    const links = [...(await this.#kernel.linkSummaries()).values()];
    const bridge = links.find(({ name }) => name === egressBridge)?.index;
    const isHeld = ({ name }: LinkSummary) => name.startsWith("veth") && !name.startsWith(namePrefix);
    const names = (isMeant: (link: LinkSummary) => boolean) => links.filter(isMeant).map(({ name }) => name);
    return {
      bridge,
      ports: names(({ masterIndex, kind }) => masterIndex === bridge && kind === "veth"),
      others: names((link) => isHeld(link) && link.masterIndex !== 0 && link.masterIndex !== bridge),
    };
  }

  async #peerMacOf({ parent }: Veth): Promise<string | undefined> {
    const name = (await this.#kernel.linkSummaries()).get(parent?.index ?? 0)?.name;
    return name && (await this.#kernel.getLink(name))?.mac;
  }
}

function problemOf(subject: string, { message }: Error): string {
  return `${subject} cannot reach the internet or publish ports: ${message}`;
}

/** Whether Docker has called `Join` for the row, and may still give the container an egress interface. */
function isStarting(row: EndpointRow | undefined): boolean {
  return row !== undefined && sandboxOf(row) !== undefined && row.inside === undefined;
}

/** Whether the row's egress interface is still blocked, because Docker has not reported its addresses. */
function isIncomplete({ egressInterface, phase }: EndpointRow): boolean {
  return phase === "open" && egressInterface !== undefined && egressInterface.phase !== "open";
}

/** Returns the id of the namespace that has the veth's other end, or undefined if that is the host's namespace. */
const netnsOf = (link: Veth | undefined) => link?.parent?.netns;
