/**
 * Where each host is in the underlay: its public address, the NAT in front of it, and a firewall that drops its UDP. It decides
 * at which host a dial or a datagram arrives, and from which source. The condition of the link between the two is in `link.ts`.
 */
import type { Endpoint } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { Nat, type NatKind, permitDirectPath } from "./nat.ts";

export const routerPort = 6783;

/** A public address, with the one host that has it, or with a NAT and the hosts behind it. */
interface Site {
  address: string;
  nat: Nat | undefined;
  readonly hosts: Set<number>;
}

/** A datagram at its receiver. */
export interface Arrival {
  readonly host: number;
  readonly source: Endpoint;
}

export class Addressing {
  /** By host. */
  readonly #sites: Site[] = [];
  readonly #byAddress = new Map<string, Site>();
  /** By host: how many faults block its UDP. */
  readonly #udpBlocks: number[] = [];
  #addressesGiven = 0;

  constructor(hosts: number) {
    for (let host = 0; host < hosts; host++) {
      const site = { address: this.#unusedAddress(), nat: undefined, hosts: new Set([host]) };
      this.#sites.push(site);
      this.#byAddress.set(site.address, site);
      this.#udpBlocks.push(0);
    }
  }

  /** Puts the host behind a NAT of its own, which takes over its public address. */
  setNat(host: number, kind: NatKind): void {
    this.#site(host).nat = new Nat(kind, routerPort);
  }

  natOf(host: number): Nat | undefined {
    return this.#site(host).nat;
  }

  /** The host, and the others behind its NAT. */
  housemates(host: number): readonly number[] {
    return [...this.#site(host).hosts];
  }

  publicAddress(host: number): string {
    return this.#site(host).address;
  }

  /** The address of the host's own interface. */
  ownAddress(host: number): string {
    return this.natOf(host) ? `192.168.${host >> 8}.${host & 255}` : this.publicAddress(host);
  }

  /** The host, or its NAT, gets a public address that was never in use. The old one leads nowhere. */
  changeAddress(host: number): void {
    const site = this.#site(host);
    this.#byAddress.delete(site.address);
    site.address = this.#unusedAddress();
    this.#byAddress.set(site.address, site);
  }

  /** Moves the host behind the NAT of `other`. */
  moveIn(host: number, other: number): void {
    this.#site(host).hosts.delete(host);
    this.#sites[host] = this.#site(other);
    this.#site(other).hosts.add(host);
  }

  /** Blocks add up: UDP passes again when each has ended. */
  blockUdp(host: number, isBlocked: boolean): void {
    this.#udpBlocks[host] = (this.#udpBlocks[host] as number) + (isBlocked ? 1 : -1);
  }

  blocksUdp(host: number): boolean {
    return this.#udpBlocks[host] !== 0;
  }

  /** Whether the two hosts can have a control connection without a third one, by TCP or by datagrams. */
  mayConnect(a: number, b: number): boolean {
    return !this.natOf(a) || !this.natOf(b) || this.permitsUdp(a, b);
  }

  /** Whether datagrams can pass directly between the two hosts, after hole punching. */
  permitsUdp(a: number, b: number): boolean {
    if (this.blocksUdp(a) || this.blocksUdp(b)) return false;
    const [natA, natB] = [this.natOf(a), this.natOf(b)];
    return !natA || !natB || natA === natB || permitDirectPath(natA.kind, natB.kind);
  }

  isPublicAddress(address: string): boolean {
    return this.#byAddress.has(address);
  }

  /** The host that accepts a TCP connection from `from` at the address. Undefined: a NAT has it, or no machine. */
  listenerAt(from: number, address: string): number | undefined {
    const site = this.#byAddress.get(address);
    if (site) return site.nat ? undefined : site.hosts.values().next().value;
    return this.housemates(from).find((host) => this.ownAddress(host) === address);
  }

  /** The address from which `to` sees the packets of `from` come. */
  sourceAddress(from: number, to: number): string {
    return this.#site(from) === this.#site(to) ? this.ownAddress(from) : this.publicAddress(from);
  }

  /** Call it for each datagram that is sent, because it opens the sender's NAT. Undefined: the datagram is dropped. */
  sendDatagram(now: Millis, from: number, to: Endpoint): Arrival | undefined {
    if (this.blocksUdp(from)) return undefined;
    const [own, site] = [this.#site(from), this.#byAddress.get(to.host)];
    if (site === own && own.nat) return undefined;
    const port = site && own.nat ? own.nat.send(now, from, to) : routerPort;
    const source = { host: site ? own.address : this.ownAddress(from), port };
    const listener = to.port === routerPort ? this.listenerAt(from, to.host) : undefined;
    const host = site?.nat ? site.nat.receive(now, source, to.port) : listener;
    if (host === undefined || this.blocksUdp(host) || !(site ?? own).hosts.has(host)) return undefined;
    return { host, source };
  }

  #site(host: number): Site {
    return this.#sites[host] as Site;
  }

  #unusedAddress(): string {
    const number = this.#addressesGiven++;
    return `10.9.${number >> 8}.${number & 255}`;
  }
}
