/** A host of the simulation of membership: one machine, its disk and its clock. It may crash between two outputs. */
import type { PeerKey } from "../../base/host-id.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { Members } from "../../mesh/members/members.ts";
import type { MembersInput, MembersOptions, MembersOutput, MembersRequest } from "../../mesh/members/members-types.ts";

export type Disk = ReadonlyMap<string, Uint8Array>;
export type Sent = Extract<MembersOutput, { readonly kind: "publish" | "unicast" }>;

export class SimHost {
  readonly identity: Identity;
  readonly name: string;
  readonly #options: Partial<MembersOptions>;
  readonly #send: (host: SimHost, output: Sent) => void;
  #disk = new Map<string, Uint8Array>();
  members: Members;
  /** By how much the host's clock is wrong; undefined: the clock shows 1970. */
  clockOffMs: number | undefined = 0;
  /** The host's disk is lost. */
  isGone = false;
  /** An attacker has the host's key. */
  isStolen = false;
  /** The router crashes after so many outputs that reach the disk or the network. */
  crashAfter: number | undefined;

  constructor(number: number, options: Partial<MembersOptions>, send: (host: SimHost, output: Sent) => void) {
    const seed = new Uint8Array(32).fill(1);
    new DataView(seed.buffer).setUint32(0, number);
    this.identity = deriveIdentity(crypto, seed);
    this.name = options.name ?? `h${number}`;
    this.#options = options;
    this.#send = send;
    this.members = this.#launched();
  }

  get key(): PeerKey {
    return this.identity.key;
  }

  get isHonest(): boolean {
    return !this.isGone && !this.isStolen;
  }

  disk(): Disk {
    return new Map(this.#disk);
  }

  restart(disk: Disk = this.#disk): void {
    this.#disk = new Map(disk);
    this.crashAfter = undefined;
    this.members = this.#launched();
  }

  setTime(nowMs: number): void {
    const unixMs = this.clockOffMs === undefined ? nowMs % 1_000_000_000 : nowMs + this.clockOffMs;
    this.step(nowMs, { kind: "unix-time", unixMs });
  }

  /** The reply's code; undefined: the router crashed before it replied. */
  request(nowMs: number, body: MembersRequest): string | undefined {
    const reply = this.step(nowMs, { kind: "request", request: 1, body }).find((output) => output.kind === "reply");
    return reply && (reply.reply.ok ? "done" : reply.reply.code);
  }

  step(nowMs: number, input: MembersInput): readonly MembersOutput[] {
    const outputs = this.members.step(nowMs, input);
    for (const [index, output] of outputs.entries()) {
      if (output.kind !== "persist" && output.kind !== "publish" && output.kind !== "unicast") continue;
      if (this.crashAfter !== undefined && this.crashAfter-- <= 0) {
        this.restart();
        this.setTime(nowMs);
        return outputs.slice(0, index);
      }
      if (output.kind !== "persist") this.#send(this, output);
      else
        for (const { key, value } of output.writes)
          if (value) this.#disk.set(key, value);
          else this.#disk.delete(key);
    }
    return outputs;
  }

  #launched(): Members {
    const disk = this.#disk;
    const durable = {
      get: (key: string) => disk.get(key),
      keys: (prefix: string) => [...disk.keys()].filter((key) => key.startsWith(prefix)).toSorted(),
    };
    return new Members(
      { crypto, durable, neededByRing: () => new Set() },
      { identity: this.identity, name: this.name, ...this.#options },
    );
  }
}
