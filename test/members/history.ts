/**
 * A random history of a mesh from a seed: actions of admins, newcomers, attackers and bad disks while the network is cut
 * and loses messages. It records the guarantees given to users; rules.ts compares them with the hosts' final answers.
 */

import { usesMax } from "../../api/defaults.ts";
import { randomBelow, seededRandom } from "../../base/random.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { invitationKeys } from "../../mesh/members/invitation.ts";
import { noTerms, type Terms } from "../../mesh/members/terms.ts";
import { chance, pick } from "../simulation/draw.ts";
import { Attacker } from "./attacker.ts";
import type { Disk, SimHost } from "./sim-host.ts";
import { SimWorld } from "./sim-world.ts";
import { clusterNames, grants, grantText, requestOf, robots, type Ticket, usableWith } from "./tickets.ts";
import { TokenAudit, type TokenRequest } from "./token-audit.ts";

const hourMs = 3_600_000;
const none = new Uint8Array(0);
const hostsMax = 14;
/** A partition can outlast the short time, so an admin may eject such a host. No history lasts the long time. */
const shortAbsenceSeconds = 500;
const longAbsenceSeconds = 864_000;

/** A successful `weave host confine`. */
interface Confinement {
  readonly host: SimHost;
  readonly admin: SimHost;
  readonly networks: Terms["networks"];
}

export class History {
  readonly world: SimWorld;
  readonly recoveryKey: Identity = deriveIdentity(crypto, new Uint8Array(32).fill(99));
  readonly tickets: Ticket[] = [];
  readonly audit = new TokenAudit(this.tickets, (text) => this.world.notices.has(text));
  readonly attacker: Attacker;
  /** The hosts that were ever made admins. */
  readonly appointed = new Set<SimHost>();
  /** Without those of an admin whose disk was restored since. */
  confinements: readonly Confinement[] = [];
  /** By host: the numbers of the networks that any command tried to grant it. */
  readonly granted = new Map<SimHost, ReadonlySet<number>>();
  /** An attacker with an admin's key signed terms for these hosts, so their terms are not promised. */
  readonly tampered = new Set<SimHost>();
  /** The ejections that their admin has not undone, as host and admin. The key is `HOST by ADMIN`. */
  readonly ejections = new Map<string, readonly [SimHost, SimHost]>();
  /** The admins that were dismissed, whether or not they know it. */
  readonly #dismissed = new Set<SimHost>();
  /** Entries of `ejections` that the admin lost with its disk or its dismissal, perhaps before any other host had them. */
  readonly forgotten = new Set<readonly [SimHost, SimHost]>();
  /** An admin, or an attacker with an admin's key, tried to eject these hosts, so their membership is not promised. */
  readonly accused = new Set<SimHost>();
  /** The hosts that a user admitted by their key, or appointed. */
  readonly pardoned = new Set<SimHost>();
  /** Hosts whose clock was wrong, so that after a restore their versions may have gone back. */
  readonly unreliable = new Set<SimHost>();
  /** By admin: the members that it knew when it last dismissed another one. */
  readonly vouched = new Map<SimHost, Set<SimHost>>();
  /** By admin: the ejected hosts that it knew when it last dismissed another one. */
  readonly outcasts = new Map<SimHost, Set<SimHost>>();
  /** The ephemeral hosts that have powered off. Their token may not let them return. */
  readonly departed = new Set<SimHost>();
  /** A successor listed the attacker's host among the members, so the user saw it. */
  isAccompliceKept = false;
  /** A backup of each host that has one. */
  readonly copies = new Map<SimHost, Disk>();

  constructor(seed: number, log?: (line: string) => void) {
    this.world = new SimWorld(seededRandom(seed), log);
    this.attacker = new Attacker(this);
    this.world.onRequest = (to, request, deliver) => this.#audited(to, request, deliver);
  }

  play(): void {
    const { world } = this;
    const { random } = world;
    const founder = world.launch({ found: this.recoveryKey });
    this.appointed.add(founder);
    for (let i = randomBelow(random, 6); i >= 0; i--) this.#inviteHost(founder);
    for (const cluster of clusterNames) if (chance(random, 0.5)) this.inviteCluster(founder, cluster);
    for (const host of world.hosts) for (let i = 0; i < 2; i++) world.meet(host, founder);
    // Without a second admin from the start, few histories have a substitute that honours a token.
    if (chance(random, 0.5)) this.recover(pick(random, this.members()), []);
    world.lossPercent = pick(random, [0, 10, 40]);
    world.repeatPercent = pick(random, [0, 20]);
    for (let i = 20 + randomBelow(random, 45); i > 0; i--) {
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
    const outcasts = world.hosts.filter(({ key }) => on.members.whyRefuse(key, none) === "removed");
    if (dismiss.length > 0 && on.members.isMember(this.attacker.accomplice)) this.isAccompliceKept = true;
    // A dismissal loses a cancellation that has reached neither the successor nor the issuer (decision 0036).
    const lost = this.tickets.filter(
      ({ key, issuer, cancelledBy: by }) =>
        by && by !== issuer && dismiss.includes(by) && ![on, issuer].some((host) => knowsCancellation(host, key)),
    );
    const wasDismissed = on.members.dismissals().has(on.key);
    const body = { kind: "recover", recoveryKey: this.recoveryKey, dismiss: dismiss.map(({ key }) => key) } as const;
    const reply = on.request(world.nowMs, body);
    world.log(`${on.name} recovers, dismisses ${names(dismiss)}: ${reply}`);
    this.pardoned.add(on);
    this.appointed.add(on);
    if (reply === "done") this.#dismissed.delete(on);
    // The commands of its earlier term hold only as far as a successor has adopted them.
    if (reply === "done" && wasDismissed) this.#forgetNotes(on);
    if (reply === "done" && dismiss.length > 0) {
      for (const host of dismiss) this.#dismissed.add(host);
      this.vouched.set(on, new Set(members));
      this.outcasts.set(on, new Set(outcasts));
      for (const ticket of lost) ticket.cancelledBy = undefined;
    }
  }

  /** Returns the reply's code, as `SimHost.request` does. */
  confine(admin: SimHost, host: SimHost, networks: Terms["networks"]): string | undefined {
    const reply = admin.request(this.world.nowMs, { kind: "confine", peer: host.key, name: host.name, networks });
    this.world.log(`${admin.name} confines ${host.name} to ${grantText(networks)}: ${reply}`);
    this.granted.set(host, new Set([...(this.granted.get(host) ?? []), ...usableWith(networks)]));
    if (reply === "done") this.confinements = [...this.confinements, { host, admin, networks }];
    return reply;
  }

  /** The first host with the token is the node on which the cluster's controller runs. */
  inviteCluster(issuer: SimHost, cluster: string): Ticket | undefined {
    const networks = chance(this.world.random, 0.3) ? [robots] : undefined;
    return this.#invite(issuer, { uses: usesMax, seconds: Infinity, terms: { ...noTerms, networks, cluster } });
  }

  /** A node has no token. Its cluster's controller vouches for its key. */
  launchNode(): SimHost {
    return this.world.launch({ join: { recoveryKey: this.recoveryKey.key, secret: none, addresses: [] } });
  }

  /** A cluster's controller asks through the router `on` to admit or eject a node. */
  vouch(on: SimHost, ticket: Ticket, { key: peer, name }: SimHost, ejects: boolean): void {
    ticket.signed.add(requestOf(peer, ejects));
    this.#audited(on, { invitation: ticket.key, peer, ejects }, () => {
      const reply = on.request(this.world.nowMs, { kind: "vouch", secret: ticket.token.secret, peer, name, ejects });
      this.world.log(`${on.name} asks to ${ejects ? "eject" : "admit"} ${name} for ${ticket.terms.cluster}: ${reply}`);
    });
  }

  #audited(host: SimHost, request: TokenRequest, deliver: () => void): void {
    // A delayed dismissal that is due would enter in the same step, and look like an effect of the request.
    host.step(this.world.nowMs, { kind: "wake" });
    this.audit.watch(host, request, deliver);
  }

  #act(): void {
    const { world } = this;
    const { random } = world;
    const [members, admins] = [this.members(), this.admins()];
    const host = pick(random, world.hosts);
    const admin = admins.length > 0 ? pick(random, admins) : undefined;
    const hasRoom = world.hosts.length < hostsMax;
    const acts: readonly (() => void)[] = [
      () => world.partition(3),
      () => world.partition(1),
      () => admin && hasRoom && this.#inviteHost(admin),
      () => admin && hasRoom && this.#inviteHost(admin),
      () => admin && hasRoom && this.inviteCluster(admin, pick(random, clusterNames)),
      () => hasRoom && this.#runController(false),
      () => this.#runController(true),
      () => admin && this.confine(admin, host, pick(random, grants)),
      () => admin && this.confine(admin, host, pick(random, grants)),
      () => this.#joinAgain(),
      () => this.#joinAgain(),
      () => this.#cyclePower(),
      () => this.#cyclePower(),
      () => this.#cyclePower(),
      () => admin && this.#eject(admin, host),
      () => admin && this.#takeBack(admin),
      () => admin && this.#cancel(admin),
      () => members.length > 0 && admins.length < 4 && this.recover(pick(random, members), []),
      () => this.#dismissSome(),
      () => this.#breakDisk(host),
      () => this.#setClock(host),
      () => members.length > 2 && chance(random, 0.3) && this.#steal(host),
      () => members.length > 2 && chance(random, 0.3) && this.#steal(admin ?? host),
      () => this.attacker.sendRecords(),
      () => this.attacker.sendRecords(),
      () => this.attacker.sendRequests(host, 3),
    ];
    // In a quarter of the steps hosts only meet.
    const act = chance(random, 0.75) && pick(random, acts);
    if (act) act();
    else for (let i = 0; i < 6; i++) world.meet(pick(random, world.hosts), pick(random, world.hosts));
  }

  #inviteHost(issuer: SimHost): void {
    const { random } = this.world;
    const uses = pick(random, [1, 1, 2, 3]);
    const ephemeralSeconds = pick(random, [undefined, undefined, shortAbsenceSeconds, longAbsenceSeconds]);
    const terms = { networks: chance(random, 0.3) ? [robots] : undefined, ephemeralSeconds };
    this.#invite(issuer, { uses, terms, seconds: pick(random, [600, 36_000, 864_000]) });
  }

  /** Launches the first of two ephemeral hosts. */
  inviteWorkers(issuer: SimHost): Ticket | undefined {
    const terms = { ...noTerms, ephemeralSeconds: longAbsenceSeconds };
    return this.#invite(issuer, { uses: 2, terms, seconds: 864_000 });
  }

  /** The host asks to leave. It goes on sending its notice, which arrives late, until it is restarted. */
  powerOff(host: SimHost): void {
    this.departed.add(host);
    this.world.log(`${host.name} powers off: ${host.request(this.world.nowMs, { kind: "depart" }) ?? "waits"}`);
  }

  powerOn(host: SimHost): void {
    this.world.log(`${host.name} starts`);
    host.restart();
    host.setTime(this.world.nowMs);
  }

  #cyclePower(): void {
    const { random, hosts } = this.world;
    const ephemeral = hosts.filter(({ members }) => members.leavesAtPowerOff());
    if (this.departed.size > 0 && chance(random, 0.5)) this.powerOn(pick(random, [...this.departed]));
    else if (ephemeral.length > 0) this.powerOff(pick(random, ephemeral));
  }

  /** Launches one host with the new token. Undefined: the issuer refused, or crashed. */
  #invite(issuer: SimHost, wanted: Pick<Ticket, "uses" | "terms"> & { readonly seconds: number }): Ticket | undefined {
    const { world } = this;
    const { uses, terms, seconds } = wanted;
    const secret = world.random.bytes(16);
    const reply = issuer.request(world.nowMs, { kind: "invite", secret, ...wanted });
    if (reply !== "done") return undefined;
    const token = { recoveryKey: this.recoveryKey.key, secret, addresses: [] };
    const { key } = invitationKeys(crypto, secret);
    const expiresMs = world.nowMs + (issuer.clockOffMs ?? 0) + 1_000 * seconds;
    const state = { joiners: [], signed: new Set<string>(), cancelledBy: undefined, isExcused: false };
    const ticket: Ticket = { token, key, issuer, uses, terms, expiresMs, ...state };
    this.tickets.push(ticket);
    this.join(ticket);
    return ticket;
  }

  join(ticket: Ticket): SimHost {
    const host = this.world.launch({ join: ticket.token });
    const { issuer, uses, terms } = ticket;
    ticket.joiners.push(host);
    if (terms.ephemeralSeconds === shortAbsenceSeconds) this.accused.add(host);
    ticket.signed.add(requestOf(host.key, false));
    const cluster = terms.cluster === undefined ? "" : ` of ${terms.cluster}`;
    this.world.log(
      `${host.name} has a token of ${issuer.name} for ${uses} hosts${cluster} in ${grantText(terms.networks)}`,
    );
    return host;
  }

  /** A controller reports a new Node, or one that was deleted. It may name any host, as a mistaken controller would. */
  #runController(ejects: boolean): void {
    const { random, hosts } = this.world;
    const [tickets, members] = [this.tickets.filter(({ terms }) => terms.cluster !== undefined), this.members()];
    if (tickets.length === 0 || members.length === 0) return;
    const on = pick(random, members);
    const nodes = hosts.filter(({ key }) => on.members.clusterOf(key) !== undefined);
    const candidates = nodes.length > 0 && chance(random, 0.7) ? nodes : hosts;
    this.vouch(on, pick(random, tickets), ejects ? pick(random, candidates) : this.launchNode(), ejects);
  }

  /** A token is shown by another host, at several members at once. */
  #joinAgain(): void {
    const { world } = this;
    if (this.tickets.length === 0 || world.hosts.length >= hostsMax) return;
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
    if (reply === "ADMISSION_UNKNOWN") return;
    this.ejections.delete(`${name} by ${admin.name}`);
    this.pardoned.add(host);
  }

  #forgetNotes(admin: SimHost): void {
    this.vouched.delete(admin);
    this.outcasts.delete(admin);
    this.confinements = this.confinements.filter((confinement) => confinement.admin !== admin);
    for (const entry of this.ejections.values()) if (entry[1] === admin) this.forgotten.add(entry);
  }

  #cancel(admin: SimHost): void {
    if (this.tickets.length === 0) return;
    const ticket = pick(this.world.random, this.tickets);
    const reply = admin.request(this.world.nowMs, { kind: "cancel-invitation", invitation: ticket.key });
    if (reply !== "done") return;
    if (admin === ticket.issuer || !this.#dismissed.has(admin)) ticket.cancelledBy = admin;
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
    const copy = this.copies.get(host);
    const kind = randomBelow(world.random, 10);
    if (kind === 0 && this.members().length > 2) {
      host.isGone = true;
      world.log(`${host.name} is lost`);
    } else if (kind < 4) this.copies.set(host, host.disk());
    else if (kind < 6 && copy) {
      world.log(`${host.name} has an older copy of its disk`);
      host.restart(copy);
      host.setTime(world.nowMs);
      this.#forgetNotes(host);
      for (const ticket of this.tickets) if (ticket.cancelledBy === host) ticket.cancelledBy = undefined;
      if (host.clockOffMs !== 0) this.unreliable.add(host);
      for (const ticket of this.tickets)
        if (ticket.issuer === host || (ticket.uses > 1 && this.appointed.has(host))) ticket.isExcused = true;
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

function knowsCancellation({ members }: SimHost, invitation: Ticket["key"]): boolean {
  return [...(members.records?.records() ?? [])].some(
    ({ value }) => value.kind === "invitations" && value.cancelled.some(({ key }) => key === invitation),
  );
}
