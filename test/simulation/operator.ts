/**
 * The person who runs the mesh: invites hosts, ejects them, and recovers the mesh when its admin is lost. A command can be
 * lost with its admin's disk, so the operator reads the status again and again, and repeats lost commands.
 */

import type { PeerKey } from "../../base/host-id.ts";
import type { Random } from "../../base/random.ts";
import type { EventQueue } from "../../base/testing/event-queue.ts";
import type { Millis } from "../../base/time.ts";
import type { Crypto } from "../../crypto/crypto.ts";
import { deriveIdentity, type Identity } from "../../crypto/identity.ts";
import { IpamOutbox } from "../../ipam-crdt/outbox.ts";
import { type Range, without } from "../../ipam-crdt/range.ts";
import { Replica } from "../../ipam-crdt/replica.ts";
import { allAdmins } from "../../ipam-crdt/testing/roles.ts";
import { tokenSecretBytes } from "../../mesh/members/invitation.ts";
import type { HostStatus } from "../../mesh/members/members-types.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import type { RouterRequest } from "../../router/core/core-types.ts";
import type { AddressLedger } from "./address-ledger.ts";
import { Clusters } from "./clusters.ts";
import { Confinements } from "./confinements.ts";
import { pick } from "./draw.ts";
import type { Excuses } from "./excuses.ts";
import type { Host } from "./host.ts";
import type { OwnershipChecker } from "./ownership-checker.ts";

/** The part of `world.ts` that the operator uses. */
interface World {
  readonly crypto: Crypto;
  readonly time: EventQueue;
  readonly hosts: readonly Host[];
  readonly runningHosts: readonly Host[];
  readonly ledger: AddressLedger;
  readonly ownership: OwnershipChecker;
  readonly excuses: Excuses;
  readonly takenOver: Set<PeerKey>;
  readonly abandoned: ReadonlySet<Host>;
  readonly faultCounts: ReadonlyMap<string, number>;
  readonly healed: boolean;
  readonly skippedMs: Millis;
  host(index: number): Host;
  random(use: string): Random;
  wasRestored(host: Host): boolean;
  log(line: string): void;
}

export type MembersWork =
  /** The host runs on, and keeps dialling. */
  | { readonly kind: "eject"; readonly host: number; readonly releaseSeconds: number }
  | { readonly kind: "undo-eject"; readonly host: number }
  /** Makes the host an admin, and perhaps dismisses the others. */
  | { readonly kind: "recover"; readonly host: number; readonly dismisses: boolean };

interface Ejection {
  readonly host: Host;
  readonly releaseSeconds: number;
  /** At the ejection, by its own disk. */
  owned: readonly Range[];
  /** The time that outages have skipped since the ejection. */
  skippedMs: Millis;
  /** The part of it for which one router of `admin` ran and knew the ejection, so that it counts for the grace period. */
  counted?: { readonly admin: Host; readonly launches: number; readonly ms: Millis };
  /** Where the operator gave the command. */
  admin?: Host | undefined;
  isUndone?: boolean;
  /** How often an admin of the healed mesh has refused the undo, because it has not received the host's admission. */
  refusals?: number;
}

const reviewEveryMs: Millis = 2_000;
/** A host that is refused for so long gets a new token. */
const joinTimeoutMs: Millis = 8_000;
/** Longer than any run without an outage. */
const hourSeconds = 3_600;

export class Operator {
  readonly ejections: Map<PeerKey, Ejection> = new Map();
  readonly confinements = new Confinements();
  readonly clusters: Clusters;
  /** When the operator last had something to do. */
  busyAt: Millis = 0;
  readonly #world: World;
  readonly #random: Random;
  readonly #recoveryKey: Identity;
  /** Hosts that wait for a token. */
  readonly #uninvited = new Set<Host>();
  /** The hosts on which the operator gives commands, and former ones. */
  readonly #admins = new Set<PeerKey>();
  readonly #dismissed = new Set<PeerKey>();

  constructor(world: World) {
    this.#world = world;
    this.#random = world.random("operator");
    this.#recoveryKey = deriveIdentity(world.crypto, this.#random.bytes(32));
    this.clusters = new Clusters({
      crypto: world.crypto,
      random: world.random("clusters"),
      admins: () => this.#runningAdmins(),
      command: (host, request) => this.#command(host, request),
    });
    const founder = world.host(0);
    founder.launch = { ...founder.launch, membership: { found: this.#recoveryKey } };
    this.#admins.add(founder.identity.key);
    const review = () => {
      this.#review();
      world.time.after(reviewEveryMs, review);
    };
    world.time.after(reviewEveryMs, review);
  }

  /** Launches the host as soon as an admin has printed a token. */
  invite(host: Host): void {
    this.#uninvited.add(host);
    const admin = this.#someAdmin();
    if (!admin) return;
    if (this.clusters.of(host) !== undefined) {
      this.#join(host, admin, new Uint8Array(0));
      return;
    }
    const secret = this.#random.bytes(tokenSecretBytes);
    const uses = pick(this.#random, [1, 100]);
    const terms = { ...noTerms, networks: this.confinements.networksForToken(host) };
    this.#command(admin, { kind: "invite", secret, uses, seconds: hourSeconds, terms }, () =>
      this.#join(host, admin, secret),
    );
  }

  /** `secret`: empty for a node, which waits until its cluster vouches for it. */
  #join(host: Host, admin: Host, secret: Uint8Array): void {
    if (!this.#uninvited.delete(host) || host.removed) return;
    const join = { recoveryKey: this.#recoveryKey.key, secret, addresses: [admin.name] };
    const targets = [...new Set([...host.launch.targets, ...join.addresses])];
    host.launch = { ...host.launch, targets, membership: { join } };
    if (host.running) host.kill();
    host.start();
    // As `weave invite --connect`: a new server cannot dial an admin behind a NAT.
    if (admin.launch.nat && !host.launch.nat)
      admin.request({ kind: "connect", targets: [host.name], replace: false }, () => undefined);
  }

  /** Also if the ejection was taken back. */
  wasEverEjected(peer: PeerKey): boolean {
    return this.ejections.has(peer);
  }

  /** Call it before the clocks jump. After the grace period an ejected host loses its addresses, and the ejection is final. */
  skip(ms: Millis): void {
    for (const [peer, ejection] of this.ejections) {
      const { host, admin, counted } = ejection;
      if (this.#world.takenOver.has(peer)) continue;
      const isSigner = (one: Host) =>
        shownOn(one, peer)?.state === "removed" && shownOn(one, peer)?.by === one.identity.key;
      const signers = this.#world.hosts.filter(isSigner);
      if (ejection.isUndone && signers.length === 0) continue;
      ejection.skippedMs += ms;
      if (admin && signers.includes(admin)) {
        const before = counted?.admin === admin && counted.launches === admin.launches ? counted.ms : 0;
        ejection.counted = { admin, launches: admin.launches, ms: before + ms };
      }
      if (ejection.skippedMs < 1_000 * ejection.releaseSeconds) continue;
      ejection.isUndone = false;
      // A new machine may have taken the ejected host's place since.
      if (host.identity.key === peer) {
        ejection.owned = ownedOnDisk(this.#world, host, peer);
        host.ejected = true;
        this.#release(host);
      } else this.#world.takenOver.add(peer);
      // A dismissed admin that is cut off does not know of its successor, so both take the addresses
      // (mesh/members/README.md#demoting-a-server).
      const earlierAdmin = signers.find(({ identity }) => this.#dismissed.has(identity.key));
      for (const signer of signers) this.#excuseUnseen(signer, peer, { ...ejection, admin: earlierAdmin });
    }
  }

  /** Whether the admin that admitted the host, as far as the host knows, is to be dismissed. */
  hasDismissedAdmitterOf(host: Host): boolean {
    const admitter = shownOn(host, host.identity.key)?.by;
    return admitter !== undefined && this.#dismissed.has(admitter);
  }

  start(work: MembersWork): void {
    const host = this.#world.host(work.host);
    const { key } = host.identity;
    const ejection = this.ejections.get(key);
    if (work.kind === "eject") this.#eject(host, work.releaseSeconds);
    if (work.kind === "recover" && host.ipam?.state === "ready") {
      if (work.dismisses) for (const admin of this.#admins) if (admin !== key) this.#dismiss(admin);
      this.#admins.add(key);
    }
    if (work.kind === "undo-eject" && ejection) {
      ejection.isUndone = true;
      host.ejected = false;
    }
    this.#review();
  }

  /** Ejects a host that is permanently gone, and invites a new machine. `heir` becomes an admin if no other one is left. */
  replace(gone: Host, heir: Host): void {
    this.#dismiss(gone.identity.key);
    if (this.#admins.size === 0) this.#admins.add(heir.identity.key);
    this.#eject(gone, 0);
    gone.replace();
    this.#uninvited.add(gone);
    this.#review();
  }

  #dismiss(key: PeerKey): void {
    if (this.#admins.delete(key)) this.#dismissed.add(key);
  }

  #eject(host: Host, releaseSeconds: number): void {
    const { key } = host.identity;
    const before = this.ejections.get(key);
    if (before && !before.isUndone) return;
    this.ejections.set(key, { host, releaseSeconds, skippedMs: 0, owned: ownedOnDisk(this.#world, host, key) });
    host.ejected = true;
    if (releaseSeconds <= hourSeconds) this.#release(host);
  }

  /** The host's containers are out of the mesh, and other hosts may assign their addresses. */
  #release(host: Host): void {
    const { ledger, ownership, takenOver } = this.#world;
    const { key } = host.identity;
    host.leaving = true;
    ledger.forgetHost(host.index);
    ledger.endQuarantines(host.index);
    ownership.changed(host);
    takenOver.add(key);
  }

  #review(): void {
    for (const admin of this.#runningAdmins()) this.#reviewAdmin(admin);
    for (const admin of this.#runningAdmins()) this.#reviewTakeover(admin);
    for (const [peer, ejection] of this.ejections) this.#reviewEjection(peer, ejection);
    for (const host of this.#world.hosts) if (this.#uninvited.has(host) || this.#needsToken(host)) this.invite(host);
    this.clusters.review();
    for (const admin of this.#runningAdmins().slice(0, 1))
      for (const request of this.confinements.commandsFor(admin)) this.#command(admin, request);
    for (const host of this.#world.runningHosts) {
      const acceptance = this.confinements.acceptanceOn(host);
      if (acceptance) this.#command(host, acceptance);
    }
    this.#reviewRing();
  }

  /** Follows the advice of `weave status` on an admin when no host has a ring. */
  #reviewRing(): void {
    const { healed, runningHosts } = this.#world;
    if (!healed || runningHosts.some((host) => host.ipam?.range)) return;
    const [admin] = this.#runningAdmins();
    if (!admin?.router?.status().founding?.isLost) return;
    // An ejected host that still has the old ring cannot return to the new one, so it is reset and joins again.
    for (const host of this.#world.hosts.filter(({ ipam }) => ipam?.range)) {
      this.ejections.delete(host.identity.key);
      this.#eject(host, 0);
      host.powerCut(false);
      host.replace();
      this.#uninvited.add(host);
    }
    this.#command(admin, { kind: "found" });
  }

  /** Follows the advice of `weave status` on an admin whose takeover waits for a host that is gone for good. */
  #reviewTakeover(admin: Host): void {
    for (const gone of this.#world.abandoned) {
      if (!admin.ipam?.takeoverAwaits.includes(gone.identity.key)) continue;
      this.#dismiss(gone.identity.key);
      this.#eject(gone, 24 * hourSeconds);
    }
  }

  #reviewAdmin(admin: Host): void {
    const isAdmin = (peer: PeerKey) => shownOn(admin, peer)?.state === "admin";
    const dismiss = [...this.#dismissed].filter(isAdmin);
    if (isAdmin(admin.identity.key) && dismiss.length === 0) return;
    this.#command(admin, { kind: "recover", recoveryKey: this.#recoveryKey, dismiss });
  }

  #reviewEjection(peer: PeerKey, ejection: Ejection): void {
    const { name } = ejection.host;
    if (ejection.isUndone) {
      this.#reviewUndo(peer, ejection);
      return;
    }
    const issuer =
      ejection.releaseSeconds === 0 && this.#mayBeByCluster(ejection) && this.clusters.eject(ejection.host, peer);
    if (issuer) {
      if (issuer !== ejection.admin) this.#excuseUnseen(issuer, peer, ejection);
      ejection.admin = issuer;
      return;
    }
    const admin = ejection.admin && this.#admins.has(ejection.admin.identity.key) ? ejection.admin : this.#someAdmin();
    if (!admin?.running) return;
    if (admin !== ejection.admin && this.#world.takenOver.has(peer)) this.#excuseUnseen(admin, peer, ejection);
    ejection.admin = admin;
    if (shownOn(admin, peer)?.state !== "removed")
      this.#command(admin, { kind: "eject", peer, name, releaseSeconds: ejection.releaseSeconds });
    else if (this.#isPostponed(admin, peer, ejection))
      this.#command(admin, { kind: "eject", peer, name, releaseSeconds: 0 });
  }

  /** An admission that no host has any more, or that never existed, cannot be repeated. The operator then leaves the host ejected. */
  #reviewUndo(peer: PeerKey, ejection: Ejection): void {
    if (reviewEveryMs * (ejection.refusals ?? 0) > joinTimeoutMs) {
      ejection.isUndone = false;
      ejection.host.ejected = true;
      return;
    }
    const noteRefusal = (code: string) => {
      if (code === "ADMISSION_UNKNOWN" && this.#world.healed) ejection.refusals = (ejection.refusals ?? 0) + 1;
    };
    for (const admin of this.#runningAdmins()) {
      const shown = shownOn(admin, peer);
      if (shown?.state === "removed" && shown.by === admin.identity.key)
        this.#command(admin, { kind: "admit", peer, name: ejection.host.name }, undefined, noteRefusal);
    }
  }

  /** Only the admin that invited the cluster carries out its requests, and one ejection must not have two admins. */
  #mayBeByCluster({ host, admin }: Ejection): boolean {
    return admin === undefined || admin === this.clusters.tokenOf(this.clusters.of(host))?.issuer;
  }

  /**
   * The successor of a dismissed admin quarantines the addresses of ejected hosts for another day. So does an admin that has not run for
   * the whole grace period.
   */
  #isPostponed(admin: Host, peer: PeerKey, { releaseSeconds, counted }: Ejection): boolean {
    const { healed, takenOver } = this.#world;
    const countedMs = counted?.admin === admin && counted.launches === admin.launches ? counted.ms : 0;
    const hasRunEnough = releaseSeconds <= hourSeconds || countedMs >= 1_000 * releaseSeconds;
    if (!healed || (this.#dismissed.size === 0 && hasRunEnough) || !takenOver.has(peer)) return false;
    return admin.ipam?.owners.some(({ key }) => key === peer) ?? false;
  }

  /** The admin also takes the addresses that changed their owner without its knowledge (`excuses.ts`). */
  #excuseUnseen(admin: Host, peer: PeerKey, ejection: Ejection): void {
    const taken = ownedOnDisk(this.#world, admin, peer);
    // An earlier admin may have taken all of them.
    const unseen = ejection.admin ? taken : taken.flatMap((range) => without(range, ejection.owned));
    this.#world.excuses.add("takeover", ejection.host, unseen);
  }

  /**
   * A token or an admission ends with an admin that is dismissed or restored before other hosts have its records, and a
   * token expires in an outage. In a mesh where none of this happened, the first token must work.
   */
  #needsToken(host: Host): boolean {
    const world = this.#world;
    const admins = this.#runningAdmins();
    const mayBeLost =
      this.#dismissed.size > 0 || world.hosts.some((one) => world.wasRestored(one)) || world.faultCounts.has("clone");
    if (!(mayBeLost || world.skippedMs > 0) || !world.healed || !host.running || host.ejected || admins.includes(host))
      return false;
    if (this.clusters.of(host) !== undefined || world.time.now - host.launchedAt < joinTimeoutMs) return false;
    return admins.every((admin) => shownOn(admin, host.identity.key) === undefined);
  }

  #runningAdmins(): readonly Host[] {
    return this.#world.runningHosts.filter(({ identity, launch }) => this.#admins.has(identity.key) && !launch.spare);
  }

  #someAdmin(): Host | undefined {
    const admins = this.#runningAdmins();
    return admins.length > 0 ? pick(this.#random, admins) : undefined;
  }

  #command(admin: Host, request: RouterRequest, done?: () => void, refused?: (code: string) => void): void {
    const world = this.#world;
    this.busyAt = world.time.now;
    admin.request(request, (reply) => {
      const about = "name" in request ? ` ${request.name}` : "";
      world.log(`COMMAND on ${admin.name}: ${request.kind}${about}: ${reply.ok ? "done" : reply.code}`);
      if (reply.ok) done?.();
      else refused?.(reply.code);
    });
  }
}

/** The ranges of `owner`, by the ring on the host's disk. */
export function ownedOnDisk(
  { crypto }: Pick<World, "crypto">,
  { disk, identity }: Host,
  owner: PeerKey,
): readonly Range[] {
  return (
    new Replica({ crypto, durable: disk, authority: allAdmins }, identity, new IpamOutbox()).ownership?.owned.get(
      owner,
    ) ?? []
  );
}

/** The peer's line in `weave host ls` on the host. */
export function shownOn(host: Host, peer: PeerKey): HostStatus | undefined {
  return host.members.find((one) => one.peer === peer);
}
