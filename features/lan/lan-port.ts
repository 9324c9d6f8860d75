/**
 * The loop of one LAN port. Ten times a second it reads the hellos of other ports, asks the election for its role, and
 * sends a hello, which also opens or blocks the port (lan-rules.ts). The port is in the bridge only while it claims or
 * forwards, so a standby port causes no bridging loop when another program flushes the nftables rules.
 */

import type { LanPortView } from "../../api/lan.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { bridgeOf, tapOf } from "../../host/devices/network-devices.ts";
import type { Link } from "../../host/netlink/link.ts";
import type { FeatureContext } from "../feature.ts";
import { helloEveryMs, LanElection, type LanNeighbour, silenceMs } from "./election.ts";
import { Handover } from "./handover.ts";
import { decodeHello, encodeHello } from "./hello.ts";
import type { LanRole } from "./lan-rules.ts";
import type { LanFrames } from "./lan-socket.ts";
import type { LanPlatform } from "./platform.ts";

export interface LanPortParts
  extends Pick<FeatureContext, "kernel" | "crypto" | "random" | "identity" | "clock" | "event"> {
  readonly platform: LanPlatform;
  /** Whether to accept hellos that this host sends for the network with this number. */
  isKnown(host: PeerKey, network: number): boolean;
  /** Whether one of this host's running ports has this session number. */
  isOwnSession(session: number): boolean;
  /** Returns the number of hosts that this host reaches, itself included, or 0 if it reaches no other. */
  reach(): number;
  /**
   * Has the router check its neighbours, so that `reach` drops soon after a failure. Call it while other ports compete.
   */
  keepReachFresh(): void;
}

/**
 * The most hellos whose signatures a port verifies in one round, so that a flood of forged hellos costs only a few
 * percent of a processor.
 */
const hellosMax = 32;
/** The most frames that a port reads from its socket in one round. */
const floodMax = 1_024;

export class LanPort {
  readonly session: number;
  readonly link: Link;
  readonly network: number;
  readonly #parts: LanPortParts;
  readonly #socket: LanFrames;
  readonly #election: LanElection;
  readonly #handover: Handover;
  readonly #running: Promise<void>;
  /** The role that this port announced in its last hello. */
  #role: LanRole;
  #sequence = 0;
  #hasCarrier = true;
  #isInBridge: boolean;
  #isStopped = false;

  /**
   * Starts the port's loop. `isForwarding` is true if the kernel still forwards on the port, as it did before the
   * router restarted.
   * @throws HOST_REQUIREMENT_MISSING
   */
  constructor(parts: LanPortParts, link: Link, network: number, isForwarding: boolean) {
    this.#parts = parts;
    this.link = link;
    this.network = network;
    this.session = parts.random.uint32();
    this.#socket = parts.platform.openSocket(link.index);
    this.#election = new LanElection(
      parts.clock.now(),
      { host: parts.identity.key, session: this.session },
      isForwarding,
    );
    this.#handover = new Handover(link.name, parts.clock, parts.platform);
    this.#role = isForwarding ? "forwarding" : "standby";
    this.#isInBridge = link.master !== undefined;
    this.#running = this.#run();
  }

  state(): LanPortView["state"] {
    if (!this.#hasCarrier) return "no-link";
    if (this.#role === "forwarding") return "forwarding";
    return this.neighbours().some(({ role }) => role === "forwarding") ? "standby" : "listening";
  }

  neighbours(): readonly LanNeighbour[] {
    return this.#election.neighbours(this.#parts.clock.now());
  }

  /**
   * Makes a forwarding port join the bridge again in its next round. Call it if another program has removed the port.
   */
  rejoin(): void {
    if (this.#role === "forwarding") this.#isInBridge = false;
  }

  /** Ends the port's loop. The kernel's state is unchanged, so a forwarding port keeps forwarding. */
  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  async #run(): Promise<void> {
    while (!this.#isStopped) {
      const pauseMs = await this.#step().then(
        () => helloEveryMs,
        (error: Error) => {
          this.#failed(error);
          // Stay silent long enough for another port to take over.
          this.#election.restart(this.#parts.clock.now() + silenceMs);
          return 2 * silenceMs;
        },
      );
      for (let left = pauseMs; left > 0 && !this.#isStopped; left -= helloEveryMs)
        await this.#parts.clock.sleep(helloEveryMs);
    }
    this.#socket.close();
  }

  async #step(): Promise<void> {
    const { crypto, identity } = this.#parts;
    const { name: port, mac: address } = this.link;
    const { session, network } = this;
    const hasListeners = this.#role === "forwarding" && this.neighbours().length > 0;
    const macs = hasListeners ? await this.#handover.nextPage(this.#parts.clock.now()) : [];
    // Read the clock before the socket. In the other order, a stall of the router between the two reads would look as
    // if the other ports had been silent for that time.
    const now = this.#parts.clock.now();
    this.#receive(now);
    this.#hasCarrier = this.#socket.hasCarrier();
    if (!this.#hasCarrier) this.#election.restart(now);
    if (this.#election.neighbours(now).length > 0) this.#parts.keepReachFresh();
    const reach = this.#parts.reach();
    const role = this.#election.next(now, reach);
    const hello = { session, sequence: ++this.#sequence, role, reach, network, port, macs };
    const isSent = this.#socket.send(encodeHello(crypto, identity, address, hello));
    // Restart the election if the hello was not sent and the port is blocked. Either the hello was a claim, which must
    // not count if unsent, or the rules have blocked this forwarder and so drop its hellos.
    if (!isSent && role !== "standby" && !(await this.#parts.platform.isOpen(port))) this.#election.restart(now);
    else await this.#applyRole(now, role);
  }

  #receive(now: Millis): void {
    const { crypto, identity } = this.#parts;
    const frames = this.#socket.take(floodMax);
    if (frames.length > hellosMax) this.#election.distrustSilence(now);
    for (const frame of frames.slice(-hellosMax)) {
      const hello = decodeHello(
        crypto,
        frame,
        (host, network) => host === identity.key || this.#parts.isKnown(host, network),
      );
      // Ignore this host's hellos from earlier sessions: a device may have recorded them before a restart, and replay
      // them.
      if (hello === undefined || (hello.host === identity.key && !this.#parts.isOwnSession(hello.session))) continue;
      const isNew = this.#election.receive(now, hello);
      if (isNew && hello.network === this.network) this.#handover.remember(now, hello.macs);
    }
  }

  async #applyRole(now: Millis, role: LanRole): Promise<void> {
    const port = this.link.name;
    const before = this.#role;
    const tap = tapOf(this.network);
    this.#role = role;
    if (role === "claiming" && before !== role) await this.#handover.prepare(now);
    // Empty the TAP queue when forwarding ends. A stalled datapath would send the devices' queued frames later, and
    // switches would then learn their MACs at this host instead of the new forwarder.
    if (before === "forwarding" && role !== before) await this.#parts.platform.emptyTap(tap);
    const belongsInBridge = role !== "standby";
    if (belongsInBridge !== this.#isInBridge) {
      const { kernel, platform } = this.#parts;
      await (belongsInBridge
        ? platform.joinBridge(kernel, port, bridgeOf(this.network), tap)
        : platform.leaveBridge(port));
      this.#isInBridge = belongsInBridge;
    }
    if ((role === "forwarding") === (before === "forwarding")) return;
    this.#parts.event(event("info", role === "forwarding" ? "lan-port-forwarding" : "lan-port-blocked", { port }));
    const goesOn = () => this.#role === "forwarding" && !this.#isStopped;
    if (goesOn()) this.#handover.announce(this.#socket, tap, goesOn).catch((error: Error) => this.#failed(error));
  }

  #failed(error: Error): void {
    this.#parts.event(event("warn", "lan-port-failed", { port: this.link.name, reason: error.message }));
  }
}
