/** The invariants of a mesh whose network works again, whatever happened before. */
import { shuffled } from "../../base/random.ts";
import { authorOf, decodeRecords, encodeRecords, envelopeBytes } from "../../gossip/signed-record.ts";
import { retentionSeconds } from "../../mesh/members/forgetting.ts";
import { changesMax, decodeStatement, membersKindName } from "../../mesh/members/statement.ts";
import { noTerms } from "../../mesh/members/terms.ts";
import { pick } from "../simulation/draw.ts";
import { History } from "./history.ts";
import { SimHost } from "./sim-host.ts";
import type { SimWorld } from "./sim-world.ts";
import { grants, grantText, networkNumbers, type Ticket, usableWith } from "./tickets.ts";

/** In each round all hosts meet. */
const roundsMax = 12;
const roundMs = 15_000;

/** The rules that the history of a seed breaks. */
export function playSeed(seed: number, log?: (line: string) => void): readonly string[] {
  const history = new History(seed, log);
  history.play();
  return [...violations(history)];
}

function* violations(history: History): Generator<string> {
  const { world } = history;
  yield* ejectionsHold(world);
  world.log("the network works again");
  world.partition(1);
  world.lossPercent = 0;
  for (const host of world.hosts) {
    host.clockOffMs = 0;
    host.crashAfter = undefined;
  }
  for (const host of history.departed) history.powerOn(host);
  yield* settle(history);
  if (dismissStolen(history)) yield* settle(history);
  yield* hostsAgree(history);
  yield* promisesHold(history);
  yield* confinementsHold(history);
  yield* confiningWorks(history);
  yield* attackersAreHarmless(history);
  yield* ejectionsHold(world);
  yield* ticketsHold(history);
  yield* clustersWork(history);
  yield* departuresWork(history);
  for (const from of history.members().slice(-2)) history.attacker.sendRequests(from, 10);
  yield* history.audit.violations;
  yield* forgettingIsSafe(history);
}

/** Reads each disk without the product's rule: a host that stores an admin's ejection refuses that key. */
function* ejectionsHold(world: SimWorld): Generator<string> {
  for (const host of world.hosts) {
    const stored = [...host.disk()].flatMap(([name, bytes]) => {
      if (!name.startsWith(`${membersKindName}/`)) return [];
      const statement = decodeStatement(bytes.subarray(envelopeBytes));
      return statement.ok ? { author: authorOf(bytes), ...statement.value } : [];
    });
    const admins = new Set(stored.flatMap((one) => (one.kind === "admin" && !one.dismissed ? one.peer : [])));
    for (const one of stored) {
      if (one.kind !== "host" || !one.ejected || !admins.has(one.author) || admins.has(one.peer)) continue;
      const ejected = world.hostOf(one.peer);
      if (ejected && host.members.whyRefuse(one.peer, ejected.members.credentials()) !== "removed")
        yield `${host.name} knows that ${ejected.name} is ejected, and does not refuse it`;
    }
  }
}

/** Exchanges end within a bounded number of rounds. */
function* settle(history: History): Generator<string> {
  const { world } = history;
  for (let round = 0; round < roundsMax; round++) {
    const [delivered, before] = [world.delivered, world.hosts.map(digestOf)];
    world.deliverAll();
    const order = shuffled(world.random, world.hosts);
    for (const [i, host] of order.entries()) for (const other of order.slice(i + 1)) world.meet(host, other);
    world.pass(roundMs);
    const isSame = world.hosts.every((host, i) => digestOf(host) === before[i]);
    if (isSame && world.delivered === delivered && world.recordsInFlight === 0) return;
  }
  yield "exchanges do not end";
}

/** The same array while the host's records are the same. */
function digestOf({ members }: SimHost): Uint8Array {
  return members.channelState.digest();
}

/** False: no lost or stolen host is an admin. */
function dismissStolen(history: History): boolean {
  const stolen = history.world.hosts.filter((host) => !host.isHonest);
  const on = history.admins()[0] ?? history.members()[0];
  const dismiss = stolen.filter(({ key }) => on?.members.isAdmin(key));
  if (on && dismiss.length > 0) history.recover(on, dismiss);
  return dismiss.length > 0;
}

function* hostsAgree(history: History): Generator<string> {
  const members = history.members();
  const [first] = members;
  if (!first) return;
  if (!history.world.hosts.some(({ key }) => first.members.isAdmin(key))) yield "no admin is left";
  const expected = answersOf(first);
  for (const host of members) if (answersOf(host) !== expected) yield `${host.name} and ${first.name} do not agree`;
  for (const host of members)
    for (const other of members)
      if (!host.members.isMember(other.key)) yield `${host.name} does not accept ${other.name}`;
  if (answersOf(inAnotherOrder(history, first)) !== expected) yield "the order of records matters";
  const [hosts, admins] = [
    history.world.hosts.length + 1,
    history.world.hosts.filter(({ key }) => first.members.wasAdmin(key)).length,
  ];
  if (recordsOf(first) > hosts * admins + 2 * admins) yield `${recordsOf(first)} records of ${hosts} hosts`;
}

function answersOf({ members }: SimHost): string {
  const { hosts, invitations } = members.status();
  const text = (entries: readonly object[]) => entries.map((entry) => JSON.stringify(entry)).toSorted();
  return [...text(hosts), ...text(invitations)].join("\n") + members.channelState.digest().join();
}

function recordsOf(host: SimHost): number {
  return [...host.disk().keys()].filter((name) => name.startsWith(`${membersKindName}/`)).length;
}

/** A host that is given the same records one by one, in random order. */
function inAnotherOrder({ world, recoveryKey }: History, host: SimHost): SimHost {
  const join = { recoveryKey: recoveryKey.key, secret: new Uint8Array(16), addresses: [] };
  const copy = new SimHost(1_000, { join }, () => undefined);
  copy.setTime(world.nowMs);
  const payloads = [...host.members.channelState.diff(copy.members.channelState.digest())];
  const records = payloads.flatMap((payload) => decodeRecords(payload) ?? []);
  for (const bytes of shuffled(world.random, records))
    copy.step(world.nowMs, { kind: "merge", payload: encodeRecords([{ bytes }]) });
  copy.setTime(world.nowMs + roundMs);
  copy.step(world.nowMs + roundMs, { kind: "wake" });
  copy.setTime(world.nowMs);
  return copy;
}

/** Whether the commands that the user gave on this admin must still hold. */
function isInForce({ unreliable }: History, evaluate: SimHost, admin: SimHost): boolean {
  return admin.isHonest && evaluate.members.isAdmin(admin.key) && !unreliable.has(admin);
}

/** Whether an admin or a cluster's token tried to eject the host. */
function isAccused({ accused, audit }: History, host: SimHost): boolean {
  return accused.has(host) || audit.ejectedNodes.has(host.key);
}

/** The members that a token for hosts admitted. A cluster's token may have admitted one of its joiners instead. */
function admittedBy(history: History, evaluate: SimHost, { key, joiners }: Ticket): readonly SimHost[] {
  // Terms that a stolen admin has forged admit a host without its token.
  const cameByForgery = (host: SimHost) =>
    history.tampered.has(host) &&
    evaluate.members.status().hosts.find(({ peer }) => peer === host.key)?.invitation !== key;
  // A host that gave its place up can return by the recovery phrase, which needs no place.
  const cameByPhrase = (host: SimHost) => history.departed.has(host) && evaluate.members.isAdmin(host.key);
  const isCounted = (host: SimHost) =>
    !isAccused(history, host) &&
    !history.audit.admittedNodes.has(host.key) &&
    !cameByForgery(host) &&
    !cameByPhrase(host);
  return joiners.filter((host) => isCounted(host) && evaluate.members.isMember(host.key));
}

function* promisesHold(history: History): Generator<string> {
  const { world, ejections, vouched, outcasts, pardoned, tickets } = history;
  const [evaluate] = history.members();
  if (!evaluate) return;
  const counts = (admin: SimHost) => isInForce(history, evaluate, admin);
  for (const [host, admin] of [...ejections.values()].filter((entry) => !history.forgotten.has(entry)))
    if (counts(admin) && evaluate.members.isMember(host.key) && !evaluate.members.isAdmin(host.key))
      yield `${host.name} is a member, although ${admin.name} ejected it`;
  for (const host of world.hosts)
    if (!isAccused(history, host) && evaluate.members.whyRefuse(host.key, new Uint8Array(0)) === "removed")
      yield `${host.name} is ejected, although no admin and no cluster wanted that`;
  for (const [admin, members] of vouched)
    for (const host of members.difference(history.departed))
      if (counts(admin) && !isAccused(history, host) && host.isHonest && !evaluate.members.isMember(host.key))
        yield `${host.name} was a member for ${admin.name}, and nobody ejected it`;
  for (const [admin, hosts] of outcasts)
    for (const host of hosts)
      if (counts(admin) && !pardoned.has(host) && evaluate.members.isMember(host.key))
        yield `${host.name} was ejected for ${admin.name}, and is back`;
  for (const ticket of tickets) {
    const admitted = admittedBy(history, evaluate, ticket);
    // Each admin that was cut off from the others may have filled a token for many hosts.
    const most = ticket.uses === 1 ? 1 : ticket.uses * history.appointed.size;
    if (!ticket.isExcused && admitted.length > most)
      yield `a token for ${ticket.uses} admitted ${admitted.map(({ name }) => name).join(" ")}`;
  }
}

/** A host that a token or a command confined uses no other network, unless some command granted it that network. */
function* confinementsHold(history: History): Generator<string> {
  const { tickets, confinements, granted, tampered, audit } = history;
  const [evaluate] = history.members();
  if (!evaluate) return;
  const invitationOf = ({ key }: SimHost) =>
    evaluate.members.status().hosts.find(({ peer }) => peer === key)?.invitation;
  // A cluster may vouch for a key that its token never admitted. The token's terms then do not apply.
  const cameByToken = (host: SimHost, ticket: Ticket) =>
    invitationOf(host) === ticket.key || !audit.admittedNodes.has(host.key);
  const promised = [
    ...tickets.flatMap((ticket) =>
      ticket.joiners.filter((host) => cameByToken(host, ticket)).map((host) => ({ host, ...ticket.terms })),
    ),
    ...confinements.filter(({ admin }) => isInForce(history, evaluate, admin)),
  ];
  for (const { host, networks } of promised) {
    if (tampered.has(host) || evaluate.members.wasAdmin(host.key)) continue;
    const allowed = new Set([...usableWith(networks), ...(granted.get(host) ?? [])]);
    for (const network of networkNumbers)
      if (!allowed.has(network) && evaluate.members.mayUseNetwork(host.key, network))
        yield `${host.name} was confined, and may use the network ${network}`;
  }
}

/**
 * Whatever records the history has left, any admin can change the networks of an ordinary host. Only terms that a stolen admin
 * signed may need the command on the other admins too. The host itself stays within its limit until its root accepts the grant.
 */
function* confiningWorks(history: History): Generator<string> {
  const { world, tampered } = history;
  const [admins, members] = [shuffled(world.random, history.admins()), history.members()];
  const ordinary = world.hosts.filter(({ key }) => admins[0]?.members.isMember(key) && !admins[0].members.isAdmin(key));
  if (ordinary.length === 0) return;
  const host = ordinary.find((candidate) => tampered.has(candidate)) ?? pick(world.random, ordinary);
  const networks = pick(world.random, grants);
  for (const admin of admins) {
    const reply = history.confine(admin, host, networks);
    yield* settle(history);
    if (reply === "done") break;
    if (!tampered.has(host)) yield `${admin.name} cannot confine ${host.name}: ${reply}`;
  }
  const usableFor = (evaluate: SimHost) =>
    networkNumbers.filter((network) => evaluate.members.mayUseNetwork(host.key, network)).join();
  if (members.includes(host)) {
    const { limit } = host.members.status();
    const withinLimit = usableWith(networks).filter((network) => usableWith(limit).includes(network));
    if (usableFor(host) !== withinLimit.join())
      yield `${host.name} has the limit ${grantText(limit)}, was granted ${grantText(networks)}, and uses [${usableFor(host)}]`;
    host.request(world.nowMs, { kind: "accept-networks", networks });
  }
  for (const evaluate of members)
    if (usableFor(evaluate) !== usableWith(networks).join())
      yield `${host.name} was just granted ${grantText(networks)}, and ${evaluate.name} lets it use [${usableFor(evaluate)}]`;
}

/** Whatever records the history has left, a new cluster can add a node and remove it. */
function* clustersWork(history: History): Generator<string> {
  const [admin] = history.admins();
  if (!admin) return;
  const ticket = history.inviteCluster(admin, "last");
  const controller = ticket?.joiners[0];
  if (!ticket || !controller) {
    yield `${admin.name} cannot invite a cluster`;
    return;
  }
  const node = history.launchNode();
  yield* settle(history);
  for (const ejects of [false, true]) {
    history.vouch(controller, ticket, node, ejects);
    history.world.deliverAll();
    if (controller.members.clusterOf(node.key) !== (ejects ? undefined : "last"))
      yield `a new cluster cannot ${ejects ? "eject" : "admit"} its node`;
  }
}

/** Whatever records the history has left, an ephemeral host can leave and return, and no replayed request undoes either. */
function* departuresWork(history: History): Generator<string> {
  const { world, attacker } = history;
  const [admin] = history.admins();
  const worker = admin && history.inviteWorkers(admin)?.joiners[0];
  if (!admin || !worker) return;
  const rounds = () => {
    for (let round = 0; round < 3; round++) {
      for (const other of history.admins()) world.meet(worker, other);
      world.pass(roundMs);
      world.deliverAll();
    }
  };
  rounds();
  for (const isOn of [false, true]) {
    if (isOn) history.powerOn(worker);
    else history.powerOff(worker);
    rounds();
    if (admin.members.isMember(worker.key) !== isOn) yield `an ephemeral host cannot ${isOn ? "return" : "leave"}`;
    attacker.replayAbout(worker, admin);
    if (admin.members.isMember(worker.key) !== isOn) yield `a replay undid that a host ${isOn ? "returned" : "left"}`;
  }
}

/**
 * Weeks pass, in which one member may be offline. Forgetting changes no host's membership, and keeps what users
 * ejected. Afterwards no old record, backup or stale member makes an up-to-date host accept a forgotten one.
 */
function* forgettingIsSafe(history: History): Generator<string> {
  const { world } = history;
  const [admin] = history.admins();
  const worker = admin && history.inviteWorkers(admin)?.joiners[0];
  if (!admin || !worker) return;
  yield* settle(history);
  const backups = new Map([...world.hosts.map((host) => [host, host.disk()] as const), ...history.copies]);
  const sleeper = pick(world.random, history.members());
  sleeper.isGone = sleeper !== worker && !admin.members.isAdmin(sleeper.key);
  history.powerOff(worker);
  yield* settle(history);
  const known = world.hosts.filter(({ key }) => admin.members.wasMember(key));
  const outsiders = known.filter(({ key }) => !admin.members.isMember(key));
  const living = history.members().filter((host) => world.areConnected(admin, host));
  // An admin that has signed a departure in another's place forgets it only after the other admin has.
  for (let round = 0; round < 3; round++) {
    // Two weeks outlast every token for hosts, with which a forgotten host could rightly join again.
    world.pass(2_000 * retentionSeconds);
    yield* settle(history);
  }
  const forgotten = known.filter(({ key }) => !admin.members.wasMember(key));
  world.log(`the mesh has forgotten ${forgotten.map(({ name }) => name).join(" ")}`);
  if (living.length > 0 && !forgotten.includes(worker)) yield `${worker.name} left weeks ago, and is not forgotten`;
  for (const host of outsiders) if (admin.members.isMember(host.key)) yield `forgetting readmitted ${host.name}`;
  for (const host of living) if (!admin.members.isMember(host.key)) yield `${host.name} is alive, and was dropped`;
  for (const entry of history.ejections.values())
    if (!history.forgotten.has(entry) && isInForce(history, admin, entry[1]) && forgotten.includes(entry[0]))
      yield `a user ejected ${entry[0].name}, and the mesh forgot that`;

  sleeper.isGone = false;
  const restored = pick(world.random, history.members());
  for (const host of restored === admin ? forgotten : [...forgotten, restored]) {
    host.restart(backups.get(host));
    host.setTime(world.nowMs);
    world.meet(host, sleeper);
  }
  yield* settle(history);
  for (const host of outsiders)
    if (forgotten.includes(host) && admin.members.isMember(host.key)) yield `${host.name} was forgotten, and is back`;
  for (const payload of shuffled(world.random, world.seen)) admin.step(world.nowMs, { kind: "merge", payload });
  if (admin.members.isMember(worker.key)) yield `a replayed record readmitted ${worker.name}`;
  if (world.areConnected(admin, sleeper) && sleeper.members.isMember(worker.key))
    yield `${sleeper.name} has caught up, and still accepts ${worker.name}`;
}

/** Records of dismissed admins change nothing, whatever their version. */
function* attackersAreHarmless(history: History): Generator<string> {
  const { world, attacker } = history;
  const members = history.members();
  const [evaluate] = members;
  const dismissed = world.hosts.filter(
    ({ key, isStolen }) => isStolen && evaluate?.members.wasAdmin(key) && !evaluate.members.isAdmin(key),
  );
  if (!evaluate) return;
  for (const { key, isStolen, name } of world.hosts)
    if (isStolen && evaluate.members.isAdmin(key)) yield `${name} was dismissed, and is an admin`;
  const before = evaluate.members.isMember(attacker.accomplice);
  if (before && !history.isAccompliceKept) yield "the attacker's host is a member, and no successor listed it";
  for (const from of dismissed) {
    const termsOfAll = () => JSON.stringify(world.hosts.map(({ key }) => evaluate.members.termsOf(key)));
    const termsBefore = termsOfAll();
    const forged = { ejected: true, terms: { ...noTerms, cluster: "forged" }, revision: changesMax };
    for (const host of members) {
      const aboutAccomplice = attacker.statement(from, attacker.accomplice, { ejected: before });
      for (const payload of [aboutAccomplice, attacker.statement(from, host.key, forged)])
        host.step(world.nowMs, { kind: "merge", payload });
    }
    yield* settle(history);
    if (termsOfAll() !== termsBefore) yield `${from.name} is dismissed, and changed the terms of a host`;
    if (evaluate.members.isMember(attacker.accomplice) !== before) yield `${from.name} is dismissed, and has a say`;
    for (const host of members)
      if (!evaluate.members.isMember(host.key)) yield `${from.name} is dismissed, and ejected ${host.name}`;
  }
}

/** Another host shows each token that must not be valid. */
function* ticketsHold(history: History): Generator<string> {
  const { world, tickets } = history;
  const [evaluate] = history.members();
  if (!evaluate) return;
  for (const ticket of tickets.slice(0, 6)) {
    const isUsed = admittedBy(history, evaluate, ticket).length >= ticket.uses;
    if (!isUsed && !isCancelled(ticket, evaluate) && ticket.expiresMs >= world.nowMs) continue;
    const joiner = history.join(ticket);
    for (const member of new Set([evaluate, ...history.admins()])) world.meet(joiner, member);
    world.deliverAll();
    const isMember = evaluate.members.isMember(joiner.key) || joiner.members.isMember(joiner.key);
    if (isMember && isUsed) yield `${joiner.name} came with a token that was used`;
    if (isMember && isCancelled(ticket, evaluate)) yield `${joiner.name} came with a token that was cancelled`;
    if (isMember && ticket.expiresMs < world.nowMs) yield `${joiner.name} came with a token that had expired`;
  }
}

function isCancelled({ cancelledBy: by }: Ticket, evaluate: SimHost): boolean {
  return by?.isHonest === true && evaluate.members.isMember(by.key);
}
