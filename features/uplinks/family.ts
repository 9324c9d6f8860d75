/**
 * Runs the uplink state machine (choice.ts) for one IP family. It supplies the machine's inputs, timer and probes, and
 * determines which destinations move to a backup uplink.
 */
import type { UplinkView } from "../../api/status.ts";
import { utf8Encode } from "../../base/bytes.ts";
import {
  familyOf,
  type IpFamily,
  isIp,
  isPrivate,
  type Prefix,
  prefixContains,
  privatePrefixes,
} from "../../base/ip.ts";
import { areSameItems, maxOf } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import { type DiscoveredUplinks, noUplinks, type Uplink } from "../../host/underlay/uplinks.ts";
import type { TcpTransport } from "../../mesh/tcp.ts";
import type { FeatureContext } from "../feature.ts";
import { type ChoiceInput, type ChoiceOutput, UplinkChoice } from "./choice.ts";
import type { UplinksPlatform } from "./platform.ts";
import type { Witness } from "./witnesses.ts";

/**
 * How long the host sends nothing from a backup's address after leaving that backup. Peers stop using the address
 * within seconds, and after this time the NAT in front of it has dropped their mappings too.
 */
const retiredForMs: Millis = 180_000;

/**
 * A sign of life from a member. `address` is where this host sends its packets for that member, which may be a proxy.
 */
export interface LivenessReply {
  readonly address: string;
  readonly at: Millis;
  readonly isProxied?: boolean;
}

export interface FamilyParts
  extends Pick<FeatureContext, "clock" | "event" | "store">,
    Pick<UplinksPlatform, "probeWitnesses"> {
  readonly transport: Pick<TcpTransport, "probe">;
  /** `answers` and `witnesses` are not filtered: they cover both IP families, and addresses behind any route. */
  answers(): readonly LivenessReply[];
  witnesses(): readonly Witness[];
  /** Reads the kernel's routes again if needed, and resolves when `setUplinks` has the result. Never rejects. */
  refresh(): Promise<void>;
  /** Called whenever the result of `steering` or `retiredSources` may have changed. */
  changed(): void;
}

/**
 * Traffic to all destinations of one IP family, except `exempt`, uses `backup`. Without a backup the kernel's routes
 * apply.
 */
export interface Steering {
  readonly backup: Uplink | undefined;
  readonly exempt: readonly Prefix[];
}

export class FamilyUplinks {
  readonly family: IpFamily;
  readonly #parts: FamilyParts;
  readonly #choice: UplinkChoice<Witness>;
  readonly #storeKey: string;
  #found: DiscoveredUplinks = noUplinks;
  #inUse: string | undefined;
  #storedBackup: string;
  #retired: { readonly device: string; readonly until: Millis } | undefined;
  /** Aborts the running probes when the list of uplinks changes, and on `close`. */
  #probing = new AbortController();
  #probeCount = 0;
  #cancelTimer = () => {};
  #isClosed = false;

  constructor(family: IpFamily, parts: FamilyParts) {
    this.family = family;
    this.#parts = parts;
    this.#storeKey = `uplinks/backup/${family}`;
    this.#storedBackup = Buffer.from(parts.store.get(this.#storeKey) ?? []).toString();
    const deps = { heardAt: () => this.#heardAt(), witnesses: () => this.#witnesses() };
    this.#choice = new UplinkChoice(deps, this.#storedBackup || undefined);
  }

  get found(): DiscoveredUplinks {
    return this.#found;
  }

  /**
   * Whether the router binds sockets to an interface now, for a probe or for a backup uplink. Bound sockets would
   * bypass a VPN, so while this is true the router must notice a new VPN at once.
   */
  get isActive(): boolean {
    return this.#probeCount > 0 || this.#backup() !== undefined;
  }

  setUplinks(found: DiscoveredUplinks): void {
    const devicesOf = ({ uplinks }: DiscoveredUplinks) => uplinks.map(({ device }) => device);
    const hasChanged = !areSameItems(devicesOf(found), devicesOf(this.#found));
    this.#found = found;
    if (hasChanged) {
      this.#probing.abort();
      this.#probing = new AbortController();
    }
    this.#step({ kind: "uplinks", devices: devicesOf(found) });
  }

  suspect(): void {
    if (this.#found.uplinks.length > 0) this.#step({ kind: "suspect" });
  }

  close(): void {
    this.#isClosed = true;
    this.#cancelTimer();
    this.#probing.abort();
  }

  steering(): Steering {
    const backup = this.#backup();
    return { backup, exempt: backup || this.retiredSources().length > 0 ? this.#exempt() : [] };
  }

  /**
   * Returns the addresses of the backup that this host has just left. The datapath sends nothing from them, so that
   * peers stop using them.
   */
  retiredSources(): readonly string[] {
    const { device, until = 0 } = this.#retired ?? {};
    const uplink = this.standby().find((standby) => standby.device === device);
    return uplink && this.#parts.clock.now() < until ? uplink.addresses : [];
  }

  /** Returns the uplinks that rank below the uplink in use. */
  standby(): readonly Uplink[] {
    return this.#found.uplinks.slice(this.#rankInUse() + 1);
  }

  view(): readonly UplinkView[] {
    const rankInUse = this.#rankInUse();
    const { isUnanswered } = this.#choice.status();
    const stateOf = (rank: number): UplinkView["state"] => {
      if (rank < rankInUse) return "dead";
      if (rank > rankInUse) return "standby";
      return isUnanswered ? "unanswered" : "in-use";
    };
    return this.#found.uplinks.map(({ device }, rank) => ({
      family: this.family,
      interface: device,
      state: stateOf(rank),
    }));
  }

  #rankInUse(): number {
    return this.#found.uplinks.findIndex(({ device }) => device === this.#choice.inUse);
  }

  #backup(): Uplink | undefined {
    return this.#rankInUse() > 0 ? this.#found.uplinks[this.#rankInUse()] : undefined;
  }

  /**
   * Returns the destinations whose traffic never moves to a backup. An answer from them does not prove that an uplink
   * works. They include private addresses, because a site's other subnets often stay reachable when its internet
   * connection is lost. Private addresses are not included if all members and uplinks have such addresses: then the
   * backup may lead to the same private network.
   */
  #exempt(): readonly Prefix[] {
    const { exempt, uplinks } = this.#found;
    const isPublic = ({ address }: Witness) => !isPrivate(address) && this.#isOutside(exempt, address);
    const arePrivate = uplinks.every(({ addresses }) => addresses.every(isPrivate));
    if (arePrivate && !this.#parts.witnesses().some(isPublic)) return exempt;
    return [...exempt, ...privatePrefixes.filter((prefix) => familyOf(prefix) === this.family)];
  }

  #isOutside(exempt: readonly Prefix[], address: string): boolean {
    return (
      isIp(address) && familyOf(address) === this.family && !exempt.some((prefix) => prefixContains(prefix, address))
    );
  }

  /**
   * Returns when a member last answered through a default route. While the first uplink is in use, answers through a
   * proxy on the LAN count too: a network that blocks everything except its proxy has not failed.
   */
  #heardAt(): Millis {
    const exempt = this.#exempt();
    const counts = ({ address, isProxied }: LivenessReply) =>
      this.#isOutside(exempt, address) || (isProxied === true && this.#backup() === undefined);
    return maxOf(
      this.#parts
        .answers()
        .filter(counts)
        .map(({ at }) => at),
      -never,
    );
  }

  #witnesses(): readonly Witness[] {
    const exempt = this.#exempt();
    const all = this.#parts.witnesses();
    const outside = all.filter(({ address }) => this.#isOutside(exempt, address));
    if (outside.length === 0) return [];
    return [
      ...all.filter(({ target, address }) => target.proxied && !this.#isOutside(exempt, address)).slice(0, 1),
      ...outside,
    ];
  }

  #step(input: ChoiceInput<Witness>): void {
    if (this.#isClosed) return;
    const { clock } = this.#parts;
    const outputs = this.#choice.step(clock.now(), input);
    this.#cancelTimer();
    const wakeAt = this.#choice.wakeAt();
    if (wakeAt !== never)
      this.#cancelTimer = clock.after(Math.ceil(wakeAt - clock.now()), () => this.#step({ kind: "wake" }));
    for (const output of outputs)
      if (output.kind === "event") this.#parts.event({ ...output, facts: { ...output.facts, family: this.family } });
      else void this.#probe(output);
    this.#noteChoice();
    this.#parts.changed();
  }

  /**
   * Stores on disk which backup is in use. If the uplink has changed, it marks the previous one as retired, so that
   * nothing is sent from its addresses for `retiredForMs`. That includes a change that the kernel has made by itself,
   * as when the Wi-Fi returns.
   */
  #noteChoice(): void {
    const before = this.#inUse;
    const backup = this.#backup()?.device ?? "";
    // If the host has just one uplink, the state machine has no list of uplinks, and `only` names the interface.
    this.#inUse = this.#choice.inUse ?? this.#found.only;
    if (before !== undefined && before !== this.#inUse)
      this.#retired = { device: before, until: this.#parts.clock.now() + retiredForMs };
    if (backup === this.#storedBackup) return;
    this.#storedBackup = backup;
    try {
      this.#parts.store.write([{ key: this.#storeKey, value: backup === "" ? undefined : utf8Encode(backup) }]);
    } catch (error) {
      this.#parts.event(event("warn", "uplink-not-stored", { reason: (error as Error).message }));
    }
  }

  /** The barrier does not wait for a probe, which takes up to 10 seconds and depends on other hosts. */
  async #probe({ id, device, witnesses }: Extract<ChoiceOutput<Witness>, { kind: "probe" }>): Promise<void> {
    const { signal } = this.#probing;
    this.#probeCount++;
    await this.#parts.refresh();
    const { uplinks } = this.#found;
    const exempt = this.#exempt();
    const rank = uplinks.findIndex((uplink) => uplink.device === device);
    const isOutside = (address: string) => this.#isOutside(exempt, address);
    const usable = witnesses.filter(({ address, target }) => isOutside(address) || (rank === 0 && target.proxied));
    const indexFor = (address: string) => (isOutside(address) ? uplinks[rank]?.index : undefined);
    const { probeWitnesses, transport } = this.#parts;
    const result = await probeWitnesses(transport, rank < 0 ? [] : usable, indexFor, signal);
    this.#probeCount--;
    this.#step({ kind: "probed", id, ...result });
  }
}
