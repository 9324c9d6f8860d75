/**
 * Ends the established connections that the mesh's policies forbid after a change
 * (features/policy/README.md#ending-forbidden-connections). The router sets a conntrack label on the connections of
 * this host's selected containers, and the nftables rules then check these connections again (`compiler/frame.ts`).
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import { abortSockets, type ContainerSocket, listSockets } from "../../host/containers/container-sockets.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { areBridgedFramesFiltered } from "../../host/devices/bridged-frames.ts";
import {
  type Connection,
  type End,
  ipProtocols,
  listConnections,
  relabelConnections,
  reverseConnections,
  type TrackedConnection,
  trackConnections,
} from "../../host/filter/tracked-connections.ts";
import { packetsGone } from "../../host/nftables/kernel.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { FeatureContext } from "../feature.ts";
import { connectionLabels, firstClientPort } from "./compiler/frame.ts";
import type { Judge } from "./judge.ts";
import { egressAddressesOf, isAmong, withFloating } from "./pod-interface.ts";

/**
 * When connection tracking starts, it may take the server of an existing UDP flow for the client. The router corrects
 * these flows after each of these delays.
 */
const correctAfterMs: readonly Millis[] = [2_500, 12_000];

export interface EstablishedDeps extends Pick<FeatureContext, "clock" | "event"> {
  /**
   * Resolves when the latest policies are in force. The result's `subjects` are the addresses on this host for which
   * policies refuse some connections.
   */
  inForce(): Promise<{ readonly subjects: ReadonlySet<string>; readonly judge: Judge }>;
  rows(): readonly EndpointRow[];
  /** Whether containers translate this address to a replica of a service. */
  readonly isServiceAddress: (address: string) => boolean;
  /** Called when the direction of tracked connections has been corrected, so that they must be checked again. */
  reversed(): void;
}

export class EstablishedConnections {
  readonly #deps: EstablishedDeps;
  #cancelCorrections: readonly (() => void)[] = [];
  #adoption: Promise<void> | undefined;

  constructor(deps: EstablishedDeps) {
    this.#deps = deps;
  }

  /**
   * Checks all established connections. Afterwards no packet of a forbidden connection passes this host.
   * @throws HOST_NETLINK_REFUSED, and the errors of `inForce`
   */
  async endForbidden(): Promise<void> {
    const { subjects, judge } = await this.#deps.inForce();
    if (subjects.size === 0) return;
    // Wait until no packet is traversing the previous rules, because it could still label its connection as allowed.
    await packetsGone();
    // Skip the connections to weave's DNS server, to which no policy applies.
    const connections = (await listConnections(subjects)).filter(({ server }) => server.address !== linkLocalAddress);
    // Reset the forbidden connections before relabelling them, because afterwards the rules would drop the resets too.
    const rows = this.#deps.rows().filter((row) => isAmong(row, subjects));
    await abort(forbiddenOf(connections, judge), rows, this.#deps);
    await relabelConnections(connections, { set: connectionLabels.older, clear: connectionLabels.allowed });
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
    const udpEnds: End[] = [];
    for (const row of this.#deps.rows()) {
      try {
        const sockets = await socketsOf(row, [ipProtocols.TCP, ipProtocols.UDP], this.#deps);
        for (const end of row.isPod ? [] : udpEndsOf(row, sockets)) udpEnds.push(end);
        await trackConnections(connectionsOf(row, sockets));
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
  async #correct(udpEnds: readonly End[]): Promise<void> {
    const earlier = new Set(udpEnds.map(textOf));
    const isEarlier = ({ client, server }: Connection) => earlier.has(textOf(client)) || earlier.has(textOf(server));
    try {
      const tracked = await listConnections(new Set(udpEnds.map(({ address }) => address)));
      const reversed = tracked.filter((connection) => isReversed(connection) && isEarlier(connection));
      await reverseConnections(reversed);
      if (reversed.length > 0) this.#deps.reversed();
    } catch (error) {
      this.#deps.event(event("warn", "connections-not-tracked", { reason: (error as Error).message }));
    }
  }
}

/** Returns the TCP connections that policies forbid. */
function forbiddenOf(connections: readonly TrackedConnection[], judge: Judge): readonly TrackedConnection[] {
  const verdicts = new Map<string, boolean>();
  return connections.filter(({ protocol, client, server, dialled }) => {
    // Skip DNS connections with destination NAT. Whether they are exempt depends on the address before NAT, which
    // `judge` does not get.
    if (protocol !== ipProtocols.TCP || (dialled.port === 53 && dialled.address !== server.address)) return false;
    const isDenied = () =>
      judge(client.address, server.address, { protocol: "TCP", port: server.port }).verdict === "denied";
    return getOrCreate(verdicts, `${client.address} ${textOf(server)}`, isDenied);
  });
}

/**
 * Aborts the containers' sockets of these TCP connections, so that the programs at both ends see a reset. Where that
 * fails, the connection hangs instead.
 */
async function abort(
  connections: readonly TrackedConnection[],
  rows: readonly EndpointRow[],
  deps: EstablishedDeps,
): Promise<void> {
  const addresses = new Set(connections.flatMap(({ client, server }) => [client.address, server.address]));
  const ends = new Set(
    connections.flatMap(({ client, dialled, server, seen }) => [
      `${textOf(client)} ${textOf(dialled)}`,
      `${textOf(server)} ${textOf(seen)}`,
    ]),
  );
  for (const row of rows) {
    const netns = row.inside?.netns;
    if (netns === undefined || !withFloating(row).some((address) => addresses.has(address))) continue;
    // A socket has the mesh address even where the host sees the egress address (features/docker/README.md#one-address).
    const isMeant = ({ local, remote }: ContainerSocket) =>
      remote !== undefined &&
      [local.address, ...egressAddressesOf(row)].some((address) =>
        ends.has(`${textOf({ address, port: local.port })} ${textOf(remote)}`),
      );
    await socketsOf(row, [ipProtocols.TCP], deps)
      .then((sockets) => abortSockets(netns, sockets.filter(isMeant)))
      .catch(() => ignoreError("connection-reset-is-optional"));
  }
}

/**
 * Lists a container's sockets. A socket that is connected to a service address gets the ends that its packets have
 * after the container's own NAT, because the host sees only those.
 */
async function socketsOf(
  { inside }: EndpointRow,
  protocols: readonly number[],
  { isServiceAddress }: EstablishedDeps,
): Promise<readonly ContainerSocket[]> {
  if (inside === undefined) return [];
  const sockets = (await Promise.all(protocols.map((protocol) => listSockets(inside.netns, protocol)))).flat();
  const clients = sockets.flatMap(({ local, remote }) =>
    remote && isServiceAddress(remote.address) ? local.address : [],
  );
  if (clients.length === 0) return sockets;
  const keyOf = (protocol: number, local: End, remote: End) => `${protocol} ${textOf(local)} ${textOf(remote)}`;
  const tracked = await listConnections(new Set(clients), inside.netns);
  const translations = new Map(tracked.map((entry) => [keyOf(entry.protocol, entry.client, entry.dialled), entry]));
  return sockets.map((socket) => {
    const entry =
      socket.remote &&
      isServiceAddress(socket.remote.address) &&
      translations.get(keyOf(socket.protocol, socket.local, socket.remote));
    return entry ? { ...socket, local: entry.seen, remote: entry.server } : socket;
  });
}

/**
 * Lists a container's UDP endpoints. A socket may be bound to all addresses, so each port is paired with each address.
 */
function udpEndsOf(row: EndpointRow, sockets: readonly ContainerSocket[]): readonly End[] {
  const ports = new Set(sockets.flatMap(({ protocol, local }) => (protocol === ipProtocols.UDP ? local.port : [])));
  return withFloating(row).flatMap((address) => Array.from(ports, (port) => ({ address, port })));
}

/** Returns the connections of an interface, as its container's sockets show them. */
function connectionsOf(row: EndpointRow, sockets: readonly ContainerSocket[]): readonly Connection[] {
  const serviceOf = ({ protocol, local }: ContainerSocket) => `${protocol} ${local.port}`;
  const services = new Set(sockets.filter(({ remote }) => remote === undefined).map(serviceOf));
  const own = new Set(withFloating(row));
  return sockets.flatMap((socket) => {
    const { protocol, local, remote } = socket;
    if (remote === undefined || !own.has(local.address) || own.has(remote.address)) return [];
    const isServer = services.has(serviceOf(socket)) || looksLikeServer(local, remote);
    return { protocol, client: isServer ? remote : local, server: isServer ? local : remote };
  });
}

/**
 * Whether the kernel seems to have taken a UDP flow's server for its client. A UDP server's socket does not know its
 * clients, so `adopt` misses the flow, and the server's next datagram creates the conntrack entry.
 */
function isReversed({ protocol, client, dialled, server, seen }: TrackedConnection): boolean {
  const isTranslated = textOf(dialled) !== textOf(server) || textOf(seen) !== textOf(client);
  return protocol === ipProtocols.UDP && !isTranslated && looksLikeServer(client, server);
}

function looksLikeServer(end: End, remote: End): boolean {
  return end.port < firstClientPort && remote.port >= firstClientPort;
}

function textOf({ address, port }: End): string {
  return `${address} ${port}`;
}
