/**
 * Tracks on which side each MAC is, so that a port can take over a LAN. Switches learn a MAC's new place only from its frames, so
 * the new forwarder sends one in the name of each. Without that, frames for a device that only receives would still go to the old
 * forwarder.
 */
import type { Clock, Millis } from "../../base/time.ts";
import { announcementOf, groupQueries, macsPerHelloMax } from "./hello.ts";
import type { LanKernel } from "./lan-kernel.ts";
import type { LanMac } from "./lan-macs.ts";
import { lanMacsMax } from "./lan-rules.ts";
import type { LanFrames } from "./lan-socket.ts";

const listEveryMs = 500;
/** Longer than the hellos take to list all MACs (5.5 s), and a takeover. */
const rememberMs = 15_000;
/** The old forwarder's datapath refuses to move a MAC for two seconds (datapath/native/mac_table.h). */
const againAfterMs = 2_200;
/** A queue of the TAP device holds 500 frames. */
const framesAtOnce = 200;
const pauseMs = 20;

export class Handover {
  readonly #port: string;
  readonly #clock: Clock;
  readonly #machine: LanKernel;
  /** From the forwarder's hellos, the most recent one last. */
  readonly #heard = new Map<string, LanMac & { readonly at: Millis }>();
  #unsent: readonly LanMac[] = [];
  #listedAt: Millis = 0;

  constructor(port: string, clock: Clock, machine: LanKernel) {
    this.#machine = machine;
    this.#clock = clock;
    this.#port = port;
  }

  /** For the next hello of a port that forwards: each MAC in turn. */
  async nextPage(now: Millis): Promise<readonly LanMac[]> {
    if (this.#unsent.length === 0 && now - this.#listedAt >= listEveryMs) {
      this.#listedAt = now;
      this.#unsent = await this.#machine.listLanMacs(this.#port);
    }
    const page = this.#unsent.slice(0, macsPerHelloMax);
    this.#unsent = this.#unsent.slice(macsPerHelloMax);
    return page;
  }

  /** Takes the MACs of another port's hello. */
  remember(now: Millis, macs: readonly LanMac[]): void {
    for (const one of macs) {
      this.#heard.delete(one.mac);
      this.#heard.set(one.mac, { ...one, at: now });
    }
    for (const [mac, { at }] of this.#heard) {
      if (now - at < rememberMs && this.#heard.size <= 2 * lanMacsMax) break;
      this.#heard.delete(mac);
    }
  }

  /** Call it before the port forwards, so that its rules start with the last forwarder's MACs. */
  async prepare(now: Millis): Promise<void> {
    this.remember(now, []);
    this.#unsent = [];
    await this.#machine.setLanMacs(this.#port, [...this.#heard.values()]);
  }

  /** When the port has begun to forward: announces devices to the mesh, and the others to the LAN. Ends when `goesOn` is false. */
  async announce(socket: LanFrames, tap: string, goesOn: () => boolean): Promise<void> {
    const tapIndex = (await this.#machine.getLink(tap))?.index ?? 0;
    const macs = await this.#machine.listLanMacs(this.#port);
    const send = async (some: readonly LanMac[]) => {
      // The mesh sends a group's frames to this host only after a device has reported it here.
      for (const query of groupQueries) if (goesOn()) socket.send(query);
      for (const [index, { mac, isDevice }] of some.entries()) {
        if (index % framesAtOnce === framesAtOnce - 1) await this.#clock.sleep(pauseMs);
        if (goesOn()) socket.send(announcementOf(mac), isDevice ? tapIndex : undefined);
      }
    };
    const devices = macs.filter(({ isDevice }) => isDevice).map(({ mac }) => mac);
    await Promise.all([this.#machine.forgetBehindTap(tap, devices), send(macs)]);
    await this.#clock.sleep(againAfterMs);
    if (goesOn()) await send(await this.#machine.listLanMacs(this.#port));
  }
}
