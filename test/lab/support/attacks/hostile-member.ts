/**
 * A client for attacks by root on a member whose router is stopped. It speaks the control protocol with that host's own
 * key, and knows no other secret. Use it in a program that runs inside the host, such as budget-program.ts.
 */
import assert from "node:assert";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as sleep } from "node:timers/promises";
import { connect, type TLSSocket } from "node:tls";
import { utf8Encode } from "../../../../base/bytes.ts";
import type { PeerKey } from "../../../../base/host-id.ts";
import { deriveIdentity } from "../../../../crypto/identity.ts";
import { realCrypto as crypto, systemRandom } from "../../../../crypto/primitives.ts";
import { encodeValueRecord, valuesDomain } from "../../../../gossip/shared-values.ts";
import { encodeRecords, signRecord } from "../../../../gossip/signed-record.ts";
import { handshakeSecretOf } from "../../../../mesh/members/member-records.ts";
import { routerOptions } from "../../../../mesh/testing/hostile-tls.ts";
import { channelOf } from "../../../../mesh/tls.ts";
import { Member } from "../../../fuzz/member.ts";

const stateDirectory = "/var/lib/weave";

export class HostileMember {
  /** Encodes messages for `write`. */
  readonly member: Member;
  readonly #socket: TLSSocket;
  #version = Date.now();

  private constructor(member: Member, socket: TLSSocket) {
    this.member = member;
    this.#socket = socket;
  }

  /** Resolves when the router at `address` has accepted the connection. @throws if it refuses */
  static async connect(address: string): Promise<HostileMember> {
    const member = memberOfThisHost();
    const socket = connect(6_783, address, routerOptions(member.identity.seed, member.secret));
    await once(socket, "secureConnect");
    // The router may reset the connection of an attacker, which `isConnected` then shows.
    socket.on("error", () => {});
    socket.on("data", (bytes: Buffer) => {
      for (const answer of member.received(bytes)) socket.write(answer);
    });
    for (const bytes of member.start(channelOf(socket)!)) socket.write(bytes);
    while (!member.isActive && !socket.destroyed) await sleep(10);
    assert(member.isActive, `the router refused the connection: ${member.ended}`);
    return new HostileMember(member, socket);
  }

  get isConnected(): boolean {
    return !this.#socket.destroyed && this.member.ended === undefined;
  }

  /** Resolves when the kernel has taken the bytes, or the connection has ended. */
  write(bytes: Uint8Array): Promise<void> {
    return new Promise((resolve) => this.#socket.write(bytes, () => resolve()));
  }

  /** Signs a new version of a value below this host's key, such as `endpoints/0`. */
  record(name: string, json: unknown): Uint8Array {
    const { identity } = this.member;
    const content = encodeValueRecord({ name: `${identity.key}/${name}`, value: utf8Encode(JSON.stringify(json)) });
    return signRecord(crypto, identity, valuesDomain, { epoch: 0, version: ++this.#version, content }).bytes;
  }

  /** Broadcasts a record of a shared value. */
  share(bytes: Uint8Array): Promise<void> {
    return this.write(this.member.broadcast("values", encodeRecords([{ bytes }])));
  }
}

function memberOfThisHost(): Member {
  const { seed } = JSON.parse(readFileSync(`${stateDirectory}/identity.json`, "utf8")) as { seed: string };
  const store = new DatabaseSync(`${stateDirectory}/weave.db`);
  const row = store.prepare("SELECT value FROM state WHERE key = 'members/recovery-key'").get();
  store.close();
  const recoveryKey = Buffer.from(row?.["value"] as Uint8Array).toString() as PeerKey;
  const identity = deriveIdentity(crypto, new Uint8Array(Buffer.from(seed, "hex")));
  return new Member(systemRandom, handshakeSecretOf(crypto, recoveryKey), identity);
}
