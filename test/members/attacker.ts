/**
 * Has the keys of stolen hosts, and every token of a cluster. It signs arbitrary records and requests, replays observed ones, and
 * sends damaged payloads.
 */
import { concatBytes } from "../../base/bytes.ts";
import { keyBytes, type PeerKey } from "../../base/host-id.ts";
import { randomBelow } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { encodeRecords, signRecord, versionMax } from "../../gossip/signed-record.ts";
import { type AdmissionRequest, encodeAdmissionRequest } from "../../mesh/members/credentials.ts";
import { signInvitation } from "../../mesh/members/invitation.ts";
import { signNotice } from "../../mesh/members/notice.ts";
import {
  admissionOf,
  changesMax,
  encodeStatement,
  type HostStatement,
  type MemberStatement,
  membersKindName,
} from "../../mesh/members/statement.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import { chance, pick } from "../simulation/draw.ts";
import type { SimHost } from "./sim-host.ts";
import type { SimWorld } from "./sim-world.ts";
import { clusterNames, grants, noticeText, requestOf, type Ticket } from "./tickets.ts";

/** The part of `history.ts` that the attacker uses. */
interface Target {
  readonly world: SimWorld;
  readonly recoveryKey: { readonly key: PeerKey };
  readonly tickets: readonly Ticket[];
  readonly appointed: ReadonlySet<SimHost>;
  readonly accused: Set<SimHost>;
  readonly tampered: Set<SimHost>;
}

export class Attacker {
  readonly #history: Target;
  /** A host that only stolen admins ever admit. */
  readonly accomplice: PeerKey = deriveIdentity(crypto, new Uint8Array(32).fill(66)).key;

  constructor(history: Target) {
    this.#history = history;
  }

  /** Sends each host a forged, replayed or damaged record. */
  sendRecords(): void {
    const { world } = this.#history;
    const from = this.#someStolenHost();
    if (!from) return;
    const payloads = [
      this.#forgery(from),
      // Only the recovery key may sign an appointment.
      this.#signed(from, { kind: "admin", peer: from.key, dismissed: false, name: "", at: 0 }),
      ...(world.seen.length > 0 ? [pick(world.random, world.seen), this.#damaged(pick(world.random, world.seen))] : []),
    ];
    for (const to of world.hosts) if (to !== from) world.sendTo(from, to, pick(world.random, payloads));
  }

  /** Sends requests in the name of tokens to all admins that `from` reaches. Any pod with the router's socket can do that. */
  sendRequests(from: SimHost, count: number): void {
    const { world, tickets, appointed } = this.#history;
    if (tickets.length === 0) return;
    for (let left = count; left > 0; left--) {
      const payload = encodeAdmissionRequest(this.#request());
      for (const to of appointed) if (world.areConnected(from, to)) world.deliverRequest(from, to, payload);
    }
  }

  /** A statement about `peer` with any version, so that it looks old, or nothing replaces it. */
  statement(from: SimHost, peer: PeerKey, fields: Partial<HostStatement>): Uint8Array {
    return this.#signed(from, { ...admissionOf({ peer, name: "" }, 0), ...fields });
  }

  #someStolenHost(): SimHost | undefined {
    const { hosts, random } = this.#history.world;
    const stolen = hosts.filter(({ isStolen }) => isStolen);
    return stolen.length > 0 ? pick(random, stolen) : undefined;
  }

  /** The forgeries of a host that was never an admin must have no effect, so only those of an admin end a promise. */
  #forgery(from: SimHost): Uint8Array {
    const { world, appointed, accused, tampered } = this.#history;
    const { random } = world;
    const victim = pick(random, world.hosts);
    const kind = pick(random, ["ejection", "departure", "terms", "accomplice", "accomplice"] as const);
    world.log(`the attacker forges as ${from.name}: ${kind}${kind === "accomplice" ? "" : ` of ${victim.name}`}`);
    if (kind === "accomplice") return this.statement(from, this.accomplice, {});
    if (appointed.has(from)) (kind === "terms" ? tampered : accused).add(victim);
    if (kind === "departure")
      return this.statement(from, victim.key, { left: true, sequence: pick(random, [1, 2, changesMax]) });
    if (kind === "ejection") return this.statement(from, victim.key, { ejected: true });
    const terms = { ...noTerms, networks: pick(random, grants), cluster: pick(random, [undefined, ...clusterNames]) };
    return this.statement(from, victim.key, { terms, revision: pick(random, [0, 1, changesMax]) });
  }

  /** Signs with a cluster's token, or changes one field of a request that it has seen. */
  #request(): AdmissionRequest {
    const { world, tickets } = this.#history;
    const { random } = world;
    const nodes = world.hosts.filter(({ key, members }) => members.clusterOf(key) !== undefined);
    const victim = pick(random, nodes.length > 0 && chance(random, 0.5) ? nodes : world.hosts);
    if (world.seenRequests.length > 0 && chance(random, 0.4)) {
      const seen = pick(random, world.seenRequests);
      const changes = [{}, { ejects: !seen.ejects }, { peer: victim.key }, { invitation: pick(random, tickets).key }];
      return { ...seen, ...pick(random, [...changes, this.#forgedNotice(seen), this.#forgedNotice(seen)]) };
    }
    const ofClusters = tickets.filter(({ terms }) => terms.cluster !== undefined);
    // The token of a host may have leaked too. It is used only to eject, so that it admits no host but its joiners.
    const ticket = pick(random, ofClusters.length > 0 && chance(random, 0.8) ? ofClusters : tickets);
    const ejects = ticket.terms.cluster === undefined || chance(random, 0.5);
    ticket.signed.add(requestOf(victim.key, ejects));
    world.log(
      `the attacker asks to ${ejects ? "eject" : "admit"} ${victim.name} for the cluster ${ticket.terms.cluster}`,
    );
    const signature = signInvitation(crypto, ticket.token, victim.key, ejects);
    return { invitation: ticket.key, signature, peer: victim.key, name: victim.name, ejects };
  }

  /** Changes the notice of a request, or signs one with a stolen key. Only a notice about the stolen host itself is valid. */
  #forgedNotice({ peer, notice }: AdmissionRequest): Pick<AdmissionRequest, "notice"> {
    const { world, recoveryKey, accused } = this.#history;
    const wanted = { sequence: pick(world.random, [1, 2, 3, 100]), leaves: chance(world.random, 0.7) };
    const thief = this.#someStolenHost();
    if (!thief) return { notice: notice && { ...notice, ...wanted } };
    world.notices.add(noticeText(thief.key, wanted));
    if (thief.key === peer) accused.add(thief);
    return { notice: signNotice(crypto, thief.identity, recoveryKey.key, wanted) };
  }

  /** Sends an admin every request about the host that was ever seen: unchanged, without its notice, and with forged notices. */
  replayAbout(host: SimHost, to: SimHost): void {
    const { world } = this.#history;
    for (const seen of world.seenRequests.filter(({ peer }) => peer === host.key))
      for (const change of [{}, { notice: undefined }, this.#forgedNotice(seen)])
        world.deliverRequest(to, to, encodeAdmissionRequest({ ...seen, ...change }));
  }

  #signed({ identity }: SimHost, statement: MemberStatement): Uint8Array {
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
