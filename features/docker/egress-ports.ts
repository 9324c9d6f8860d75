/**
 * Finds the ports that Docker gives our containers on docker_gwbridge, and has them guarded (decision 0118). Docker creates such a port
 * without a call to its plugin, after `Join`. So new ports are held while a row `awaitsEgressInterface`.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { type Fields, fieldsAt, isFields, textAt } from "../../base/fields.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { ipOf, parsePrefix } from "../../base/ip.ts";
import type { Millis } from "../../base/time.ts";
import { type EgressInterface, namePrefix } from "../../host/attachment.ts";
import { pinForwardingEntries } from "../../host/bridge.ts";
import { readDocker } from "../../host/docker.ts";
import { heldPortsTable } from "../../host/egress-rules.ts";
import { gateDevice } from "../../host/gate.ts";
import type { Kernel } from "../../host/kernel/state.ts";
import { linkSummaries } from "../../host/kernel/watch.ts";
import { getLink, type Link, namesOf } from "../../host/netlink/link.ts";
import type { LinkSummary } from "../../host/netlink/link-message.ts";
import { resolveNeighbours } from "../../host/netlink/neighbour.ts";
import { egressBridge } from "../../host/network-devices.ts";
import { coalesced } from "../../host/serialize.ts";
import { egressInterfacesOf, guardEgressPorts } from "../../host/spoof.ts";
import { forgetConnections } from "../../host/tracked-connections.ts";
import { type EndpointRow, idOf } from "../containers/endpoint-row.ts";
import type { Overlay } from "../containers/overlay.ts";
import { SwarmIsolation } from "./swarm-isolation.ts";

/** A container starts some 50 ms after its port appears. The kernel's notices would come too late. */
const pollMs: Millis = 10;
/** After this many polls the router polls only once a second. */
const fastRounds = 1_000;
/** Docker does not answer while it starts. */
const answerMsMax: Millis = 1_000;

export class EgressPorts {
  /** In force when it returns. @throws HOST_NFTABLES_REFUSED, HOST_NETLINK_REFUSED, HOST_COMMAND_FAILED */
  readonly reconcile = coalesced(() => this.#reconcile());
  /** The same, only for the hold. It does not wait for Docker. */
  readonly hold = coalesced(() => this.#hold());
  /** Why the last reconciliation failed. */
  problem: string | undefined;
  readonly swarm: SwarmIsolation;
  readonly #overlay: Overlay;
  readonly #kernel: Kernel;
  /** The ports that have the gate's programs and their rules, by name. Undefined: a foreign port. */
  #guarded = new Map<string, EgressInterface | undefined>();
  /** The ports that have the programs of a container's port. */
  readonly #shut = new Set<string>();
  #gatedBridge: number | undefined;
  /** The hold in force, as JSON. */
  #held = "";
  #hasUnknown = false;
  #isPolling = false;
  #isClosed = false;

  constructor(overlay: Overlay, kernel: Kernel) {
    this.#overlay = overlay;
    this.#kernel = kernel;
    this.swarm = new SwarmIsolation(kernel);
  }

  async begin(): Promise<void> {
    await this.swarm.begin();
    this.#kernel.watch(({ interfaces }) => void (interfaces && this.#poll()), pollMs);
    this.#overlay.endpoints.watch(({ put, removed }) => {
      if ([...put, ...removed].some(({ sandbox }) => sandbox !== undefined)) void this.#poll();
    });
    await this.#attempt();
    void this.#poll();
  }

  close(): void {
    this.#isClosed = true;
  }

  /** Reconciles once, and then for as long as a port may come, is unknown or is still shut. */
  async #poll(): Promise<void> {
    const isDue = () =>
      this.problem !== undefined ||
      this.#hasUnknown ||
      this.swarm.isPending ||
      this.#rows().some((row) => row.awaitsEgressInterface || isIncomplete(row));
    if (this.#isPolling) return this.#attempt();
    this.#isPolling = true;
    for (let rounds = 0; !this.#isClosed && (rounds === 0 || isDue()); rounds++) {
      // New ports of other bridges must not wait for Docker's answer.
      const holding = setInterval(
        () => void this.hold().catch(() => ignoreError("egress-port-is-retried")),
        pollMs,
      ).unref();
      await this.#attempt();
      await sleep(
        rounds < fastRounds && (this.problem ?? this.swarm.problem) === undefined ? pollMs : answerMsMax,
        undefined,
        { ref: false },
      );
      clearInterval(holding);
    }
    this.#isPolling = false;
  }

  async #attempt(): Promise<void> {
    this.problem = await this.reconcile().then(
      () => undefined,
      ({ message }: Error) => `new containers of Docker cannot reach the internet or publish ports: ${message}`,
    );
  }

  #rows(): readonly EndpointRow[] {
    return this.#overlay.endpoints.all().filter(({ sandbox }) => sandbox !== undefined);
  }

  async #reconcile(): Promise<void> {
    if (this.#isClosed) return;
    // Checked before the ports are listed, because a row stops waiting only after its port exists.
    const isAwaited = () => this.#rows().some(({ awaitsEgressInterface }) => awaitsEgressInterface);
    const wasAwaited = isAwaited();
    const { bridge, ports } = await portsOfBridge();
    if (bridge !== undefined && bridge !== this.#gatedBridge) await gateDevice(egressBridge, "sharedBridge");
    this.#gatedBridge = bridge;
    for (const row of this.#rows()) {
      if (row.egressInterface === undefined || ports.includes(row.egressInterface.port)) continue;
      await this.#note(row, undefined);
      // Docker gives the addresses to the next container at once.
      for (const address of row.egressInterface.addresses)
        forgetConnections(address).catch(() => ignoreError("egress-port-is-gone"));
    }
    const taken = this.#portsOfRows();
    // A container that was foreign may join one of our networks.
    const isUnknown = (port: string) => !taken.has(port) && (wasAwaited || !this.#isForeign(port));
    const unknown = (await Promise.all(ports.filter(isUnknown).map((port) => getLink(port)))).flatMap(
      (one) => one ?? [],
    );
    await this.#identify(unknown);
    // Until Docker has moved a port's other end into a container, it may be for one of ours.
    const moved = wasAwaited || isAwaited() ? [] : unknown.filter((one) => netnsOf(one) !== undefined);
    const isForeign = (port: string) => this.#isForeign(port) || moved.some(({ name }) => name === port);
    const foreign = [...new Set(ports.filter(isForeign)).difference(this.#portsOfRows())];
    this.swarm.update(foreign.length > 0 ? bridge : undefined);
    await this.#guard(egressInterfacesOf(this.#rows()), foreign);
    this.#hasUnknown = ports.some((port) => !this.#guarded.has(port));
    await this.hold();
  }

  #portsOfRows(): ReadonlySet<string> {
    return new Set(this.#rows().flatMap(({ egressInterface }) => egressInterface?.port ?? []));
  }

  #isForeign(port: string): boolean {
    return this.#guarded.has(port) && this.#guarded.get(port) === undefined;
  }

  /** Notes the egress interfaces among these ports in their rows, and completes those that lack addresses. */
  async #identify(links: readonly Link[]): Promise<void> {
    const without = this.#rows().filter(({ egressInterface }) => egressInterface === undefined);
    // Once Docker has moved both interfaces into the container, their namespace identifies the port.
    for (const row of links.some((one) => netnsOf(one) !== undefined) ? without : []) {
      const netns = netnsOf(await getLink(row.hostInterface));
      const link = links.find((one) => netns !== undefined && netnsOf(one) === netns);
      if (link !== undefined) await this.#note(row, { port: link.name, mac: link.mac, addresses: [] });
    }
    const outside = without.length === 0 ? [] : links.filter((one) => netnsOf(one) === undefined);
    if (outside.length === 0 && !this.#rows().some(isIncomplete)) return;
    const listed = await readDocker(`/networks/${egressBridge}`, answerMsMax);
    const endpoints = fieldsAt(isFields(listed) ? listed : {}, "Containers");
    const portsByMac = new Map(
      await Promise.all(outside.map(async (one) => [await peerMacOf(one), one.name] as const)),
    );
    for (const row of this.#rows().filter(
      ({ isPending, egressInterface }) => !isPending && !egressInterface?.addresses.length,
    )) {
      const endpoint = fieldsAt(endpoints, idOf(row));
      const mac = textAt(endpoint, "MacAddress");
      const port = row.egressInterface?.port ?? portsByMac.get(mac);
      if (port !== undefined && mac !== undefined)
        await this.#note(row, { port, mac, addresses: addressesOf(endpoint) });
    }
  }

  /** The container's policies hold for the addresses when it returns. */
  async #note(row: EndpointRow, egressInterface: EgressInterface | undefined): Promise<void> {
    if (egressInterface !== undefined) await this.#shutPort(egressInterface.port);
    await this.#overlay.containers.noteEgressInterface(row, egressInterface);
  }

  async #shutPort(port: string): Promise<void> {
    if (!this.#shut.has(port)) await gateDevice(port, "container");
    this.#shut.add(port);
  }

  async #guard(ours: readonly EgressInterface[], foreign: readonly string[]): Promise<void> {
    const guarded = new Map([
      ...ours.map((one) => [one.port, one] as const),
      ...foreign.map((port) => [port, undefined] as const),
    ]);
    if (isDeepStrictEqual(guarded, this.#guarded)) return;
    const fresh = ours.filter((one) => !isDeepStrictEqual(one, this.#guarded.get(one.port)));
    for (const { port } of fresh) await this.#shutPort(port);
    for (const port of foreign) if (!this.#isForeign(port)) await gateDevice(port, "foreignPort");
    for (const port of this.#shut) if (guarded.get(port) === undefined) this.#shut.delete(port);
    const opened = fresh.filter(({ addresses }) => addresses.length > 0);
    await Promise.all([guardEgressPorts({ ours, foreign }), pinForwardingEntries(opened)]);
    this.#guarded = guarded;
    await this.hold();
    // The hold dropped the container's announcement, and perhaps its question for the gateway. Its kernel would ask again in a second.
    await resolveNeighbours(
      egressBridge,
      opened.flatMap(({ addresses }) => addresses),
    );
  }

  async #hold(): Promise<void> {
    const isHolding = this.#rows().some(({ awaitsEgressInterface }) => awaitsEgressInterface);
    const { others } = isHolding ? await portsOfBridge() : { others: undefined };
    const table = heldPortsTable(others && [...others, ...this.#guarded.keys()], performance.now());
    const held = isHolding ? JSON.stringify(table) : "none";
    if (held === this.#held || this.#isClosed) return;
    this.#held = "";
    await this.#kernel.set("held ports", { tables: [table] });
    this.#held = held;
  }
}

/** Its egress interface is shut, because Docker has not reported the addresses. */
const isIncomplete = ({ egressInterface, isPending }: EndpointRow) =>
  !isPending && egressInterface?.addresses.length === 0;

/** `others`: the ports of other bridges that the hold would catch. */
async function portsOfBridge() {
  const links = [...(await linkSummaries()).values()];
  const bridge = links.find(({ name }) => name === egressBridge)?.index;
  const isHeld = ({ name }: LinkSummary) => name.startsWith("veth") && !name.startsWith(namePrefix);
  const names = (isMeant: (link: LinkSummary) => boolean) => links.filter(isMeant).map(({ name }) => name);
  return {
    bridge,
    ports: names(({ masterIndex, kind }) => masterIndex === bridge && kind === "veth"),
    others: names((link) => isHeld(link) && link.masterIndex !== 0 && link.masterIndex !== bridge),
  };
}

/** Identifies the namespace of a veth's other end. Undefined: it is the host's. */
const netnsOf = (link: Link | undefined) => link?.parent?.netns;

async function peerMacOf({ parent }: Link): Promise<string | undefined> {
  const [name] = (await namesOf([parent?.index ?? 0])).values();
  return name && (await getLink(name))?.mac;
}

function addressesOf(endpoint: Fields): readonly string[] {
  return ["IPv4Address", "IPv6Address"]
    .flatMap((key) => parsePrefix(textAt(endpoint, key) ?? "") ?? [])
    .map((one) => ipOf(one));
}
