/**
 * Ends the established connections that the mesh's policies forbid after a change (decision 0179). The router labels the tracked
 * connections of this host's subjects, and the rules then judge them again (`compiler/frame.ts`).
 */
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import { getOrCreate } from "../../base/maps.ts";
import type { Millis } from "../../base/time.ts";
import { linkLocalAddress } from "../../host/bridge.ts";
import { areBridgedFramesFiltered } from "../../host/bridged-frames.ts";
import { abortSockets, type ContainerSocket, listSockets } from "../../host/container-sockets.ts";
import { packetsGone } from "../../host/nftables/kernel.ts";
import { coalesced } from "../../host/serialize.ts";
import {
  type Connection,
  type End,
  ipProtocols,
  listConnections,
  relabelConnections,
  reverseConnections,
  type TrackedConnection,
  trackConnections,
} from "../../host/tracked-connections.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { FeatureContext } from "../feature.ts";
import { connectionLabels, firstClientPort } from "./compiler/frame.ts";
import type { Judge } from "./judge.ts";
import { isAmong, withFloating } from "./pod-interface.ts";

/**
 * The objects of one `weave policy apply` arrive one by one, and so do the records that a returning host has missed. A state in
 * between may forbid a connection that the last state allows, so connections are judged only after a pause in the changes.
 */
const pauseMs: Millis = 2_000;
/** After tracking has begun, UDP flows that the kernel took up in the wrong direction are corrected at these times. */
const correctAfterMs: readonly Millis[] = [2_500, 12_000];
const retryAfterMs: Millis = 30_000;

export interface EstablishedDeps extends Pick<FeatureContext, "clock" | "event"> {
  /** Resolves when the latest policies are in force. `subjects`: the addresses on this host that refuse some connections. */
  inForce(): Promise<{ readonly subjects: ReadonlySet<string>; readonly judge: Judge }>;
  rows(): readonly EndpointRow[];
}

export class EstablishedConnections {
  /** Why forbidden connections may continue. */
  problem: string | undefined;
  readonly #deps: EstablishedDeps;
  readonly #judgeAgain = coalesced(() => this.#judge());
  #cancelPause = () => {};
  #cancelCorrections: readonly (() => void)[] = [];
  #adoption: Promise<void> | undefined;

  constructor(deps: EstablishedDeps) {
    this.#deps = deps;
  }

  /** Judges all connections once the policies have not changed for a while. */
  judgeSoon(afterMs = pauseMs): void {
    this.#cancelPause();
    this.#cancelPause = this.#deps.clock.after(afterMs, () => void this.judgeNow());
  }

  /** When it returns, no packet of a forbidden connection passes this host, or `problem` says why. */
  async judgeNow(): Promise<void> {
    this.#cancelPause();
    try {
      await this.#judgeAgain();
      this.problem = undefined;
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.problem) this.#deps.event(event("warn", "connections-not-judged", { reason: message }));
      this.problem = message;
      this.judgeSoon(retryAfterMs);
    }
  }

  /**
   * Call it before bridged frames first pass connection tracking. The kernel would take the sender of a connection's next packet for
   * its client, so this enters the containers' connections with the direction that their sockets show.
   */
  adopt(): Promise<void> {
    this.#adoption ??= this.#adopt().catch(() => ignoreError("policy-is-retried"));
    return this.#adoption;
  }

  close(): void {
    for (const cancel of [this.#cancelPause, ...this.#cancelCorrections]) cancel();
  }

  async #adopt(): Promise<void> {
    if ((await areBridgedFramesFiltered(4)) && (await areBridgedFramesFiltered(6))) return;
    const udpEnds: End[] = [];
    for (const row of this.#deps.rows()) {
      try {
        const sockets = await socketsOf(row);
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
   * `udpEnds`: the UDP sockets from before tracking began. The flows of a later socket have the right direction, whatever their ports. A
   * container that no policy selects yet is corrected too, because its flows keep their direction until one does.
   */
  async #correct(udpEnds: readonly End[]): Promise<void> {
    const earlier = new Set(udpEnds.map(textOf));
    const isEarlier = ({ client, server }: Connection) => earlier.has(textOf(client)) || earlier.has(textOf(server));
    try {
      const tracked = await listConnections(new Set(udpEnds.map(({ address }) => address)));
      const reversed = tracked.filter((connection) => isReversed(connection) && isEarlier(connection));
      await reverseConnections(reversed);
      if (reversed.length > 0) this.judgeSoon();
    } catch (error) {
      this.#deps.event(event("warn", "connections-not-tracked", { reason: (error as Error).message }));
    }
  }

  async #judge(): Promise<void> {
    const { subjects, judge } = await this.#deps.inForce();
    if (subjects.size === 0) return;
    // A packet that is still among the earlier rules could label its connection as allowed.
    await packetsGone();
    // No policy applies to the DNS server.
    const connections = (await listConnections(subjects)).filter(({ server }) => server.address !== linkLocalAddress);
    // This comes first, because the rules would drop the resets too.
    const rows = this.#deps.rows().filter((row) => isAmong(row, subjects));
    await abort(forbiddenOf(connections, judge), rows);
    await relabelConnections(connections, { set: connectionLabels.older, clear: connectionLabels.allowed });
  }
}

/** Returns the TCP connections that policies forbid. */
function forbiddenOf(connections: readonly TrackedConnection[], judge: Judge): readonly TrackedConnection[] {
  const verdicts = new Map<string, boolean>();
  return connections.filter(({ protocol, client, server, dialled }) => {
    // The judge does not know the address that was dialled, which decides whether a DNS query is exempt.
    if (protocol !== ipProtocols.TCP || (dialled.port === 53 && dialled.address !== server.address)) return false;
    const isDenied = () =>
      judge(client.address, server.address, { protocol: "TCP", port: server.port }).verdict === "denied";
    return getOrCreate(verdicts, `${client.address} ${textOf(server)}`, isDenied);
  });
}

/** Tells both programs that their connection has ended. Where that fails, the connection hangs instead. */
async function abort(connections: readonly TrackedConnection[], rows: readonly EndpointRow[]): Promise<void> {
  const addresses = new Set(connections.flatMap(({ client, server }) => [client.address, server.address]));
  const ends = new Set(
    connections.flatMap(({ client, dialled, server, seen }) => [
      `${textOf(client)} ${textOf(dialled)}`,
      `${textOf(server)} ${textOf(seen)}`,
    ]),
  );
  const isMeant = ({ local, remote }: ContainerSocket) => remote && ends.has(`${textOf(local)} ${textOf(remote)}`);
  for (const row of rows) {
    const netns = row.inside?.netns;
    if (netns === undefined || !withFloating(row).some((address) => addresses.has(address))) continue;
    await listSockets(netns, ipProtocols.TCP)
      .then((sockets) => abortSockets(netns, sockets.filter(isMeant)))
      .catch(() => ignoreError("connection-reset-is-optional"));
  }
}

async function socketsOf({ inside }: EndpointRow): Promise<readonly ContainerSocket[]> {
  if (inside === undefined) return [];
  return [...(await listSockets(inside.netns, ipProtocols.TCP)), ...(await listSockets(inside.netns, ipProtocols.UDP))];
}

/** A socket may be bound to all addresses, so each port counts at each address of the interface. */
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

/** A UDP server's socket does not know its clients, so `adopt` misses such a flow, and the server's next datagram begins it. */
function isReversed({ protocol, client, dialled, server, seen }: TrackedConnection): boolean {
  const isTranslated = textOf(dialled) !== textOf(server) || textOf(seen) !== textOf(client);
  return protocol === ipProtocols.UDP && !isTranslated && looksLikeServer(client, server);
}

function looksLikeServer(end: End, other: End): boolean {
  return end.port < firstClientPort && other.port >= firstClientPort;
}

function textOf({ address, port }: End): string {
  return `${address} ${port}`;
}
