/**
 * Finds the ports that Docker gives our containers on docker_gwbridge, and has them guarded (decision 0118). Docker creates such a port
 * without a call to its plugin, after `Join`. So new ports are held from that call until Docker has reported the container as running.
 */
import { isDeepStrictEqual } from "node:util";
import { ignoreError } from "../../base/ignored-errors.ts";
import { abridged } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { dockerPartOf, type EgressInterface, namePrefix, sandboxOf } from "../../host/attachment.ts";
import { pinForwardingEntries } from "../../host/bridge.ts";
import { heldPortsTable } from "../../host/egress-rules.ts";
import { gateDevice } from "../../host/gate.ts";
import type { Kernel, TableSpec } from "../../host/kernel/state.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { getLink, type Link } from "../../host/netlink/link.ts";
import type { LinkSummary } from "../../host/netlink/link-message.ts";
import { resolveNeighbours } from "../../host/netlink/neighbour.ts";
import { egressBridge } from "../../host/network-devices.ts";
import { coalesced } from "../../host/serialize.ts";
import { egressInterfacesOf, guardEgressPorts } from "../../host/spoof.ts";
import { forgetConnections } from "../../host/tracked-connections.ts";
import { type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import type { Overlay } from "../containers/overlay.ts";
import type { FeatureContext } from "../feature.ts";
import type { DockerAdapter } from "./adapter.ts";
import { ensureEgressBridge } from "./egress-bridge.ts";
import { SwarmIsolation } from "./swarm-isolation.ts";

type Veth = Pick<Link, "name" | "mac" | "parent">;

/** The access to Docker's bridge and its ports, beside `FeatureContext.kernel`. A simulator has its own. */
export type EgressKernel = ReturnType<typeof egressKernel>;
export const egressKernel = (kernel: Kernel) => ({
  ensureEgressBridge,
  linkSummaries,
  getLink: getLink as (name: string) => Promise<Veth | undefined>,
  gateDevice,
  guardEgressPorts,
  pinForwardingEntries,
  resolveNeighbours,
  forgetConnections,
  swarm: new SwarmIsolation(kernel) as Pick<SwarmIsolation, "begin" | "update" | "isPending" | "problem">,
});

interface Deps extends Pick<FeatureContext, "kernel" | "clock"> {
  readonly overlay: Pick<Overlay, "endpoints" | "containers">;
  readonly adapter: Pick<DockerAdapter, "egressInterfaces">;
}

/** A container starts some 50 ms after its port appears. The kernel's notices would come too late. */
const pollMs: Millis = 10;
/** After this many polls without a change of the rows, and after a failure, the router polls only every `slowPollMs`. */
const fastRounds = 1_000;
const slowPollMs: Millis = 1_000;

export class EgressPorts {
  /** Holds new ports while one may be for a container of ours. In force when it returns. @throws HOST_NFTABLES_REFUSED */
  readonly hold = coalesced(() => this.#hold());
  readonly #deps: Deps;
  readonly #kernel: EgressKernel;
  /** The rows, by port, whose containers may have an egress interface that has not been looked for since. */
  readonly #awaited = new Set<string>();
  /** The ports that have the gate's programs and their rules, by name. Undefined: a foreign port. */
  #guarded = new Map<string, EgressInterface | undefined>();
  /** The ports that have the programs of a container's port. */
  readonly #shut = new Set<string>();
  #gatedBridge: number | undefined;
  /** The hold in force. Undefined: unknown. */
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
  }

  async begin(): Promise<void> {
    await this.#kernel.swarm.begin();
    for (const { hostInterface } of this.#rows().filter(isStarting)) this.#awaited.add(hostInterface);
    this.#deps.kernel.watch(({ interfaces }) => void (interfaces && this.#poll()), pollMs);
    this.#deps.overlay.endpoints.watch(({ put, removed }) => {
      for (const { hostInterface } of put.filter(isStarting)) this.#awaited.add(hostInterface);
      if (![...put, ...removed].some((row) => sandboxOf(row) || row.egressInterface)) return;
      if (put.some(isStarting) && this.#problem === undefined) this.#rounds = 0;
      // A failed attempt changes the rows too, and must not start the next one at once.
      if (this.#problem === undefined) void this.#poll();
    });
    await this.#poll();
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelPoll();
  }

  warnings(): readonly string[] {
    return [this.#problem ?? [], this.#kernel.swarm.problem ?? []].flat();
  }

  /** @throws DOCKER_REFUSED */
  ensureBridge(): Promise<void> {
    return this.#kernel.ensureEgressBridge();
  }

  /** Reconciles once, and plans the next time while a port may come, is unknown or is still shut. Never fails. */
  readonly #poll = coalesced(async () => {
    const { clock } = this.#deps;
    const { swarm } = this.#kernel;
    this.#cancelPoll();
    if (this.#isClosed) return;
    // New ports of other bridges must not wait for Docker's answer.
    const renewHold = () => {
      // The hold of a previous router stays until the ports that it holds are guarded.
      if (this.#held !== undefined) this.hold().catch(() => ignoreError("egress-port-is-retried"));
      this.#cancelPoll = clock.after(pollMs, renewHold);
    };
    this.#cancelPoll = clock.after(pollMs, renewHold);
    this.#problem = await this.#reconcile().catch((error: Error) => problemOf("new containers of Docker", error));
    this.#cancelPoll();
    const hasFailed = (this.#problem ?? swarm.problem) !== undefined;
    const isDue = this.#hasUnknown || swarm.isPending || this.#awaited.size > 0 || this.#rows().some(isIncomplete);
    this.#rounds = isDue ? this.#rounds + 1 : 0;
    if (hasFailed || isDue)
      this.#cancelPoll = clock.after(
        hasFailed || this.#rounds > fastRounds ? slowPollMs : pollMs,
        () => void this.#poll(),
      );
  });

  #rows(): readonly EndpointRow[] {
    return this.#deps.overlay.endpoints.all().filter(dockerPartOf);
  }

  /** Returns the problems of single containers. */
  async #reconcile(): Promise<string | undefined> {
    const { endpoints } = this.#deps.overlay;
    // Read before the ports are listed. Docker has finished with these rows, so their egress interfaces exist now or will not come.
    const hasStarted = (port: string) => !isStarting(endpoints.get(port));
    const started = [...this.#awaited].filter(hasStarted);
    const isAnyStarting = () => this.#awaited.size > started.length;
    const { bridge, ports } = await this.#portsOfBridge();
    if (bridge !== undefined && bridge !== this.#gatedBridge)
      await this.#kernel.gateDevice(egressBridge, "sharedBridge");
    this.#gatedBridge = bridge;
    await this.#reportGone(ports);
    const taken = this.#portsOfRows();
    // A container that was foreign may join one of our networks.
    const names = ports.filter((port) => !taken.has(port) && (this.#awaited.size > 0 || !this.#isForeign(port)));
    const unknown = (await Promise.all(names.map((name) => this.#kernel.getLink(name)))).flatMap((link) => link ?? []);
    await this.#identifyByNamespace(unknown);
    // One container whose rules are refused must not keep the ports of the others shut.
    const refusals = await this.#reportAddresses(unknown);
    // Until Docker has moved a port's other end into a container, it may be for one of ours.
    const moved = isAnyStarting() ? [] : unknown.filter((link) => netnsOf(link) !== undefined);
    const isForeign = (port: string) => this.#isForeign(port) || moved.some(({ name }) => name === port);
    const foreign = [...new Set(ports.filter(isForeign)).difference(this.#portsOfRows())];
    this.#kernel.swarm.update(foreign.length > 0 ? bridge : undefined);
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
      // Docker gives the addresses to the next container at once.
      for (const address of row.egressInterface.addresses)
        this.#kernel.forgetConnections(address).catch(() => ignoreError("egress-port-is-gone"));
    }
  }

  /** Once Docker has moved both interfaces into the container, their namespace identifies the port, also while Docker does not answer. */
  async #identifyByNamespace(links: readonly Veth[]): Promise<void> {
    const known = new Map(
      this.#rows().flatMap((row) => (row.egressInterface ? [[sandboxOf(row), row.egressInterface]] : [])),
    );
    const hasMoved = links.some((link) => netnsOf(link) !== undefined);
    for (const row of this.#rows().filter((other) => sandboxOf(other) && !other.egressInterface)) {
      const netns = hasMoved ? netnsOf(await this.#kernel.getLink(row.hostInterface)) : undefined;
      const link = links.find((other) => netns !== undefined && netnsOf(other) === netns);
      const found = link ? { port: link.name, mac: link.mac } : known.get(sandboxOf(row));
      if (found !== undefined) await this.#report(row, { port: found.port, mac: found.mac, addresses: [] });
    }
  }

  /** Asks Docker for the addresses. A port whose other end is still in the host is identified by its MAC. Returns the problems of single containers. */
  async #reportAddresses(links: readonly Veth[]): Promise<readonly string[]> {
    const lacking = () => this.#rows().filter((row) => row.phase === "open" && row.egressInterface?.phase !== "open");
    const outside = lacking().length === 0 ? [] : links.filter((link) => netnsOf(link) === undefined);
    if (outside.length === 0 && !this.#rows().some(isIncomplete)) return [];
    const listed = await this.#deps.adapter.egressInterfaces();
    const portsByMac = new Map(
      await Promise.all(outside.map(async (link) => [await this.#peerMacOf(link), link.name] as const)),
    );
    const reports = lacking().flatMap((row) => {
      const found = listed.get(idOf(row));
      const port = found && (row.egressInterface?.port ?? portsByMac.get(found.mac));
      if (!found || !port) return [];
      return this.#report(row, { port, ...found }).then(
        () => [],
        (error: Error) => [problemOf(`the container ${row.name}`, error)],
      );
    });
    return (await Promise.all(reports)).flat();
  }

  async #report({ hostInterface: port }: EndpointRow, found: EgressInterface | undefined): Promise<void> {
    if (found !== undefined) await this.#shutPort(found.port);
    await this.#deps.overlay.containers.lifeCycle.run({ kind: "reportEgress", port, found });
  }

  async #shutPort(port: string): Promise<void> {
    if (!this.#shut.has(port)) await this.#kernel.gateDevice(port, "container");
    this.#shut.add(port);
  }

  /** Lets packets pass at those of `ours` that have addresses. */
  async #guard(ours: readonly EgressInterface[], foreign: readonly string[]): Promise<void> {
    const kernel = this.#kernel;
    const guarded = new Map([
      ...ours.map((egress) => [egress.port, egress] as const),
      ...foreign.map((port) => [port, undefined] as const),
    ]);
    if (isDeepStrictEqual(guarded, this.#guarded)) return;
    const fresh = ours.filter((egress) => !isDeepStrictEqual(egress, this.#guarded.get(egress.port)));
    for (const { port } of fresh) await this.#shutPort(port);
    for (const port of foreign) if (!this.#isForeign(port)) await kernel.gateDevice(port, "foreignPort");
    for (const port of this.#shut) if (guarded.get(port) === undefined) this.#shut.delete(port);
    const opened = fresh.filter(({ addresses }) => addresses.length > 0);
    await Promise.all([kernel.guardEgressPorts({ ours, foreign }), kernel.pinForwardingEntries(opened)]);
    this.#guarded = guarded;
    await this.hold();
    // The hold dropped the container's announcement, and perhaps its request for the gateway. Its kernel would ask again in a second.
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
      return row !== undefined && containers.stored.mayHaveAllowlist(row);
    });
    const table = heldPortsTable(known, this.#deps.clock.now(), isLasting);
    const held = isHolding ? table : "none";
    if (this.#isClosed || isDeepStrictEqual(held, this.#held)) return;
    this.#held = undefined;
    await this.#deps.kernel.set("held ports", { tables: [table] });
    this.#held = held;
  }

  /** `others`: the ports of other bridges that the hold would catch. */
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

/** Docker has called `Join`, and may still give the container an egress interface. */
function isStarting(row: EndpointRow | undefined): boolean {
  return row !== undefined && sandboxOf(row) !== undefined && row.inside === undefined;
}

/** Its egress interface is shut, because Docker has not reported the addresses. */
function isIncomplete({ egressInterface, phase }: EndpointRow): boolean {
  return phase === "open" && egressInterface !== undefined && egressInterface.phase !== "open";
}

/** Identifies the namespace of a veth's other end. Undefined: it is the host's. */
const netnsOf = (link: Veth | undefined) => link?.parent?.netns;
