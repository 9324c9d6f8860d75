/**
 * Control machines joined by a toy gossip and toy processes under virtual time: unicasts are delayed, lost, repeated
 * and reordered as configured; routers and processes end and start again.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { shortIdOf } from "../../base/host-id.ts";
import { type Random, randomBelow, randomFraction, seededRandom } from "../../base/random.ts";
import { EventQueue } from "../../base/testing/event-queue.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { standInCrypto } from "../../crypto/testing/stand-in.ts";
import { DatapathControl } from "../control.ts";
import type { DatapathInput, DatapathOutput, OverlayPeer } from "../datapath-types.ts";
import type { FastPathOptions } from "../fast-path-types.ts";
import type { FromProcess, ProbeMessage } from "../process-messages.ts";
import { type DataSuite, suitePreference } from "../suite.ts";
import { ToyProcess } from "./toy-process.ts";

export interface ToyHost {
  readonly identity: Identity;
  readonly shortId: number;
  /** The suites that its router accepts. */
  suites: readonly DataSuite[];
  /** The relay limit of its next router. */
  relayKbits?: number;
  router: DatapathControl | undefined;
  process: ToyProcess | undefined;
  readonly alive: Map<PeerKey, boolean>;
  readonly events: string[];
  readonly disk: Map<string, Uint8Array>;
  /** Its address on the underlay. */
  address: string;
}

export interface Weather {
  readonly loss: number;
  readonly repeat: number;
  readonly delayMsMax: number;
}

export const calm: Weather = { loss: 0, repeat: 0, delayMsMax: 20 };

export class ToyMesh {
  readonly hosts: ToyHost[];
  readonly random: Random;
  weather: Weather = calm;
  readonly ejected = new Set<PeerKey>();
  readonly fenced = new Set<ToyHost>();
  absenceMsMax = Number.POSITIVE_INFINITY;
  /** Every probe that was ever sent. */
  readonly probes: { readonly at: number; readonly from: ToyHost; readonly probe: ProbeMessage }[] = [];
  /** Every payload that was ever sent, for replays. */
  readonly carried: { readonly from: PeerKey; readonly to: PeerKey; readonly payload: Uint8Array }[] = [];
  /** Applies to routers that start from now on. */
  fastPath: FastPathOptions | undefined;
  /** False for peers whose control connections do not exist: their first hop is another. */
  isNeighbour: (a: number, b: number) => boolean = () => true;
  /** The host that all others dialled. */
  server: ToyHost | undefined;
  readonly #crypto: Crypto;
  readonly #encrypted: boolean;
  readonly #time = new EventQueue(1_000);
  #beatsAt = 0;
  #countsAt = 0;

  constructor(count: number, seed: number, encrypted = true, crypto: Crypto = standInCrypto) {
    this.#crypto = crypto;
    this.#encrypted = encrypted;
    this.random = seededRandom(seed);
    const identities = Array.from({ length: count }, (_, i) => deriveIdentity(crypto, new Uint8Array(32).fill(i + 1)));
    this.hosts = identities.map((identity, i) => ({
      identity,
      shortId: shortIdOf(identity.id),
      suites: suitePreference({ sealed: encrypted, cipher: "auto", hardwareAes: true }),
      router: undefined,
      process: undefined,
      alive: new Map(),
      events: [],
      disk: new Map(),
      address: `10.0.0.${100 + i}`,
    }));
  }

  get now(): number {
    return this.#time.now;
  }

  /** Processes and routers of all hosts, with each other in the overlay. */
  startAll(): void {
    for (const host of this.hosts) {
      this.startProcess(host);
      this.startRouter(host);
      this.showOverlay(host);
    }
  }

  startRouter(host: ToyHost): void {
    host.router = new DatapathControl(
      {
        crypto: this.#crypto,
        random: this.random,
        isMember: (peer) => !this.ejected.has(peer),
        durable: { get: (key) => host.disk.get(key), keys: () => [...host.disk.keys()] },
        mayReturn: (_, absentMs) => absentMs < this.absenceMsMax,
        isFenced: () => this.fenced.has(host),
        networksOf: () => undefined,
      },
      {
        identity: host.identity,
        encrypted: this.#encrypted,
        suites: host.suites,
        overlayMtu: 1_376,
        relayKbits: host.relayKbits,
        ...(this.fastPath && { fastPath: this.fastPath }),
        meshId: new Uint8Array(16).fill(7),
      },
    );
    this.#connect(host);
  }

  killRouter(host: ToyHost): void {
    host.router = undefined;
    if (host.process) host.process.router = undefined;
  }

  startProcess(host: ToyHost): void {
    host.process = new ToyProcess();
    this.#connect(host);
  }

  killProcess(host: ToyHost): void {
    host.process = undefined;
    this.step(host, { kind: "process-down" });
  }

  #connect(host: ToyHost): void {
    const { process, router } = host;
    if (!process || !router) return;
    process.router = (message: FromProcess) =>
      this.at(this.now + 1, () => {
        if (host.process === process && host.router === router) this.step(host, { kind: "process", message });
      });
    this.step(host, { kind: "process-up" });
  }

  showOverlay(host: ToyHost, shown: readonly ToyHost[] = this.hosts): void {
    const self = this.hosts.indexOf(host);
    const others = shown.filter((other) => other !== host);
    const floods = new Map([[host.identity.key, others.map((other) => other.identity.key)]]);
    const peers = others.map((other) => ({
      ...this.overlayPeer(other, this.isNeighbour(self, this.hosts.indexOf(other))),
      outbound: this.server === other || this.server === host ? this.server === other : undefined,
    }));
    this.step(host, { kind: "overlay", self: this.overlayPeer(host, true), peers, floods });
  }

  overlayPeer(host: ToyHost, neighbour: boolean): OverlayPeer {
    const { key, id } = host.identity;
    const relay = this.hosts.find((other) => other !== host)?.identity.key as PeerKey;
    return {
      key,
      id,
      shortId: host.shortId,
      underlay: { host: host.address, port: 6783 },
      hops: neighbour ? [key] : [relay],
      linked: neighbour,
    };
  }

  step(host: ToyHost, input: DatapathInput): void {
    for (const output of host.router?.step(this.now, input) ?? []) this.#carryOut(host, output);
  }

  #carryOut(host: ToyHost, output: DatapathOutput): void {
    switch (output.kind) {
      case "process":
        host.process?.told(this.now, output.message);
        if (output.message.kind === "probe") this.#probe(host, output.message);
        break;
      case "persist":
        for (const { key, value } of output.writes) {
          if (value) host.disk.set(key, value);
          else host.disk.delete(key);
        }
        break;
      case "unicast":
        this.carried.push({ from: host.identity.key, to: output.to, payload: output.payload });
        this.#unicast(host.identity.key, output.to, output.payload);
        break;
      case "alive":
        host.alive.set(output.peer, output.alive);
        break;
      case "event":
        host.events.push(output.name);
        break;
      case "fast-path":
      case "segment":
      case "tcp-fallback":
        break;
    }
  }

  #probe(from: ToyHost, probe: ProbeMessage): void {
    this.probes.push({ at: this.now, from, probe });
    const to = this.hosts.find(({ address }) => address === probe.endpoint.host);
    to?.process?.router?.({ ...probe, endpoint: { host: from.address, port: 6783 } });
  }

  #unicast(from: PeerKey, to: PeerKey, payload: Uint8Array): void {
    if (randomFraction(this.random) < this.weather.loss) return;
    const copies = randomFraction(this.random) < this.weather.repeat ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      this.at(this.now + 1 + randomBelow(this.random, this.weather.delayMsMax + 1), () =>
        this.deliver(from, to, payload),
      );
    }
  }

  deliver(source: PeerKey, to: PeerKey, payload: Uint8Array): void {
    const host = this.hosts.find(({ identity }) => identity.key === to);
    if (host) this.step(host, { kind: "unicast", source, payload });
  }

  at(at: number, act: () => void): void {
    this.#time.schedule(at, act);
  }

  /** Runs until `until`; each host's process sends heartbeats twice a second and counters once. */
  run(forMs: number, each100Ms: () => void = () => {}): void {
    const until = this.now + forMs;
    for (let tick = this.now + 100; tick <= until; tick += 100) {
      this.#runTo(tick);
      each100Ms();
      if (this.now >= this.#beatsAt) this.#heartbeats();
      if (this.now >= this.#countsAt) {
        this.#countsAt = this.now + 1_000;
        for (const { process } of this.hosts) process?.router?.(process.counters(this.now));
      }
    }
    this.#runTo(until);
  }

  #heartbeats(): void {
    this.#beatsAt = this.now + 500;
    for (const one of this.hosts) {
      for (const other of this.hosts) {
        if (one === other || !one.process || !other.process) continue;
        one.process.beat(this.now, other.process, this.isNeighbour(this.hosts.indexOf(one), this.hosts.indexOf(other)));
      }
    }
  }

  #runTo(until: number): void {
    const timers = this.hosts.map((host) => ({
      at: () => host.router?.wakeAt() ?? Number.POSITIVE_INFINITY,
      run: () => this.step(host, { kind: "wake" }),
    }));
    this.#time.runUntil(until, timers);
  }
}
