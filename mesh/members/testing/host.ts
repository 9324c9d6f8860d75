/** A membership machine with its disk, whose handshakes and exchanges a test makes by hand. */
import { expect } from "vitest";
import type { PeerKey } from "../../../base/host-id.ts";
import { never } from "../../../base/time.ts";
import { deriveIdentity } from "../../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../../crypto/testing/stand-in.ts";
import { formatToken, type InvitationToken, parseToken } from "../invitation.ts";
import { Members } from "../members.ts";
import type { MembersOptions, MembersOutput, MembersRequest } from "../members-types.ts";
import { noTerms, type Terms } from "../terms.ts";

export const unixMs = 1_800_000_000_000;
export const recoveryKey = deriveIdentity(crypto, new Uint8Array(32).fill(99));

export class Host {
  /** The message of the last request that was refused. */
  lastRefusal = "";
  readonly identity;
  readonly name: string;
  disk = new Map<string, Uint8Array>();
  members: Members;
  sent: MembersOutput[] = [];
  neededByRing: ReadonlySet<PeerKey> | undefined = new Set();
  readonly clocksAheadMs = new Map<PeerKey, number>();
  /** Peers that are present only by a stale link, as after a restart. */
  readonly stale = new Set<PeerKey>();

  constructor(number: number, options: Partial<MembersOptions> = {}) {
    this.identity = options.identity ?? deriveIdentity(crypto, new Uint8Array(32).fill(number));
    this.name = options.name ?? `h${number}`;
    this.members = this.launch(options);
  }

  launch(options: Partial<MembersOptions> = {}, nowMs = unixMs): Members {
    const durable = {
      get: (key: string) => this.disk.get(key),
      keys: (prefix: string) => [...this.disk.keys()].filter((key) => key.startsWith(prefix)).toSorted(),
    };
    const { identity, name } = this;
    this.members = new Members(
      {
        crypto,
        durable,
        clockAheadMs: (peer) => this.clocksAheadMs.get(peer),
        neededByRing: () => this.neededByRing,
        isLive: (peer) => !this.stale.has(peer),
      },
      { identity, name, unixMs: nowMs, ...options },
    );
    this.take(this.members.step(0, { kind: "unix-time", unixMs: nowMs }));
    return this.members;
  }

  take(outputs: readonly MembersOutput[]): readonly MembersOutput[] {
    for (const output of outputs)
      if (output.kind === "persist")
        for (const { key, value } of output.writes)
          if (value) this.disk.set(key, value);
          else this.disk.delete(key);
    this.sent.push(...outputs);
    return outputs;
  }

  request(body: MembersRequest): string {
    const outputs = this.take(this.members.step(0, { kind: "request", request: 1, body }));
    const reply = outputs.find((output) => output.kind === "reply")?.reply;
    if (reply?.ok === false) this.lastRefusal = reply.message;
    return reply?.ok ? "done" : (reply?.code ?? "no reply");
  }

  /** A handshake with `other`: why each refuses the other one. */
  meet(other: Host): readonly (string | undefined)[] {
    const [ours, theirs] = [this.members.credentials(), other.members.credentials()];
    const verdicts = [
      this.members.whyRefuse(other.identity.key, theirs),
      other.members.whyRefuse(this.identity.key, ours),
    ];
    this.take(
      this.members.step(0, {
        kind: "credentials",
        peer: other.identity.key,
        name: other.name,
        credentials: theirs,
      }),
    );
    other.take(
      other.members.step(0, {
        kind: "credentials",
        peer: this.identity.key,
        name: this.name,
        credentials: ours,
      }),
    );
    return verdicts;
  }

  /** Imitates anti-entropy (gossip/anti-entropy.ts). */
  exchange(other: Host): void {
    let [requester, asked]: [Host, Host] = [this, other];
    let message: Uint8Array | undefined = this.members.channelState.digest();
    for (let round = 0; message && round < 8; round++) {
      for (const payload of asked.members.channelState.diff(message))
        requester.take(requester.members.step(0, { kind: "merge", payload }));
      message = asked.members.channelState.refine?.(message);
      [requester, asked] = [asked, requester];
    }
  }

  /** Lets the next deadline pass. */
  wait(): void {
    const at = this.members.wakeAt();
    if (at < never) this.take(this.members.step(at, { kind: "wake" }));
  }

  states(): readonly string[] {
    return this.members
      .status()
      .hosts.map(({ name, state }) => `${name} ${state}`)
      .toSorted();
  }

  get key(): PeerKey {
    return this.identity.key;
  }
}

export function invite(admin: Host, uses = 1, secret = new Uint8Array(16).fill(7)) {
  expect(admin.request({ kind: "invite", secret, uses, seconds: 3_600 })).toBe("done");
  const token = { recoveryKey: recoveryKey.key, secret, addresses: ["10.0.0.1:6783"] };
  return parseToken(formatToken(token));
}

/** A mesh of two admins and a host that the first one admitted. */
export function withTwoAdmins(): readonly [Host, Host, Host] {
  const first = new Host(1, { found: recoveryKey });
  const join = invite(first, 10);
  const [second, member] = [new Host(2, { join }), new Host(3, { join })];
  for (const host of [second, member]) host.meet(first);
  second.exchange(first);
  expect(second.request({ kind: "recover", recoveryKey, dismiss: [] })).toBe("done");
  for (const host of [first, member]) host.exchange(second);
  return [first, second, member];
}

export const ejection = ({ key, name }: Host) => ({ kind: "eject", peer: key, name, releaseSeconds: 0 }) as const;

export function inviteOn(admin: Host, uses: number, terms: Partial<Terms>, fill = 20) {
  const secret = new Uint8Array(16).fill(fill);
  const request = { kind: "invite", secret, uses, seconds: 864_000, terms: { ...noTerms, ...terms } } as const;
  expect(admin.request(request)).toBe("done");
  return { recoveryKey: recoveryKey.key, secret, addresses: [] };
}

export function joined(number: number, join: InvitationToken | undefined, admin: Host): Host {
  const host = new Host(number, { join });
  host.meet(admin);
  return host;
}

/** All hosts exchange their records, also after the pause of dismissals. */
export function settle(hosts: readonly Host[]): void {
  for (let round = 0; round < 2; round++) {
    for (const host of hosts) for (const other of hosts) host.exchange(other);
    for (const host of hosts) host.wait();
  }
}
