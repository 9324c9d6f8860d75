/**
 * Membership as a state machine without I/O: it founds a mesh or joins one, admits hosts with an invitation, ejects
 * hosts, and keeps the records that all hosts share (statement.ts). Other state machines ask it whether a peer is a
 * member, and never how the peer became a member. Cost: O(records) when admins change, otherwise O(admins). On an
 * admin, a merge also costs O(cancelled invitations).
 */

import { assert } from "../../base/assert.ts";
import { latin1Decode, utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { type DurableState, type DurableWrite, event, type Machine } from "../../base/machine.ts";
import { type Millis, never } from "../../base/time.ts";
import type { Identity } from "../../crypto/identity.ts";
import type { RefusalCode } from "../../crypto/refusal.ts";
import type { ChannelState } from "../../gossip/gossip-types.ts";
import type { RecordChanges, RecordSetView } from "../../gossip/record-set.ts";
import { authorOf, decodeRecords, encodeRecords, payloadsOf } from "../../gossip/signed-record.ts";
import { Absences } from "./absences.ts";
import { Admin, type AdminContext } from "./admin.ts";
import { membersChannel } from "./channel.ts";
import { adminForCluster, nodeKeyRefusal } from "./clusters.ts";
import {
  type AdmissionRequest,
  decodeAdmissionRequest,
  decodeCredentials,
  encodeAdmissionRequest,
  encodeCredentials,
  type ShownInvitation,
} from "./credentials.ts";
import { AdmissionPause, adminForNotices, decidingAdmin } from "./deciding-admin.ts";
import { MemberDeparture } from "./departure.ts";
import { MemberEvents } from "./events.ts";
import { FloorTimer } from "./forgetting.ts";
import { GracePeriods } from "./grace-periods.ts";
import { invitationKeys, signInvitation } from "./invitation.ts";
import { signJoinTime } from "./join-time.ts";
import {
  handshakeSecretOf,
  MemberRecords,
  type MembersDeps,
  previousKeyOf,
  storedRecoveryKey,
} from "./member-records.ts";
import {
  changeDone,
  changeRefused,
  type MembersInput,
  type MembersOptions,
  type MembersOutput,
  type MembersReply,
  type MembersRequest,
  type MembersStatus,
  type NamedPeer,
  type Vouch,
} from "./members-types.ts";
import { NameClaim } from "./name-claim.ts";
import { NetworkLimit } from "./network-limit.ts";
import { NextKey } from "./next-key.ts";
import { type Notice, signNotice } from "./notice.ts";
import { openKeyOf } from "./password.ts";
import { expiryText, refusalProof, whyRefuse, withoutDismissed } from "./refusal.ts";
import { admissionOf, type MemberStatement, membersKindName } from "./statement.ts";
import { listMembers } from "./status.ts";
import { fitsRecord, grantsNetwork, noTerms, type Terms } from "./terms.ts";

const invitationKey = "members/invitation";
const passwordMeshKey = "members/password-key";
const otherKeyShownMs: Millis = 60_000;
const none = new Uint8Array(0);

/** Whether the host has a token's invitation, and no admin has admitted it yet. */
export function awaitsAdmission(durable: DurableState): boolean {
  return durable.get(invitationKey) !== undefined;
}

/** Whether the stored recovery key was derived from a password. */
export function hasPasswordKey(durable: DurableState): boolean {
  return latin1Decode(durable.get(passwordMeshKey) ?? none) === storedRecoveryKey(durable);
}

export class Members implements Machine<MembersInput, MembersOutput, MembersStatus> {
  readonly channelState: ChannelState = membersChannel(
    () => this.#next?.mesh ?? this.#mesh,
    () => {
      this.#otherKeySeenAt = this.#now;
    },
  );
  readonly #deps: MembersDeps;
  readonly #options: MembersOptions;
  readonly #self: PeerKey;
  readonly #events: MemberEvents;
  #mesh: MemberRecords | undefined;
  #next: NextKey | undefined;
  #previousKey: PeerKey | undefined;
  #otherKeySeenAt: Millis = -never;
  /**
   * The proof that this host has a token, kept until the host is a member. The proof is valid only for this host's key,
   * so the token's secret never has to be stored.
   */
  #invitation: ShownInvitation | undefined;
  /** The challenge in the last refusal, with which this host joins even if its clock is wrong (join-time.ts). */
  #challenge: Uint8Array | undefined;
  /** Resolves name collisions. It is set only in a mesh with a password, if this launch began without other members. */
  #nameClaim: NameClaim | undefined;
  readonly #absences = new Absences();
  readonly #admissionPause = new AdmissionPause();
  readonly #departure: MemberDeparture;
  readonly #floorTimer = new FloorTimer();
  /** The hosts whose admission a floor has voided since the launch, before this host heard that they had departed. */
  readonly #missedDepartures = new Set<PeerKey>();
  readonly #gracePeriods: GracePeriods;
  readonly #limit: NetworkLimit;
  #present: ReadonlySet<PeerKey> = new Set();
  #now: Millis = 0;
  #unixMs: number;
  #adminHeardAt: Millis | undefined;
  #started = false;
  #wasMember = false;
  #outputs: MembersOutput[] = [];

  constructor(deps: MembersDeps, options: MembersOptions) {
    this.#deps = deps;
    this.#options = options;
    this.#self = options.identity.key;
    this.#gracePeriods = new GracePeriods(deps.durable, this.#self);
    this.#limit = new NetworkLimit(deps.durable);
    this.#departure = new MemberDeparture(deps.durable, this.#self);
    this.#unixMs = options.unixMs ?? 0;
    const recoveryKey = storedRecoveryKey(deps.durable);
    this.#mesh = recoveryKey && new MemberRecords(deps, options.identity, recoveryKey);
    this.#previousKey = previousKeyOf(deps.durable);
    this.#events = new MemberEvents(this.#mesh?.membership);
    this.#invitation = decodeCredentials(deps.durable.get(invitationKey) ?? none).invitation;
  }

  /** The membership records that are in force. Undefined until this host has a mesh. */
  get records(): RecordSetView<MemberStatement> | undefined {
    return this.#mesh?.records;
  }

  isMember(peer: PeerKey): boolean {
    // While the recovery key is being replaced, members under the new key count too. A thief of the old key may have
    // ejected the hosts that have the new key's records, and this host must still connect to them.
    return (this.#mesh?.membership.isMember(peer) ?? false) || this.#next?.mesh.membership.isMember(peer) === true;
  }

  isAdmin(peer: PeerKey): boolean {
    return this.#mesh?.membership.isAdmin(peer) ?? false;
  }

  admins(): readonly PeerKey[] {
    return this.#mesh?.membership.admins().map(({ value }) => value.peer) ?? [];
  }

  wasAdmin(peer: PeerKey): boolean {
    return this.#mesh?.membership.wasAdmin(peer) ?? false;
  }

  /** The dismissed admins, each with the id of the record that dismisses it. */
  dismissals(): ReadonlyMap<PeerKey, string> {
    return this.#mesh?.membership.dismissals() ?? new Map();
  }

  wasMember(peer: PeerKey): boolean {
    return this.#mesh?.membership.wasMember(peer) ?? false;
  }

  /** Whether this host took the peer for a member until it learned, in this launch, that the mesh has forgotten it. */
  missedDepartureOf(peer: PeerKey): boolean {
    return this.#missedDepartures.has(peer) && !this.wasMember(peer);
  }

  /**
   * Returns the signed name of a current or former member. Until this host is admitted, it has the name it asks for.
   */
  nameOf(peer: PeerKey): string {
    const name = this.#mesh?.membership.nameOf(peer) || this.#next?.mesh.membership.nameOf(peer);
    return name || (peer === this.#self ? this.#options.name : "");
  }

  /**
   * Returns the terms of a host's membership, which an ejected host keeps. For this host, the networks are reduced to
   * those within its own limit; `status` shows the networks as they were signed.
   */
  termsOf(peer: PeerKey): Terms {
    const isOfNext = this.#next?.mesh.membership.isMember(peer) === true && !this.#mesh?.membership.isMember(peer);
    const signed = (isOfNext ? this.#next?.mesh : this.#mesh)?.membership.standingOf(peer).terms ?? noTerms;
    return peer === this.#self ? this.#limit.appliedTo(signed) : signed;
  }

  /** Returns the Kubernetes cluster of which the host is a node. Undefined if it is not a member, or not a node. */
  clusterOf(peer: PeerKey): string | undefined {
    return this.isMember(peer) ? this.termsOf(peer).cluster : undefined;
  }

  /** Returns false if the host is not a member, or is confined to other networks. Cost: O(the host's networks). */
  mayUseNetwork(peer: PeerKey, network: number): boolean {
    return this.isMember(peer) && grantsNetwork(this.termsOf(peer).networks, network);
  }

  /** Returns all current members with their names. Cost: O(hosts). */
  members(): readonly NamedPeer[] {
    const membership = this.#mesh?.membership;
    const peers = [...(membership?.hosts() ?? [])].filter((peer) => this.isMember(peer));
    return peers.map((peer) => ({ peer, name: membership?.nameOf(peer) ?? "" }));
  }

  /** Returns the hosts that were ejected or have left, or whose admission no longer counts. */
  formerMembers(): readonly PeerKey[] {
    const hosts = new Set([...(this.#mesh?.membership.hosts() ?? []), ...this.#missedDepartures]);
    return [...hosts].filter((peer) => !this.isMember(peer));
  }

  /**
   * Returns the secrets that this host proves in handshakes. There are up to two, so that hosts still connect while the
   * user replaces the recovery key on one host after the other.
   */
  secrets(): readonly Uint8Array[] {
    if (!this.#mesh) return [];
    const keys = [this.#mesh.recoveryKey, this.#next?.mesh.recoveryKey ?? this.#previousKey];
    return keys.flatMap((key) => (key ? [handshakeSecretOf(this.#deps.crypto, key)] : []));
  }

  /** Returns the encoded credentials that this host presents in the hello of each handshake. */
  credentials(): Uint8Array {
    if (!this.#mesh) return none;
    const { proof } = this.#mesh.membership.standingOf(this.#self);
    const notice = this.#departure.notice?.leaves ? undefined : this.#signedNotice(this.#mesh);
    const invitation = this.#invitation ?? (notice && this.#departure.invitation);
    const time =
      invitation &&
      signJoinTime(this.#deps.crypto, this.#options.identity, this.#mesh.recoveryKey, this.#seconds(), this.#challenge);
    return encodeCredentials({ records: encodeRecords(proof), invitation, notice, time });
  }

  /**
   * Whether this host leaves the mesh at power-off, which it does if it is an ephemeral member that can return by
   * itself. A node of a Kubernetes cluster does not, because the cluster's controller removes it.
   */
  leavesAtPowerOff(): boolean {
    const { ephemeralSeconds, cluster } = this.termsOf(this.#self);
    const isEphemeral = ephemeralSeconds !== undefined && cluster === undefined;
    return isEphemeral && this.isMember(this.#self) && this.#departure.invitation !== undefined;
  }

  /** Why an authenticated peer that showed `credentials` may not connect. */
  whyRefuse(peer: PeerKey, credentials: Uint8Array): RefusalCode | undefined {
    if (this.mayConnect(peer)) return undefined;
    if (!this.#mesh || this.#next) return "admission-pending";
    const code = whyRefuse(this.#mesh, this.#self, peer, credentials, this.#secondsOn);
    // A record signed by the replaced recovery key, such as an admission by a former password, is never merged,
    // so the peer would wait in vain.
    const authors = decodeRecords(decodeCredentials(credentials).records)?.map(authorOf);
    if (code === "admission-pending" && authors?.length === 1 && authors[0] === this.#previousKey)
      return "not-a-member";
    // A member that reaches no admin may lack new invitations, so it must not call an unknown invitation invalid.
    const isCutOff = !this.isAdmin(this.#self) && this.#mesh.membership.presentAdmins(this.#present).length === 0;
    const mayLackRecords = isCutOff || this.#deps.isWaitingAdmin?.(this.#self) === true;
    return code === "invitation-invalid" && mayLackRecords ? "admission-pending" : code;
  }

  /** Whether the peer is a member, and no other member has a better claim to its short id (short-ids.ts). */
  mayConnect(peer: PeerKey): boolean {
    const accepts = (mesh?: MemberRecords) =>
      mesh?.membership.isMember(peer) === true && !mesh.membership.shortIds.isDisplaced(peer);
    return accepts(this.#mesh) || accepts(this.#next?.mesh);
  }

  /** Unlike `termsOf`, this ignores the limit that this host's root has set, so all hosts give the same answer. */
  isConfinedByAdmin(peer: PeerKey): boolean {
    return this.#mesh?.membership.standingOf(peer).terms.networks !== undefined;
  }

  /** The text for the refusal `invitation-expired`. */
  expiryText(credentials: Uint8Array): string | undefined {
    return this.#mesh && expiryText(this.#mesh, credentials, this.#seconds());
  }

  refusalProof(peer: PeerKey, credentials: Uint8Array = none): Uint8Array {
    return this.#mesh ? refusalProof(this.#mesh, peer, credentials) : none;
  }

  /** Whether this host, as an admin, may now reclaim the addresses of the ejected host. */
  mayTakeOver(peer: PeerKey): boolean {
    return this.#mesh !== undefined && this.#gracePeriods.isOver(this.#mesh.membership, peer);
  }

  step(now: Millis, input: MembersInput): readonly MembersOutput[] {
    this.#now = now;
    this.#outputs = [];
    this.#persist(this.#gracePeriods.count(now));
    const isFirstStep = !this.#started;
    if (isFirstStep) this.#start();
    if (input.kind === "peers") this.#present = input.present;
    const isOther = (admin: PeerKey) => admin !== this.#self;
    this.#admissionPause.update(now, this.admins().filter(isOther).length, this.#reachableAdmins().filter(isOther));
    if (this.#mesh && this.#mesh.wakeAt() <= now) this.#addRecords((mesh) => mesh.wake(now));
    if (this.#next && this.#next.decidesAt <= now) this.#decideAbout(this.#next);
    switch (input.kind) {
      case "wake":
        break;
      case "merge":
        this.#merge(input.payload);
        break;
      case "credentials":
        this.#credentialsShown(input, input.credentials);
        break;
      case "unicast": {
        const request = decodeAdmissionRequest(input.payload);
        if (request && this.#mesh && this.isMember(input.source)) this.#carryOut(this.#mesh, request);
        break;
      }
      case "peers":
      case "waiting-changed":
        this.#departure.repeatNow();
        if (this.#mesh)
          this.#absences.update(now, this.#mesh.membership, this.#self, this.#present, this.#deps.isWaitingAdmin);
        break;
      case "admin-needed":
        if (this.#mesh) this.#createAdmin(this.#mesh).appointByPassword();
        break;
      case "unix-time":
        this.#unixMs = input.unixMs;
        break;
      case "request": {
        const reply = this.#answer(input.request, input.body);
        if (reply) this.#outputs.push({ kind: "reply", request: input.request, reply });
        break;
      }
    }
    const haveMembersChanged = this.#outputs.some(({ kind }) => kind === "members-changed");
    if (haveMembersChanged || (this.#nameClaim?.wakeAt() ?? never) <= now) this.#reconcileName();
    if (this.#mesh && this.#absences.wakeAt() <= now)
      this.#createAdmin(this.#mesh).ejectGone(this.#absences.takeDue(now));
    if (
      this.#mesh &&
      (haveMembersChanged || isFirstStep || input.kind === "waiting-changed") &&
      this.isAdmin(this.#self)
    )
      this.#createAdmin(this.#mesh).acceptDeferred();
    if (this.#floorTimer.takeDue(now, this.#present.size > 1)) this.#forgetDeparted();
    if (this.#mesh) this.#advanceDeparture(this.#mesh);
    if (this.#reachableAdmins().length > 0) this.#adminHeardAt = now;
    return this.#outputs;
  }

  wakeAt(): Millis {
    if (!this.#started) return 0;
    return Math.min(
      this.#mesh?.wakeAt() ?? never,
      this.#next?.decidesAt ?? never,
      this.#absences.wakeAt(),
      this.#departure.wakeAt(),
      this.#nameClaim?.wakeAt() ?? never,
    );
  }

  status(): MembersStatus {
    // A stale link becomes live without an input to this machine, so the last step may not have seen the admin.
    const heardAt = this.#reachableAdmins().length > 0 ? this.#now : this.#adminHeardAt;
    const adminHeardMs = heardAt === undefined ? undefined : this.#now - heardAt;
    const otherKeySeen = this.#now - this.#otherKeySeenAt < otherKeyShownMs;
    const joinsByKey = this.#options.join?.secret.length === 0;
    const admission = this.#admission;
    return {
      admission,
      ...listMembers(this.#deps.crypto, this.#mesh, this.#secondsOn),
      adminHeardMs,
      otherKeySeen,
      joinsByKey,
      limit: this.#limit.networks,
    };
  }

  #start(): void {
    this.#started = true;
    this.#wasMember = this.#mesh?.membership.isMember(this.#self) ?? false;
    if (this.#mesh) this.#persist(this.#gracePeriods.update(this.#mesh.membership));
    this.#persist(this.#departure.start(this.#deps.durable));
    // The router may have ended after it stored its admission, and before it stored its own limit on networks.
    if (this.#wasMember) this.#finishJoining();
    const { found, join, password } = this.#options;
    if (password) this.#admitSelf(password);
    if (!this.#mesh && found) this.#create(found.key, (admin) => admin.found(found));
    // A token is also used if a mesh is stored already: an earlier invitation may have expired before an admin
    // answered.
    if (!join) return;
    if (this.#mesh && this.#mesh.recoveryKey !== join.recoveryKey) this.#forgetMesh();
    if (this.#mesh && this.#mesh.membership.standingOf(this.#self).state !== "unknown") return;
    const { crypto } = this.#deps;
    this.#setInvitation(
      join.secret.length > 0
        ? { invitation: invitationKeys(crypto, join.secret).key, signature: signInvitation(crypto, join, this.#self) }
        : undefined,
    );
    if (!this.#mesh) this.#changeTo(this.#emptyMesh(join.recoveryKey));
  }

  #forgetDeparted(): void {
    const needed = this.isAdmin(this.#self) && this.#deps.neededByRing?.();
    if (this.#mesh && needed) this.#createAdmin(this.#mesh).forgetDeparted(needed);
  }

  #admitSelf(password: Identity): void {
    if (this.#mesh && this.#mesh.recoveryKey !== password.key) this.#forgetMesh();
    const mesh = this.#mesh ?? this.#emptyMesh(password.key);
    if (mesh.membership.hosts().size <= 1) this.#nameClaim = new NameClaim(this.#self, this.#options.name);
    if (mesh.membership.passwordAdmissionOf(this.#self)) return;
    const changes = mesh.write(this.#unixMs, password, [
      admissionOf({ peer: this.#self, name: this.#options.name }, this.#seconds()),
    ]);
    this.#persist([{ key: passwordMeshKey, value: utf8Encode(password.key) }]);
    if (this.#mesh) this.#noticed(changes);
    else this.#changeTo(mesh);
  }

  #reconcileName(): void {
    const mesh = this.#mesh;
    const password = this.#passwordKey;
    const admission = mesh?.membership.passwordAdmissionOf(this.#self)?.value;
    if (!mesh || !password || !admission) this.#nameClaim = undefined;
    else {
      const name = this.#nameClaim?.reconcile(this.#now, mesh.membership);
      const renames = mesh.membership.namingOf(this.#self).renames + 1;
      if (name !== undefined) this.#publish(mesh.write(this.#unixMs, password, [{ ...admission, name, renames }]));
    }
  }

  /**
   * Deletes the stored mesh, because this host was given the token or password of another mesh.
   * The launch has already checked that the host never became a part of the stored mesh.
   */
  #forgetMesh(): void {
    this.#mesh = undefined;
    this.#setInvitation(undefined);
    this.#persist(this.#departure.keep(undefined));
    if (this.#limit.networks !== undefined) this.#persist([this.#limit.set(undefined)]);
    this.#persist(this.#deps.durable.keys(`${membersKindName}/`).map((key) => ({ key, value: undefined })));
  }

  /** The recovery key derived from the password. Undefined without a password, or after a phrase replaced that key. */
  get #passwordKey(): Identity | undefined {
    const { password } = this.#options;
    return password?.key === this.#mesh?.recoveryKey ? password : undefined;
  }

  get #admission(): MembersStatus["admission"] {
    if (!this.#passwordKey) return "invitation";
    return this.#passwordKey.key === openKeyOf(this.#deps.crypto).key ? "open" : "password";
  }

  #setInvitation(invitation: ShownInvitation | undefined): void {
    this.#invitation = invitation;
    const value = invitation && encodeCredentials({ records: none, invitation });
    this.#outputs.push({ kind: "persist", writes: [{ key: invitationKey, value }] });
  }

  /**
   * Finishes the join once this host is a member. The networks of the host's first admission become the most that the
   * host will use (network-limit.ts). A later token does not raise that limit.
   */
  #finishJoining(): void {
    if (!this.#invitation) return;
    // These are the signed terms. A term that this release cannot read must not limit the host after its upgrade.
    const { networks, ephemeralSeconds } = this.#mesh?.membership.originOf(this.#self).terms ?? noTerms;
    const isFirst = this.#departure.invitation === undefined;
    if (isFirst && networks !== undefined && this.#limit.networks === undefined)
      this.#persist([this.#limit.set(networks)]);
    if (ephemeralSeconds !== undefined) this.#persist(this.#departure.keep(this.#invitation));
    this.#setInvitation(undefined);
  }

  /** Starts to leave the mesh. Returns a refusal, or undefined if the reply follows once this host has left. */
  #depart(request: number, { membership }: MemberRecords): MembersReply | undefined {
    if (!this.leavesAtPowerOff()) return changeRefused("NOT_A_MEMBER", "this host is not an ephemeral member");
    if (this.#reachableAdmins().length === 0) return changeRefused("ADMIN_UNREACHABLE", "no admin is reachable");
    this.#persist(this.#departure.leave(request, membership));
    return undefined;
  }

  /**
   * Sends this host's pending notice of leaving or returning to an admin, as long as this host is a member.
   * A host that has left presents the notice in its handshakes instead.
   */
  #advanceDeparture(mesh: MemberRecords): void {
    const { membership } = mesh;
    this.#persist(this.#departure.review(membership));
    for (const request of this.#departure.takeAnswered(membership))
      this.#outputs.push({ kind: "reply", request, reply: changeDone });
    const { invitation } = this.#departure;
    if (!this.#departure.takeRepeat(this.#now) || !invitation || !membership.isMember(this.#self)) return;
    const reachable = this.#reachableAdmins();
    const preferred = adminForNotices(membership, this.#self);
    const admin = reachable.find((peer) => peer === preferred) ?? reachable[0];
    const host = { peer: this.#self, name: this.nameOf(this.#self) };
    if (admin) this.#ask(mesh, admin, { ...host, ...invitation, notice: this.#signedNotice(mesh) });
  }

  #signedNotice({ recoveryKey }: MemberRecords): Notice | undefined {
    const { notice } = this.#departure;
    return notice && signNotice(this.#deps.crypto, this.#options.identity, recoveryKey, notice);
  }

  /** Returns the reachable admins, including this host, sorted by key. Prepared admins that still wait are left out. */
  #reachableAdmins(): readonly PeerKey[] {
    const isReachable = (peer: PeerKey) => this.#present.has(peer) && (this.#deps.isLive?.(peer) ?? true);
    const acting = this.admins().filter((peer) => !this.#deps.isWaitingAdmin?.(peer));
    return acting.filter((peer) => peer === this.#self || isReachable(peer));
  }

  /** Adds `networks` to this host's own limit on its networks. Undefined stands for all networks and ends the limit. */
  #raiseLimit(networks: Terms["networks"]): MembersReply {
    if (this.#limit.networks === undefined) return changeDone;
    const raised = this.#limit.raisedBy(networks);
    if (!fitsRecord({ ...noTerms, networks: raised })) return limitIsFull;
    this.#persist([this.#limit.set(raised)]);
    this.#outputs.push({ kind: "members-changed" });
    return changeDone;
  }

  #merge(payload: Uint8Array): void {
    this.#next?.merge(this.#now, payload);
    this.#addRecords((mesh) => mesh.merge(this.#now, payload));
  }

  /**
   * Adds received records with `add`, and withdraws this admin's tokens that would become valid again. A cancellation
   * disappears when its author is dismissed, or when a list from the author's next term replaces it.
   */
  #addRecords(add: (mesh: MemberRecords) => RecordChanges<MemberStatement>): void {
    const mesh = this.#mesh;
    if (!mesh) return;
    const cancelled = this.#cancelledByOthers(mesh);
    this.#noticed(add(mesh));
    if (cancelled.size > 0 && this.isAdmin(this.#self))
      this.#createAdmin(mesh).withdrawOwn(mesh.membership.invitations().filter(({ key }) => cancelled.has(key)));
  }

  /** Returns the keys of this admin's unexpired invitations that other admins have cancelled. */
  #cancelledByOthers({ membership }: MemberRecords): ReadonlySet<PeerKey> {
    if (!this.isAdmin(this.#self)) return new Set();
    const cancelled = membership.cancelledOfOthers(new Set(this.admins().filter((admin) => admin !== this.#self)));
    // Admins forget the cancellations of expired invitations. If that made a restored admin sign its old list again, the
    // list would replace its newer one.
    return new Set(cancelled.filter(({ expires }) => expires > this.#seconds()).map(({ key }) => key));
  }

  #credentialsShown(peer: NamedPeer, credentials: Uint8Array): void {
    if (!this.#mesh) return;
    const { records, invitation, notice, time, challenge } = decodeCredentials(credentials);
    if (challenge) this.#challenge = challenge;
    if (records.length > 0) this.#merge(this.#next ? records : withoutDismissed(this.#mesh, records));
    const isUnknown = this.#mesh.membership.standingOf(peer.peer).state === "unknown";
    if (invitation && isUnknown) this.#askForAdmission(this.#mesh, { ...peer, ...invitation, notice, time });
  }

  /** Passes the request to the admin that decides about the invitation. */
  #askForAdmission(mesh: MemberRecords, request: AdmissionRequest): void {
    const invitation = mesh.membership.invitation(request.invitation);
    if (!invitation || invitation.expires <= this.#secondsOn(invitation.issuer) || !this.isMember(this.#self)) return;
    this.#ask(mesh, decidingAdmin(invitation, this.#reachableAdmins()), request);
  }

  #ask(mesh: MemberRecords, admin: PeerKey, request: AdmissionRequest): void {
    if (admin === this.#self) this.#carryOut(mesh, request);
    else this.#outputs.push({ kind: "unicast", to: admin, payload: encodeAdmissionRequest(request) });
  }

  #carryOut(mesh: MemberRecords, request: AdmissionRequest): void {
    if (request.ejects) this.#createAdmin(mesh).ejectNode(request);
    else if (request.notice && mesh.membership.isMember(request.peer))
      this.#createAdmin(mesh).honourNotice(request.peer, request.notice);
    else if (!request.notice?.leaves) this.#createAdmin(mesh).admitInvited(request);
  }

  /** Asks an admin to admit or eject a cluster's node. The admin sends no reply: its signed record shows the result. */
  #vouch(mesh: MemberRecords, { secret, peer, name, ejects }: Vouch): MembersReply {
    const { crypto } = this.#deps;
    const signature = signInvitation(crypto, { recoveryKey: mesh.recoveryKey, secret }, peer, ejects);
    const shown = { invitation: invitationKeys(crypto, secret).key, signature };
    if (this.isMember(this.#self)) {
      const admin = adminForCluster(mesh.membership, shown.invitation, ejects, this.#reachableAdmins());
      if (typeof admin !== "string") return admin;
      const cluster = mesh.membership.invitation(shown.invitation)?.terms.cluster;
      const refusal = cluster && !ejects ? nodeKeyRefusal(mesh.membership, { peer, name }, cluster) : undefined;
      if (refusal) return refusal;
      this.#ask(mesh, admin, { ...shown, peer, name, ejects });
      return changeDone;
    }
    if (peer !== this.#self || ejects) return changeRefused("NOT_A_MEMBER", "only a member can vouch for another host");
    // This host vouches for itself. Its next handshake presents the invitation, as with a token given at launch.
    if (this.#invitation?.invitation !== shown.invitation) this.#setInvitation(shown);
    return changeDone;
  }

  /** Carries out a request and returns the reply, or undefined if the reply follows later. */
  #answer(request: number, body: MembersRequest): MembersReply | undefined {
    const mesh = this.#mesh;
    assert(mesh, "a launch either bootstraps a mesh or joins one");
    const admission = this.#admission;
    if (admission === "open" && ["invite", "confine", "accept-key", "replace-key"].includes(body.kind))
      return meshIsOpen;
    if (admission === "password" && ["invite", "confine"].includes(body.kind)) return meshHasPassword;
    if (body.kind === "vouch") return this.#vouch(mesh, body);
    if (body.kind === "depart") return this.#depart(request, mesh);
    if (body.kind === "accept-key") return this.#acceptKey(request, body.recoveryKey);
    if (body.kind === "accept-networks") return this.#raiseLimit(body.networks);
    // An admin writes policies and approvals for all networks. So a user who makes this host an admin accepts all
    // networks, and the host's own limit ends.
    if (body.kind === "replace-key") {
      const { recoveryKey } = body;
      return this.#recovered(
        this.#create(recoveryKey.key, (admin) => admin.replaceRecoveryKey(recoveryKey, mesh.membership)),
      );
    }
    const reply = this.#createAdmin(mesh).answer(body);
    if (reply.ok && body.kind === "recover" && body.dismiss.length > 0) this.#outputs.unshift({ kind: "sign-again" });
    return body.kind === "recover" ? this.#recovered(reply) : reply;
  }

  /** Completes a request that makes this host an admin. Its warnings are logged too, because a program may have sent it. */
  #recovered(reply: MembersReply): MembersReply {
    if (!reply.ok) return reply;
    for (const warning of reply.warnings ?? []) this.#outputs.push(event("warn", "succession-incomplete", { warning }));
    this.#raiseLimit(undefined);
    return reply;
  }

  /** Changes to a new recovery key. `sign` writes its first records, which are stored together with the key. */
  #create<Reply>(recoveryKey: PeerKey, sign: (admin: Admin) => Reply): Reply {
    const mesh = this.#emptyMesh(recoveryKey);
    const reply = sign(this.#createAdmin(mesh, (signer, statements) => mesh.write(this.#unixMs, signer, statements)));
    this.#endNext(keyNotFound);
    this.#outputs.push({ kind: "sign-again" });
    this.#changeTo(mesh);
    for (const payload of payloadsOf(mesh.records.records())) this.#outputs.push({ kind: "publish", payload });
    return reply;
  }

  #acceptKey(request: number, recoveryKey: PeerKey): MembersReply | undefined {
    if (recoveryKey !== this.#next?.mesh.recoveryKey) this.#endNext(keyNotFound);
    if (recoveryKey === this.#mesh?.recoveryKey) return changeDone;
    this.#next ??= new NextKey(this.#now, this.#emptyMesh(recoveryKey), this.#self);
    this.#next.requests.push(request);
    return undefined;
  }

  #decideAbout({ mesh, admitsSelf }: NextKey): void {
    if (admitsSelf) this.#changeTo(mesh);
    this.#endNext(admitsSelf ? changeDone : keyNotFound);
  }

  #endNext(reply: MembersReply): void {
    if (!this.#next) return;
    for (const request of this.#next.requests) this.#outputs.push({ kind: "reply", request, reply });
    this.#next = undefined;
    this.#otherKeySeenAt = -never;
    this.#outputs.push({ kind: "members-changed" });
  }

  #changeTo(mesh: MemberRecords): void {
    const before = this.#mesh;
    this.#mesh = mesh;
    this.#previousKey = before?.recoveryKey;
    this.#outputs.push({ kind: "persist", writes: mesh.writesReplacing(before) });
    if (before) this.#outputs.push(event("info", "recovery-key-replaced"));
    this.#membersChanged(mesh, [...mesh.records.records()]);
  }

  #emptyMesh(recoveryKey: PeerKey): MemberRecords {
    return MemberRecords.empty(this.#deps.crypto, this.#options.identity, recoveryKey);
  }

  #createAdmin(mesh: MemberRecords, write?: AdminContext["write"]): Admin {
    const { identity, name } = this.#options;
    const publish: AdminContext["write"] = (signer, statements) => {
      // A prepared admin that still waits signs nothing: its record could replace a record that an earlier machine
      // signed with the same key. Hosts that want to join ask again.
      if (!this.#deps.isWaitingAdmin?.(this.#self)) this.#publish(mesh.write(this.#unixMs, signer, statements));
    };
    return new Admin({
      crypto: this.#deps.crypto,
      mesh,
      identity,
      name,
      password: this.#passwordKey,
      present: this.#present,
      reachableAdmins: this.#reachableAdmins(),
      isPauseOver: this.#admissionPause.isOver(this.#now),
      seconds: this.#seconds(),
      write: write ?? publish,
    });
  }

  #seconds(): number {
    return Math.floor(this.#unixMs / 1_000);
  }

  /** Returns the Unix time in seconds by the host's clock if the host is a neighbour, or else by our clock. */
  readonly #secondsOn = (host: PeerKey): number =>
    Math.floor((this.#unixMs + (this.#deps.clockAheadMs?.(host) ?? 0)) / 1_000);

  #persist(writes: readonly DurableWrite[]): void {
    if (writes.length > 0) this.#outputs.push({ kind: "persist", writes });
  }

  #publish(changes: RecordChanges<MemberStatement>): void {
    this.#noticed(changes);
    for (const payload of payloadsOf(changes.added)) this.#outputs.push({ kind: "publish", payload });
  }

  #noticed({ added, removed, writes }: RecordChanges<MemberStatement>): void {
    if (!this.#mesh || writes.length === 0) return;
    this.#outputs.push({ kind: "persist", writes });
    for (const { author, value, version } of removed) {
      if (value.kind !== "host" || this.wasMember(value.peer)) continue;
      this.#events.forget(value.peer);
      const isBelowFloor = this.isAdmin(author) && version >= this.#mesh.membership.firstValidVersionOf(author);
      if (isBelowFloor && !value.ejected && !value.left) this.#missedDepartures.add(value.peer);
    }
    if ([...added, ...removed].some(({ value }) => value.kind !== "invitations"))
      this.#membersChanged(this.#mesh, added);
  }

  #membersChanged({ membership }: MemberRecords, added: RecordChanges<MemberStatement>["added"]): void {
    this.#persist(this.#gracePeriods.update(membership));
    this.#outputs.push({ kind: "members-changed" });
    for (const output of this.#events.after(membership, added, this.#seconds())) this.#outputs.push(output);
    const isMember = membership.isMember(this.#self);
    if (isMember) this.#finishJoining();
    this.#absences.update(this.#now, membership, this.#self, this.#present, this.#deps.isWaitingAdmin);
    const end = membership.hasLeft(this.#self) ? event("info", "left") : event("error", "removed");
    if (isMember !== this.#wasMember) this.#outputs.push(isMember ? event("info", "admitted") : end);
    this.#wasMember = isMember;
  }
}

const meshIsOpen = changeRefused(
  "MESH_HAS_PASSWORD",
  "this mesh is open. Add a host with `weave launch --open HOST`. To use invitations and encryption, run `weave reset` on all hosts and start a new mesh with `weave launch`",
);
const meshHasPassword = changeRefused(
  "MESH_HAS_PASSWORD",
  "this mesh has a password, so every host has full privileges. Add a host with `weave launch --password-file FILE HOST`, or switch to invitations with `weave admin rotate`",
);
const limitIsFull = changeRefused(
  "API_REQUEST_INVALID",
  "this host cannot accept that many individual networks. Use weave network accept --all",
);
const keyNotFound = changeRefused(
  "RECOVERY_KEY_UNKNOWN",
  "no connected host has a recovery key that matches this fingerprint and admits this host. Check the fingerprint, use weave connect to connect to the host that printed it, and try again",
);
