/**
 * A random history of a mesh from a seed: actions of admins, newcomers, attackers and bad disks while the network is cut
 * and loses messages. It records the guarantees given to users; rules.ts compares them with the hosts' final answers.
 */

import type { PeerKey } from "../../base/host-id.ts";
import { randomBelow, seededRandom } from "../../base/random.ts";
import { type Identity, identityOf } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { invitationKeys, type Token } from "../../mesh/members/invitation.ts";
import { noTerms, type Terms } from "../../mesh/members/terms.ts";
import { chance, pick } from "../simulation/draw.ts";
import { Attacker } from "./attacker.ts";
import type { Disk, SimHost } from "./sim-host.ts";
import { SimWorld } from "./sim-world.ts";

const hourMs = 3_600_000;
const none = new Uint8Array(0);

const robots = { name: "robots", number: 7, subnet: { address: 0x0a280000, prefixLength: 20 } };

/** An invitation, as its users know it. */
export interface Ticket {
  readonly token: Token;
  readonly key: PeerKey;
  readonly issuer: SimHost;
  readonly uses: number;
  readonly terms: Terms;
  readonly expiresMs: number;
  /** Launched with it. */
  readonly joiners: SimHost[];
  cancelledBy: SimHost | undefined;
  /** The issuer lost its state, so it may admit too many hosts. */
  isExcused: boolean;
}

export class History {
  readonly world: SimWorld;
  readonly recoveryKey: Identity = identityOf(crypto, new Uint8Array(32).fill(99));
  readonly tickets: Ticket[] = [];
  readonly attacker: Attacker;
  /** Ejected by its admin, which did not take it back: `host by admin`. */
  readonly ejections = new Map<string, readonly [SimHost, SimHost]>();
  /** Entries of `ejections` that the admin lost with its disk, perhaps before any other host had them. */
  readonly forgotten = new Set<readonly [SimHost, SimHost]>();
  /** An admin, or an attacker with an admin's key, spoke against them: no promise. */
  readonly accused = new Set<SimHost>();
  /** A person admitted them, or appointed them. */
  readonly pardoned = new Set<SimHost>();
  /** Its versions may have gone back: it lost records, and its clock was wrong. */
  readonly unreliable = new Set<SimHost>();
  /** By admin: the members that it knew when it last dismissed another one. */
  readonly vouched = new Map<SimHost, Set<SimHost>>();
  /** The same of ejected hosts. */
  readonly outcasts = new Map<SimHost, Set<SimHost>>();
  /** A successor listed the attacker's host among the members, so the user saw it. */
  isAccompliceKept = false;
  readonly #copies = new Map<SimHost, Disk>();

  constructor(seed: number, log?: (line: string) => void) {
    this.world = new SimWorld(seededRandom(seed), log);
    this.attacker = new Attacker(this);
  }

  play(): void {
    const { world } = this;
    const { random } = world;
    const founder = world.launch({ found: this.recoveryKey });
    for (let i = randomBelow(random, 6); i >= 0; i--) this.#invite(founder);
    for (const host of world.hosts) for (let i = 0; i < 2; i++) world.meet(host, founder);
    world.lossPercent = pick(random, [0, 10, 40]);
    world.repeatPercent = pick(random, [0, 20]);
    for (let i = 15 + randomBelow(random, 35); i > 0; i--) {
      this.#act();
      world.pass(pick(random, [10, 1_000, 20_000, 600_000]));
      world.deliver(randomBelow(random, 20));
    }
  }

  members(): readonly SimHost[] {
    return this.world.hosts.filter((host) => host.isHonest && host.members.isMember(host.key));
  }

  admins(): readonly SimHost[] {
    return this.world.hosts.filter((host) => host.isHonest && host.members.isAdmin(host.key));
  }

  recover(on: SimHost, dismiss: readonly SimHost[]): void {
    const { world } = this;
    const members = world.hosts.filter(({ key }) => on.members.isMember(key));
    const outcasts = world.hosts.filter(({ key }) => on.members.whyRefuse(key, none) === "ejected");
    if (dismiss.length > 0 && on.members.isMember(this.attacker.accomplice)) this.isAccompliceKept = true;
    const body = { kind: "recover", recoveryKey: this.recoveryKey, dismiss: dismiss.map(({ key }) => key) } as const;
    const reply = on.request(world.nowMs, body);
    world.log(`${on.name} recovers, dismisses ${names(dismiss)}: ${reply}`);
    this.pardoned.add(on);
    if (reply === "done" && dismiss.length > 0) {
      this.vouched.set(on, new Set(members));
      this.outcasts.set(on, new Set(outcasts));
    }
  }

  #act(): void {
    const { world } = this;
    const { random } = world;
    const [members, admins] = [this.members(), this.admins()];
    const host = pick(random, world.hosts);
    const admin = admins.length > 0 ? pick(random, admins) : undefined;
    const acts: readonly (() => void)[] = [
      () => world.partition(3),
      () => world.partition(1),
      () => admin && world.hosts.length < 12 && this.#invite(admin),
      () => admin && world.hosts.length < 12 && this.#invite(admin),
      () => this.#joinAgain(),
      () => admin && this.#eject(admin, host),
      () => admin && this.#takeBack(admin),
      () => admin && this.#cancel(admin),
      () => members.length > 0 && admins.length < 4 && this.recover(pick(random, members), []),
      () => this.#dismissSome(),
      () => this.#breakDisk(host),
      () => this.#setClock(host),
      () => members.length > 2 && chance(random, 0.3) && this.#steal(host),
      () => this.attacker.act(),
      () => this.attacker.act(),
    ];
    const act = acts[randomBelow(random, 20)];
    if (act) act();
    else for (let i = 0; i < 6; i++) world.meet(pick(random, world.hosts), pick(random, world.hosts));
  }

  #invite(issuer: SimHost): void {
    const { world } = this;
    const { random } = world;
    const secret = random.bytes(16);
    const uses = chance(random, 0.3) ? 2 : 1;
    const terms = { ...noTerms, networks: chance(random, 0.3) ? [robots] : undefined };
    const seconds = pick(random, [600, 36_000, 864_000]);
    const reply = issuer.request(world.nowMs, { kind: "invite", secret, uses, seconds, terms });
    if (reply !== "done") return;
    const token = { recoveryKey: this.recoveryKey.key, secret, addresses: [] };
    const key = invitationKeys(crypto, secret).key;
    const expiresMs = world.nowMs + (issuer.clockOffMs ?? 0) + 1_000 * seconds;
    const state = { cancelledBy: undefined, isExcused: false };
    const ticket: Ticket = { token, key, issuer, uses, terms, expiresMs, joiners: [], ...state };
    this.tickets.push(ticket);
    this.join(ticket);
  }

  join(ticket: Ticket): SimHost {
    const host = this.world.launch({ join: ticket.token });
    ticket.joiners.push(host);
    this.world.log(`${host.name} has a token of ${ticket.issuer.name} for ${ticket.uses}`);
    return host;
  }

  /** A token is shown by another host, at several members at once. */
  #joinAgain(): void {
    const { world } = this;
    if (this.tickets.length === 0 || world.hosts.length >= 12) return;
    const joiner = this.join(pick(world.random, this.tickets));
    for (const member of this.members()) world.meet(joiner, member);
  }

  #eject(admin: SimHost, host: SimHost): void {
    const { key, name } = host;
    const reply = admin.request(this.world.nowMs, { kind: "eject", peer: key, name, releaseSeconds: 60 });
    this.world.log(`${admin.name} ejects ${name}: ${reply}`);
    if (reply?.startsWith("HOST_IS_")) return;
    this.accused.add(host);
    if (reply === "done") this.ejections.set(`${name} by ${admin.name}`, [host, admin]);
  }

  #takeBack(admin: SimHost): void {
    if (this.ejections.size === 0) return;
    const [host] = pick(this.world.random, [...this.ejections.values()]);
    const { key, name } = host;
    const reply = admin.request(this.world.nowMs, { kind: "admit", peer: key, name });
    this.world.log(`${admin.name} admits ${name}, which was ejected: ${reply}`);
    this.ejections.delete(`${name} by ${admin.name}`);
    this.pardoned.add(host);
  }

  #forgetNotes(admin: SimHost): void {
    this.vouched.delete(admin);
    this.outcasts.delete(admin);
  }

  #cancel(admin: SimHost): void {
    if (this.tickets.length === 0) return;
    const ticket = pick(this.world.random, this.tickets);
    const reply = admin.request(this.world.nowMs, { kind: "cancel-invitation", invitation: ticket.key });
    if (reply !== "done") return;
    ticket.cancelledBy = admin;
    this.world.log(`${admin.name} cancels the token of ${names(ticket.joiners)}`);
  }

  #dismissSome(): void {
    const { world } = this;
    const members = this.members();
    if (members.length === 0) return;
    const on = pick(world.random, members);
    const dismiss = world.hosts.filter(
      (host) => host !== on && on.members.isAdmin(host.key) && (!host.isHonest || chance(world.random, 0.3)),
    );
    this.recover(on, dismiss);
  }

  #breakDisk(host: SimHost): void {
    const { world } = this;
    const copy = this.#copies.get(host);
    const kind = randomBelow(world.random, 10);
    if (kind === 0 && this.members().length > 2) {
      host.isGone = true;
      world.log(`${host.name} is lost`);
    } else if (kind < 4) this.#copies.set(host, host.disk());
    else if (kind < 6 && copy) {
      world.log(`${host.name} has an older copy of its disk`);
      host.restart(copy);
      host.setTime(world.nowMs);
      this.#forgetNotes(host);
      for (const entry of this.ejections.values()) if (entry[1] === host) this.forgotten.add(entry);
      for (const ticket of this.tickets) if (ticket.cancelledBy === host) ticket.cancelledBy = undefined;
      if (host.clockOffMs !== 0) this.unreliable.add(host);
      for (const ticket of this.tickets) if (ticket.issuer === host) ticket.isExcused = true;
    } else host.crashAfter = randomBelow(world.random, 5);
  }

  #setClock(host: SimHost): void {
    host.clockOffMs = pick(this.world.random, [0, 0, -5 * hourMs, 5 * hourMs, undefined]);
    this.world.log(`the clock of ${host.name} is off by ${host.clockOffMs} ms`);
    if (host.clockOffMs !== 0) this.unreliable.add(host);
  }

  #steal(host: SimHost): void {
    if (!host.isHonest) return;
    host.isStolen = true;
    this.world.log(`${host.name} is in the hands of an attacker`);
  }
}

function names(hosts: readonly SimHost[]): string {
  return hosts.map(({ name }) => name).join(" ") || "none";
}
