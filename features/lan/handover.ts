/**
 * Tracks whether each MAC is on the LAN or in the mesh, so that a standby port can take over the LAN. Switches learn a
 * MAC's new location only from frames with that source, so the new forwarder sends a frame from each MAC. Otherwise
 * frames for a device that only receives would still go to the old forwarder.
 */
import type { Clock, Millis } from "../../base/time.ts";
import { announcementOf, groupQueries, macsPerHelloMax } from "./hello.ts";
import type { LanMac } from "./lan-macs.ts";
import { lanMacsMax } from "./lan-rules.ts";
import type { LanFrames } from "./lan-socket.ts";
import type { LanPlatform } from "./platform.ts";

const listEveryMs = 500;
/**
 * How long a MAC from the forwarder's hellos is kept. The time must cover one cycle of hellos through all MACs (5.5 s),
 * plus the time that this port needs to take over.
 */
const rememberMs = 15_000;
/**
 * MACs are announced a second time after this delay, because the old forwarder's datapath refuses to move a MAC for two
 * seconds (datapath/native/tables/mac_table.h).
 */
const againAfterMs = 2_200;
/** The number of announcements between two pauses. A queue of the TAP device holds only 500 frames. */
const framesAtOnce = 200;
const pauseMs = 20;

export class Handover {
  readonly #port: string;
  readonly #clock: Clock;
  readonly #platform: LanPlatform;
  /** The MACs that the forwarder has listed in its hellos. The most recently listed MAC comes last. */
  readonly #heard = new Map<string, LanMac & { readonly at: Millis }>();
  #unsent: readonly LanMac[] = [];
  #listedAt: Millis = 0;

  constructor(port: string, clock: Clock, platform: LanPlatform) {
    this.#platform = platform;
    this.#clock = clock;
    this.#port = port;
  }

  /**
   * Returns the MACs for the next hello of a forwarding port. Successive calls cycle through all MACs that it knows.
   */
  async nextPage(now: Millis): Promise<readonly LanMac[]> {
    if (this.#unsent.length === 0 && now - this.#listedAt >= listEveryMs) {
      this.#listedAt = now;
      this.#unsent = await this.#platform.listLanMacs(this.#port);
    }
    const page = this.#unsent.slice(0, macsPerHelloMax);
    this.#unsent = this.#unsent.slice(macsPerHelloMax);
    return page;
  }

  /** Records the MACs that another port listed in a hello, and drops expired entries. */
  remember(now: Millis, macs: readonly LanMac[]): void {
    for (const entry of macs) {
      this.#heard.delete(entry.mac);
      this.#heard.set(entry.mac, { ...entry, at: now });
    }
    for (const [mac, { at }] of this.#heard) {
      if (now - at < rememberMs && this.#heard.size <= 2 * lanMacsMax) break;
      this.#heard.delete(mac);
    }
  }

  /** Loads the previous forwarder's MACs into the port's nftables sets. Call it before the port begins to forward. */
  async prepare(now: Millis): Promise<void> {
    this.remember(now, []);
    this.#unsent = [];
    await this.#platform.setLanMacs(this.#port, [...this.#heard.values()]);
  }

  /**
   * Announces the MACs of the LAN's devices to the mesh, and all other MACs to the LAN. Call it when the port has begun
   * to forward. It stops sending when `goesOn` returns false.
   */
  async announce(socket: LanFrames, tap: string, goesOn: () => boolean): Promise<void> {
    const tapIndex = (await this.#platform.getLink(tap))?.index ?? 0;
    const macs = await this.#platform.listLanMacs(this.#port);
    const send = async (announced: readonly LanMac[]) => {
      // Queries make the devices report their multicast groups. The mesh sends a group's frames to this host only after
      // such a report.
      for (const query of groupQueries) if (goesOn()) socket.send(query);
      for (const [index, { mac, isDevice }] of announced.entries()) {
        if (index % framesAtOnce === framesAtOnce - 1) await this.#clock.sleep(pauseMs);
        if (goesOn()) socket.send(announcementOf(mac), isDevice ? tapIndex : undefined);
      }
    };
    const devices = macs.filter(({ isDevice }) => isDevice).map(({ mac }) => mac);
    await Promise.all([this.#platform.forgetBehindTap(tap, devices), send(macs)]);
    await this.#clock.sleep(againAfterMs);
    if (goesOn()) await send(await this.#platform.listLanMacs(this.#port));
  }
}
