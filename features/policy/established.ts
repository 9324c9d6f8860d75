/**
 * Ends the established connections that the mesh's policies forbid after a change
 * (features/policy/README.md#ending-forbidden-connections). The router sets a conntrack label on the connections of
 * this host's selected containers, and the nftables rules then check these connections again (`compiler/frame.ts`).
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import { pushAll } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { abortSockets, type ContainerSocket, scanSockets } from "../../host/containers/container-sockets.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { areBridgedFramesFiltered } from "../../host/devices/bridged-frames.ts";
import {
  type ConnectionTuple,
  ipProtocols,
  relabelConnections,
  reverseConnections,
  scanConnections,
  type TrackedConnection,
  type TrackedEnd,
  trackConnections,
} from "../../host/filter/tracked-connections.ts";
import type { Visitor } from "../../host/netlink/socket.ts";
import { packetsGone } from "../../host/nftables/kernel.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { FeatureContext } from "../feature.ts";
import { connectionLabels, firstClientPort } from "./compiler/frame.ts";
import type { Evaluator } from "./evaluator.ts";
import { egressAddressesOf, isAmong, withFloating } from "./pod-interface.ts";

/**
 * When connection tracking starts, it may take the server of an existing UDP flow for the client. The router corrects
 * these flows after each of these delays.
 */
const correctAfterMs: readonly Millis[] = [2_500, 12_000];
/** How many forbidden connections are collected before they are reset. Each batch needs a scan of the containers' sockets. */
const resetsPerBatch = 16_384;
const socketProtocols = [ipProtocols.TCP, ipProtocols.UDP];

export interface EstablishedDeps extends Pick<FeatureContext, "clock" | "event"> {
  rows(): readonly EndpointRow[];
  /** Whether containers translate this address to a replica of a service. */
  readonly isServiceAddress: (address: string) => boolean;
  /** Called when the direction of tracked connections has been corrected, so that they must be checked again. */
  reversed(): void;
}

type ServiceDeps = Pick<EstablishedDeps, "isServiceAddress">;

export class EstablishedConnections {
  readonly #deps: EstablishedDeps;
  #cancelCorrections: readonly (() => void)[] = [];
  #adoption: Promise<void> | undefined;

  constructor(deps: EstablishedDeps) {
    this.#deps = deps;
  }

  /**
   * Checks established connections against the rules in force. Afterwards no packet of a forbidden one passes this host,
   * except for one TCP reset.
   * @param stale the addresses whose connections are checked
   * @param subjects all addresses on this host for which policies refuse some connections
   * @throws HOST_NETLINK_REFUSED
   */
  async endForbidden(stale: ReadonlySet<string>, subjects: ReadonlySet<string>, evaluate: Evaluator): Promise<void> {
    // Wait until no packet is traversing the previous rules, because it could still label its connection as allowed.
    await packetsGone();
    const resets = new Resets(
      this.#deps.rows().filter((row) => isAmong(row, subjects)),
      this.#deps,
    );
    let hasForbidden = false;
    await scanConnections(stale, async (connections) => {
      const isForbidden = forbiddenBy(evaluate);
      const { forbidden = [], others = [] } = Object.groupBy(connections, (connection) =>
        isForbidden(connection) ? "forbidden" : "others",
      );
      hasForbidden ||= forbidden.length > 0;
      await relabel(others);
      await resets.add(forbidden);
    });
    if (!hasForbidden) return;
    // Reset the forbidden connections before relabelling them, because the other end ignores a reset that follows
    // dropped data (RFC 5961, 3.2). A second scan finds them again, so that they need not be kept in memory.
    await resets.flush();
    await scanConnections(stale, relabel);
  }

  /**
   * Creates conntrack entries for the containers' existing connections, in the direction that their sockets show. Call
   * this method before bridged frames first pass connection tracking. Otherwise the kernel would take the sender of a
   * connection's next packet for its client.
   */
  adopt(): Promise<void> {
    this.#adoption ??= this.#adopt().catch(() => ignoreError("policy-is-retried"));
    return this.#adoption;
  }

  close(): void {
    for (const cancel of this.#cancelCorrections) cancel();
  }

  async #adopt(): Promise<void> {
    if ((await areBridgedFramesFiltered(4)) && (await areBridgedFramesFiltered(6))) return;
    const udpEnds: TrackedEnd[] = [];
    for (const row of this.#deps.rows()) {
      try {
        const udpPorts = await trackSockets(row, this.#deps);
        // A socket may be bound to all addresses, so each port is paired with each address.
        for (const address of row.isPod ? [] : withFloating(row))
          for (const port of udpPorts) udpEnds.push({ address, port });
      } catch (error) {
        const reason = (error as Error).message;
        this.#deps.event(event("warn", "connections-not-tracked", { container: row.name, reason }));
      }
    }
    if (udpEnds.length === 0) return;
    this.#cancelCorrections = correctAfterMs.map((afterMs) =>
      this.#deps.clock.after(afterMs, () => void this.#correct(udpEnds)),
    );
  }

  /**
   * Reverses the conntrack entries of UDP flows in which the kernel has taken the server for the client. Containers
   * that no policy selects yet are corrected too, because their flows would still be wrong when a policy selects them.
   * @param udpEnds the UDP sockets that existed before tracking began. The flows of later sockets have the right
   *   direction, whatever their ports
   */
  async #correct(udpEnds: readonly TrackedEnd[]): Promise<void> {
    const earlier = new Set(udpEnds.map(textOf));
    const isEarlier = ({ client, server }: ConnectionTuple) =>
      earlier.has(textOf(client)) || earlier.has(textOf(server));
    try {
      await scanConnections(new Set(udpEnds.map(({ address }) => address)), async (tracked) => {
        const reversed = tracked.filter((connection) => isReversed(connection) && isEarlier(connection));
        await reverseConnections(reversed);
        if (reversed.length > 0) this.#deps.reversed();
      });
    } catch (error) {
      this.#deps.event(event("warn", "connections-not-tracked", { reason: (error as Error).message }));
    }
  }
}

/** Makes the rules check the next packet of each connection. No policy applies to weave's DNS server. */
function relabel(connections: readonly TrackedConnection[]): Promise<void> {
  const evaluated = connections.filter(({ server }) => server.address !== linkLocalAddress);
  return relabelConnections(evaluated, { set: connectionLabels.older, clear: connectionLabels.allowed });
}

/** Returns a test for whether a connection is a TCP connection that policies forbid. It caches the verdicts. */
function forbiddenBy(evaluate: Evaluator): (connection: TrackedConnection) => boolean {
  const verdicts = new Map<string, boolean>();
  return ({ protocol, client, server, dialled }) => {
    if (protocol !== ipProtocols.TCP || server.address === linkLocalAddress) return false;
    // Skip DNS connections with destination NAT. Whether they are exempt depends on the address before NAT, which
    // `evaluate` does not get.
    if (dialled.port === 53 && dialled.address !== server.address) return false;
    const isDenied = () =>
      evaluate(client.address, server.address, { protocol: "TCP", port: server.port }).verdict === "denied";
    return verdicts.getOrInsertComputed(`${client.address} ${textOf(server)}`, isDenied);
  };
}

/**
 * Aborts the containers' sockets of TCP connections, in batches, so that the programs at both ends see a reset. Where
 * that fails, the connection hangs instead.
 */
export class Resets {
  readonly #rows: readonly EndpointRow[];
  readonly #deps: ServiceDeps;
  readonly #addresses = new Set<string>();
  /** Each connection of the batch as its client sees it, and as its server sees it. */
  readonly #ends = new Set<string>();

  constructor(rows: readonly EndpointRow[], deps: ServiceDeps) {
    this.#rows = rows;
    this.#deps = deps;
  }

  async add(connections: readonly TrackedConnection[]): Promise<void> {
    for (const { client, dialled, server, seen } of connections) {
      this.#addresses.add(client.address).add(server.address);
      this.#ends.add(`${textOf(client)} ${textOf(dialled)}`).add(`${textOf(server)} ${textOf(seen)}`);
    }
    if (this.#ends.size >= 2 * resetsPerBatch) await this.flush();
  }

  async flush(): Promise<void> {
    for (const row of this.#rows)
      if (withFloating(row).some((address) => this.#addresses.has(address)))
        await this.#abortIn(row).catch(() => ignoreError("connection-reset-is-optional"));
    this.#addresses.clear();
    this.#ends.clear();
  }

  async #abortIn(row: EndpointRow): Promise<void> {
    const netns = row.inside?.netns;
    if (netns === undefined) return;
    // A socket has the mesh address even where the host sees the egress address (features/docker/README.md#one-address).
    const isMeant = ({ local, remote }: ContainerSocket) =>
      remote !== undefined &&
      [local.address, ...egressAddressesOf(row)].some((address) =>
        this.#ends.has(`${textOf({ address, port: local.port })} ${textOf(remote)}`),
      );
    // Abort the sockets after the scan, because the kernel resumes it by position and would skip some.
    const found: ContainerSocket[] = [];
    await scanTranslated(netns, ipProtocols.TCP, this.#deps, (sockets) => pushAll(found, sockets.filter(isMeant)));
    await abortSockets(netns, found);
  }
}

/**
 * Scans a container's sockets. A socket that is connected to a service address gets the ends that its packets have
 * after the container's own NAT, because the host sees only those.
 */
function scanTranslated(
  netns: string,
  protocol: number,
  { isServiceAddress }: ServiceDeps,
  visit: Visitor<ContainerSocket>,
): Promise<void> {
  const keyOf = (local: TrackedEnd, remote: TrackedEnd) => `${textOf(local)} ${textOf(remote)}`;
  const translations = new Map<string, Pick<ContainerSocket, "local" | "remote">>();
  const noteTranslations = (entries: readonly TrackedConnection[]) => {
    for (const entry of entries)
      if (entry.protocol === protocol && isServiceAddress(entry.dialled.address))
        translations.set(keyOf(entry.client, entry.dialled), { local: entry.seen, remote: entry.server });
  };
  const clients = new Set<string>();
  const translate = (socket: ContainerSocket) => {
    const ends = socket.remote && translations.get(keyOf(socket.local, socket.remote));
    return ends === undefined ? socket : { ...socket, ...ends };
  };
  return scanSockets(netns, protocol, "all", async (sockets) => {
    for (const { local, remote } of sockets) {
      if (remote === undefined || clients.has(local.address) || !isServiceAddress(remote.address)) continue;
      clients.add(local.address);
      await scanConnections(new Set([local.address]), noteTranslations, netns);
    }
    await visit(translations.size === 0 ? sockets : sockets.map(translate));
  });
}

/**
 * Creates conntrack entries for the connections of an interface, as its container's sockets show them. Returns the
 * ports of the container's UDP sockets.
 */
async function trackSockets(row: EndpointRow, deps: EstablishedDeps): Promise<ReadonlySet<number>> {
  const udpPorts = new Set<number>();
  const netns = row.inside?.netns;
  if (netns === undefined) return udpPorts;
  const own = new Set(withFloating(row));
  for (const protocol of socketProtocols) {
    const serverPorts = new Set<number>();
    await scanSockets(netns, protocol, "unconnected", (sockets) => {
      for (const { local, remote } of sockets) if (remote === undefined) serverPorts.add(local.port);
    });
    const connectionOf = ({ local, remote }: ContainerSocket): ConnectionTuple | [] => {
      if (remote === undefined || !own.has(local.address) || own.has(remote.address)) return [];
      const isServer = serverPorts.has(local.port) || looksLikeServer(local, remote);
      return { protocol, client: isServer ? remote : local, server: isServer ? local : remote };
    };
    await scanTranslated(netns, protocol, deps, (sockets) => {
      if (protocol === ipProtocols.UDP) for (const { local } of sockets) udpPorts.add(local.port);
      return trackConnections(sockets.flatMap(connectionOf));
    });
  }
  return udpPorts;
}

/**
 * Whether the kernel seems to have taken a UDP flow's server for its client. A UDP server's socket does not know its
 * clients, so `adopt` misses the flow, and the server's next datagram creates the conntrack entry.
 */
function isReversed({ protocol, client, dialled, server, seen }: TrackedConnection): boolean {
  const isTranslated = textOf(dialled) !== textOf(server) || textOf(seen) !== textOf(client);
  return protocol === ipProtocols.UDP && !isTranslated && looksLikeServer(client, server);
}

function looksLikeServer(end: TrackedEnd, remote: TrackedEnd): boolean {
  return end.port < firstClientPort && remote.port >= firstClientPort;
}

function textOf({ address, port }: TrackedEnd): string {
  return `${address} ${port}`;
}
