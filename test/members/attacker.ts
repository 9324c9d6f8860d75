/** Has the keys of stolen hosts. It signs arbitrary records, replays observed ones, and sends damaged payloads. */
import { concatBytes } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import { randomBelow } from "../../base/random.ts";
import { identityOf } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { encodeRecords, signRecord, versionMax } from "../../gossip/signed-record.ts";
import { admissionOf, encodeStatement, membersKindName, type Statement } from "../../mesh/members/statement.ts";
import { chance, pick } from "../simulation/draw.ts";
import type { SimHost } from "./sim-host.ts";
import type { SimWorld } from "./sim-world.ts";

interface Target {
  readonly world: SimWorld;
  readonly recoveryKey: { readonly key: PeerKey };
  /** Hosts against which an attacker spoke. */
  readonly accused: Set<SimHost>;
}

export class Attacker {
  readonly #history: Target;
  /** Hosts that only stolen admins ever admitted. */
  readonly accomplice: PeerKey = identityOf(crypto, new Uint8Array(32).fill(66)).key;

  constructor(history: Target) {
    this.#history = history;
  }

  act(): void {
    const { world, accused } = this.#history;
    const stolen = world.hosts.filter(({ isStolen }) => isStolen);
    if (stolen.length === 0) return;
    const from = pick(world.random, stolen);
    const victim = pick(world.random, world.hosts);
    const ejected = chance(world.random, 0.3);
    if (ejected) accused.add(victim);
    world.log(`the attacker says as ${from.name} that ${victim.name} is ${ejected ? "ejected" : "a member"}`);
    const payloads = [
      this.statement(from, ejected ? victim.key : this.accomplice, ejected),
      this.#appointment(from),
      ...(world.seen.length > 0 ? [pick(world.random, world.seen), this.#damaged(pick(world.random, world.seen))] : []),
    ];
    for (const to of world.hosts) if (to !== from) world.sendTo(from, to, pick(world.random, payloads));
  }

  /** With any version, so that it looks old, or nothing replaces it. */
  statement(from: SimHost, peer: PeerKey, ejected: boolean): Uint8Array {
    const content = { ...admissionOf({ peer, name: "" }, 0), ejected };
    return this.#signed(from, content);
  }

  /** Only the recovery key may sign this. */
  #appointment(from: SimHost): Uint8Array {
    return this.#signed(from, { kind: "admin", peer: from.key, dismissed: false, name: "", at: 0 });
  }

  #signed({ identity }: SimHost, statement: Statement): Uint8Array {
    const { world, recoveryKey } = this.#history;
    const version = pick(world.random, [1, 5, 1_000, world.nowMs - 1_000, world.nowMs, versionMax]);
    const domain = { kind: membersKindName, context: keyBytes(recoveryKey.key) };
    const content = encodeStatement(statement);
    return encodeRecords([signRecord(crypto, identity, domain, { epoch: 0, version, content })]);
  }

  #damaged(payload: Uint8Array): Uint8Array {
    const { random } = this.#history.world;
    const copy = concatBytes(payload);
    copy[randomBelow(random, copy.length)] = randomBelow(random, 256);
    return copy;
  }
}
