/**
 * Moves packets and control connections to a backup uplink while the first one is dead, and back
 * (features/uplinks/README.md#uplink-failover).
 */

import { isDeepStrictEqual } from "node:util";
import type { UplinkView } from "../../api/status.ts";
import { deadUplinkTexts } from "../../api/uplink-texts.ts";
import type { Controller } from "../../base/controller.ts";
import { parseTarget } from "../../base/dial-target.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { fallBackTo, ignoreError } from "../../base/ignored-errors.ts";
import { Revision } from "../../base/input.ts";
import { familyOf, ipFamilies, ipOf, isIp, isPrivate, lengthOf, prefixContains } from "../../base/ip.ts";
import { event } from "../../base/machine.ts";
import { gauge, type Metric } from "../../base/metric.ts";
import type { Millis } from "../../base/time.ts";
import type { FromProcess, ToProcess } from "../../datapath/process-messages.ts";
import { noUplinks } from "../../host/underlay/uplinks.ts";
import { dummyAddress } from "../../mesh/connections/connection.ts";
import type { Egress } from "../../mesh/egress.ts";
import type { TcpNeighbour } from "../../mesh/mesh-types.ts";
import type { TcpTransport } from "../../mesh/tcp.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { FamilyUplinks, type LivenessReply, type Steering } from "./family.ts";
import type { UplinksPlatform } from "./platform.ts";
import { distinct, StoredWitnesses, type Witness } from "./witnesses.ts";

/** How often the router repeats its choice of uplinks to the datapath process, which forgets the choice after 60 s. */
const repeatEveryMs: Millis = 5_000;
/** The minimum time between two reads of the routes, while no socket is bound to an uplink. */
const readPauseMs: Millis = 5_000;
/** How long a dial waits for a name server that may be behind the dead uplink, if the name's last address is known. */
const lookupMs: Millis = 500;
/**
 * After the router has found too many routes, it waits this long before it reads them again, because a full BGP table
 * takes seconds to read.
 */
const tooManyRoutesPauseMs: Millis = 600_000;

export interface UplinksParts {
  readonly transport: Pick<TcpTransport, "probe" | "closeWhere">;
  /** The name or the address of this host's proxy. */
  readonly proxyHost: string | undefined;
  /** If false, probes dial only the peer addresses that the user gave, and no discovered ones. */
  readonly discovery: boolean;
  isMember(host: PeerKey): boolean;
  neighbours(): readonly TcpNeighbour[];
  /** Calls `listener` whenever a control connection has come up, or has gone down. */
  watchNeighbours(kind: "neighbour-up" | "neighbour-down", listener: () => void): void;
  /** Returns the peer addresses that the user told the router to connect to. */
  targets(): Iterable<string>;
  /** The latest answer on each direct path of the datapath process. */
  echoes(): readonly LivenessReply[];
  /** Retries failed control connections, because members may be reachable after a change of uplink. */
  redial(): void;
  /** Sets the addresses of this host that the router must not advertise to peers. */
  withhold(addresses: readonly string[]): void;
}

type UplinksMessage = Extract<ToProcess, { readonly kind: "uplinks" }>;

const noChoice: UplinksMessage = { kind: "uplinks", ipv4Backup: 0, ipv6Backup: 0, exempt: [], retiredSources: [] };

export class Uplinks implements Feature, Egress {
  readonly name = "Uplinks";
  readonly warningKind = "connections";
  readonly tasks = [{ everyMs: repeatEveryMs, run: async () => this.#repeat() }];
  readonly #context: FeatureContext;
  readonly #parts: UplinksParts;
  readonly #families: readonly FamilyUplinks[];
  readonly #stored: StoredWitnesses;
  readonly #platform: UplinksPlatform;
  readonly #reader: Controller;
  /** The families whose routes are not read for now, because they had too many. Each says whether a read is due. */
  readonly #paused = new Map<FamilyUplinks, { isReadDue: boolean }>();
  readonly #pauseEnded = new Revision();
  /** For each IP family, in the order of `ipFamilies`: the backup and exempt destinations as last applied. */
  #steerings: readonly Steering[] = ipFamilies.map(() => ({ backup: undefined, exempt: [] }));
  #message = noChoice;
  #withheld: readonly string[] = [];

  constructor(context: FeatureContext, parts: UplinksParts, platform: UplinksPlatform) {
    this.#context = context;
    this.#parts = parts;
    this.#platform = platform;
    this.#stored = new StoredWitnesses(context.store);
    const familyParts = {
      ...context,
      transport: parts.transport,
      answers: () => this.#answers(),
      witnesses: () => this.#witnesses(),
      probeWitnesses: platform.probeWitnesses,
      refresh: () => this.#refresh(),
      changed: () => this.#apply(),
    };
    this.#families = ipFamilies.map((family) => new FamilyUplinks(family, familyParts));
    const host = platform.hostChanges();
    this.#reader = context.controllers.add({
      name: "the list of this host's uplinks",
      warningKind: "connections",
      enforces: [],
      inputs: { host, pauseEnded: this.#pauseEnded },
      pauseMs: readPauseMs,
      apply: () => this.#read(),
    });
    host.watch(() => {
      if (this.#families.some(({ isActive }) => isActive)) void this.#refresh();
    });
    parts.watchNeighbours("neighbour-up", () => this.#rememberWitnesses());
    parts.watchNeighbours("neighbour-down", () => this.#suspect());
  }

  begin(): Promise<void> {
    return this.#reader.start();
  }

  close(): void {
    for (const family of this.#families) family.close();
  }

  processMessage(message: FromProcess): void {
    if (message.kind === "state") this.#context.datapath.send(this.#message);
    if (message.kind === "path" && !message.alive) this.#suspect();
  }

  /** Called when a path of the datapath process or a control connection has died. It may start an uplink test. */
  #suspect(): void {
    for (const family of this.#families) family.suspect();
  }

  /**
   * Stores the addresses at which members are connected now, for later probes. Does nothing without a second uplink.
   */
  #rememberWitnesses(): void {
    try {
      if (this.#families.some(({ found }) => found.uplinks.length > 0)) this.#stored.remember(this.#connected());
    } catch (error) {
      this.#context.event(event("warn", "uplink-not-stored", { reason: (error as Error).message }));
    }
  }

  socketFor(address: string): ReturnType<Egress["socketFor"]> {
    return this.#platform.socketOn(backupIndexFor(this.#steerings, address), address);
  }

  /**
   * Resolves a name while a backup is in use, and otherwise returns undefined. The name's last known addresses come
   * first, because a captive portal answers every DNS query with its own address.
   */
  lookup(name: string): Promise<readonly string[]> | undefined {
    if (this.#steerings.every(({ backup }) => backup === undefined)) return undefined;
    const known = this.#stored.addressesOf(name);
    const asked = this.#platform.lookup(name).catch(fallBackTo([], "stored-addresses-are-dialled"));
    if (known.length === 0) return asked;
    const late = this.#context.clock.sleep(lookupMs).then(() => []);
    return Promise.race([asked, late]).then((found) => [...new Set([...known, ...found])]);
  }

  /** Returns the state of each uplink. The list is empty unless the host has several uplinks to choose from. */
  view(): readonly UplinkView[] {
    return this.#families.flatMap((family) => family.view());
  }

  statusLine(): string | undefined {
    const lines = this.#families.flatMap((family) => {
      const { obstacle } = family.found;
      const states = family.view().map((uplink) => `${uplink.interface} ${uplink.state.replace("-", " ")}`);
      const text = obstacle ? `no failover, because ${obstacle.detail}` : states.join(", ");
      return text === "" ? [] : [`${text} (${family.family})`];
    });
    return lines.length > 0 ? lines.join("; ") : undefined;
  }

  warnings(): readonly string[] {
    const limits = this.#families.flatMap(({ found: { obstacle } }) =>
      obstacle?.code === "too-many-routes" ? [`cannot fail over to a second uplink: ${obstacle.detail}`] : [],
    );
    return [...deadUplinkTexts(this.view()), ...limits];
  }

  async metrics(): Promise<readonly Metric<void>[]> {
    const help =
      "1 for the current state of each uplink on a host with multiple uplinks: in-use, standby, dead or unanswered.";
    return [
      gauge("uplink_state", help, ["interface", "family", "state"], () => this.view().map((labels) => [1, labels])),
    ];
  }

  #repeat(): void {
    this.#rememberWitnesses();
    this.#apply();
    if (!isDeepStrictEqual(this.#message, noChoice)) this.#context.datapath.send(this.#message);
  }

  /** Reads the uplinks without the reader's pause, if the routes have changed. */
  #refresh(): Promise<void> {
    return this.#reader.applied().catch(() => ignoreError("uplinks-are-read-again"));
  }

  /**
   * Reads the uplinks from the kernel's routes. If reading fails, failover is turned off and the kernel chooses the
   * uplink. Without the routes the router could miss a VPN, and bypass it through a backup.
   */
  async #read(): Promise<void> {
    let failure: Error | undefined;
    for (const family of this.#families) {
      const pause = this.#paused.get(family);
      if (pause !== undefined) {
        pause.isReadDue = true;
        continue;
      }
      const found = await this.#platform.readUplinks(family.family).catch((error: Error) => {
        failure = error;
        return noUplinks;
      });
      if (found.obstacle?.code === "too-many-routes") this.#pause(family);
      family.setUplinks(found);
    }
    if (failure !== undefined) throw failure;
  }

  #pause(family: FamilyUplinks): void {
    const pause = { isReadDue: false };
    this.#paused.set(family, pause);
    this.#context.clock.after(tooManyRoutesPauseMs, () => {
      this.#paused.delete(family);
      if (pause.isReadDue) this.#pauseEnded.advance();
    });
  }

  #answers(): readonly LivenessReply[] {
    const connections = this.#parts.neighbours().map(({ remote, heardAt, tunnel }) => ({
      address: remote.host,
      at: heardAt,
      isProxied: tunnel?.proxied === true,
    }));
    return [...connections, ...this.#parts.echoes()];
  }

  #connected(): readonly Witness[] {
    const { port } = this.#context;
    return this.#parts.neighbours().flatMap(({ peer, outbound, remote, tunnel, target = "" }) => {
      const name = tunnel?.proxied ? this.#parts.proxyHost : parseTarget(target, port)?.host;
      const witness = {
        peer,
        target: tunnel ?? remote,
        address: remote.host,
        name: name && !isIp(name) ? name : undefined,
      };
      return outbound && isIp(remote.host) ? [witness] : [];
    });
  }

  /**
   * Returns the addresses that probes can dial. Addresses that have answered before come first, because an untried
   * address may be behind a NAT, where no probe can reach it.
   */
  #witnesses(): readonly Witness[] {
    const { port, peers, self } = this.#context;
    const targets = [...this.#parts.targets()].flatMap((text) => parseTarget(text, port) ?? []);
    const discovered = (this.#parts.discovery && peers()?.values()) || [];
    const others = [...discovered].flatMap(({ key, underlay }) => (key !== self && underlay) || []);
    // With a proxy, a tls:// target is never dialled directly.
    const guesses = [...targets.filter(({ tls }) => !tls || this.#parts.proxyHost === undefined), ...others]
      .filter(({ host }) => isIp(host) && host !== dummyAddress)
      .map((target) => ({ target, address: target.host }));
    const stored = this.#stored.all.filter(({ peer }) => this.#parts.isMember(peer as PeerKey));
    return distinct([...this.#connected(), ...stored, ...guesses]);
  }

  /**
   * Applies the choice of uplinks. The datapath process is told first, so that its paths already work when the control
   * connections are replaced.
   */
  #apply(): void {
    const before = this.#steerings;
    const steerings = this.#families.map((family) => family.steering());
    this.#steerings = steerings;
    const [ipv4Backup = 0, ipv6Backup = 0] = steerings.map(({ backup }) => backup?.index);
    const exempt = steerings
      .flatMap((steering) => steering.exempt)
      .map((prefix) => ({ address: ipOf(prefix), length: lengthOf(prefix) }));
    const retiredSources = this.#families.flatMap((family) => family.retiredSources());
    const last = this.#message;
    const message = { ...noChoice, ipv4Backup, ipv6Backup, exempt, retiredSources };
    this.#message = message;
    this.#withholdStandbyAddresses();
    if (isDeepStrictEqual(message, last)) return;
    this.#context.datapath.send(message);
    const hasMoved = (address: string) => backupIndexFor(before, address) !== backupIndexFor(steerings, address);
    const isNewChoice = ipv4Backup !== last.ipv4Backup || ipv6Backup !== last.ipv6Backup;
    this.#parts.transport.closeWhere(hasMoved, isNewChoice, "this host has changed its uplink");
    if (isNewChoice) this.#parts.redial();
  }

  /**
   * Hides the public addresses of standby uplinks from peers, which would probe them and might prefer them. Private
   * addresses need no hiding, because they are reachable only from their own network.
   */
  #withholdStandbyAddresses(): void {
    const standby = this.#families.flatMap((family) => family.standby()).flatMap(({ addresses }) => addresses);
    const withheld = standby.filter((address) => !isPrivate(address));
    if (isDeepStrictEqual(withheld, this.#withheld)) return;
    this.#withheld = withheld;
    this.#parts.withhold(withheld);
  }
}

function backupIndexFor(steerings: readonly Steering[], address: string): number | undefined {
  const { backup, exempt = [] } = steerings[ipFamilies.indexOf(familyOf(address))] ?? {};
  return isIp(address) && !exempt.some((prefix) => prefixContains(prefix, address)) ? backup?.index : undefined;
}
