/**
 * A LAN port at work: ten times a second it reads the hellos of other ports, asks the election for its role, and sends a hello, which
 * also opens or blocks the port (features/lan/lan-rules.ts). It is in the bridge only while it claims or forwards, so a standby port makes no
 * loop when another program flushes the rules.
 */

import type { LanPortView } from "../../api/lan.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { Link } from "../../host/netlink/link.ts";
import { bridgeOf, tapOf } from "../../host/network-devices.ts";
import type { FeatureContext } from "../feature.ts";
import { Election, helloEveryMs, type Neighbour, silenceMs } from "./election.ts";
import { Handover } from "./handover.ts";
import { decodeHello, encodeHello } from "./hello.ts";
import type { LanKernel } from "./lan-kernel.ts";
import type { LanRole } from "./lan-rules.ts";
import type { LanFrames } from "./lan-socket.ts";

export interface LanPortParts extends Pick<FeatureContext, "crypto" | "random" | "identity" | "clock" | "event"> {
  readonly machine: LanKernel;
  /** Whether the host's hellos count. */
  isKnown(host: PeerKey, network: number): boolean;
  /** Whether a port of this host has this session now. */
  isOwnSession(session: number): boolean;
  /** As `Hello.reach`. */
  reach(): number;
  /** Call it while an election depends on `reach`. */
  keepReachFresh(): void;
}

/** Signatures that a port checks for each of its own hellos: a flood of forged ones takes a few percent of a processor. */
const hellosMax = 32;
const floodMax = 1_024;

export class LanPort {
  readonly session: number;
  readonly link: Link;
  readonly network: number;
  readonly #parts: LanPortParts;
  readonly #socket: LanFrames;
  readonly #election: Election;
  readonly #handover: Handover;
  readonly #running: Promise<void>;
  /** The role in the last hello. */
  #role: LanRole;
  #sequence = 0;
  #hasCarrier = true;
  #isInBridge: boolean;
  #isStopped = false;

  /** Starts at once. `isForwarding`: the port still forwards for an earlier router. @throws HOST_REQUIREMENT_MISSING */
  constructor(parts: LanPortParts, link: Link, network: number, isForwarding: boolean) {
    this.#parts = parts;
    this.link = link;
    this.network = network;
    this.session = parts.random.uint32();
    this.#socket = parts.machine.openSocket(link.index);
    this.#election = new Election(parts.clock.now(), { host: parts.identity.key, session: this.session }, isForwarding);
    this.#handover = new Handover(link.name, parts.clock, parts.machine);
    this.#role = isForwarding ? "forwarding" : "standby";
    this.#isInBridge = link.master !== undefined;
    this.#running = this.#run();
  }

  state(): LanPortView["state"] {
    if (!this.#hasCarrier) return "no-link";
    if (this.#role === "forwarding") return "forwarding";
    return this.neighbours().some(({ role }) => role === "forwarding") ? "standby" : "listening";
  }

  neighbours(): readonly Neighbour[] {
    return this.#election.neighbours(this.#parts.clock.now());
  }

  /** Another program may have taken the port out of the bridge. */
  rejoin(): void {
    if (this.#role === "forwarding") this.#isInBridge = false;
  }

  /** The kernel keeps the port as it is. */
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
    // Before the socket is read: a delay after that must not count as silence.
    const now = this.#parts.clock.now();
    this.#receive(now);
    this.#hasCarrier = this.#socket.hasCarrier();
    if (!this.#hasCarrier) this.#election.restart(now);
    if (this.#election.neighbours(now).length > 0) this.#parts.keepReachFresh();
    const reach = this.#parts.reach();
    const role = this.#election.next(now, reach);
    const hello = { session, sequence: ++this.#sequence, role, reach, network, port, macs };
    const isSent = this.#socket.send(encodeHello(crypto, identity, address, hello));
    // A claim that did not leave does not count. The rules drop the hello of a forwarder that they blocked.
    if (!isSent && role !== "standby" && !(await this.#parts.machine.isOpen(port))) this.#election.restart(now);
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
      // A device may have recorded this host's hellos before a restart.
      if (hello === undefined || (hello.host === identity.key && !this.#parts.isOwnSession(hello.session))) continue;
      const isNew = this.#election.receive(now, hello);
      if (isNew && hello.network === this.network) this.#handover.remember(now, hello.macs);
    }
  }

  async #applyRole(now: Millis, role: LanRole): Promise<void> {
    const port = this.link.name;
    const [before, tap] = [this.#role, tapOf(this.network)];
    this.#role = role;
    if (role === "claiming" && before !== role) await this.#handover.prepare(now);
    // A datapath that hangs would send the devices' old frames later, and so move their MACs away from the new forwarder.
    if (before === "forwarding" && role !== before) await this.#parts.machine.emptyTap(tap);
    const belongsInBridge = role !== "standby";
    if (belongsInBridge !== this.#isInBridge) {
      const { joinBridge, leaveBridge } = this.#parts.machine;
      await (belongsInBridge ? joinBridge(port, bridgeOf(this.network), tap) : leaveBridge(port));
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
