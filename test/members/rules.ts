/** The invariants of a mesh whose network works again, whatever happened before. */
import { shuffled } from "../../base/random.ts";
import { authorOf, decodeRecords, encodeRecords, envelopeBytes } from "../../gossip/signed-record.ts";
import { decodeStatement, membersKindName } from "../../mesh/members/statement.ts";
import { History, type Ticket } from "./history.ts";
import { SimHost } from "./sim-host.ts";
import type { SimWorld } from "./sim-world.ts";

/** In each, all hosts meet. */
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
  yield* settle(history);
  if (dismissStolen(history)) yield* settle(history);
  yield* hostsAgree(history);
  yield* promisesHold(history);
  yield* attackersAreHarmless(history);
  yield* ejectionsHold(world);
  yield* ticketsHold(history);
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
      if (ejected && host.members.whyRefuse(one.peer, ejected.members.credentials()) !== "ejected")
        yield `${host.name} knows that ${ejected.name} is ejected, and does not refuse it`;
    }
  }
}

/** Exchanges end within a bounded number of rounds. */
function* settle(history: History): Generator<string> {
  const { world } = history;
  for (let round = 0; round < roundsMax; round++) {
    const [delivered, before] = [world.delivered, world.hosts.map(digestOf)];
    while (world.inFlight > 0) world.deliver(world.inFlight);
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

function recordsOf({ members }: SimHost): number {
  const digest = members.channelState.digest();
  return new DataView(digest.buffer, digest.byteOffset).getUint32(8 + 2);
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

function* promisesHold(history: History): Generator<string> {
  const { ejections, unreliable, vouched, accused, pardoned, tickets } = history;
  const [judge] = history.members();
  if (!judge) return;
  for (const [host, admin] of [...ejections.values()].filter((entry) => !history.forgotten.has(entry))) {
    const isInForce = admin.isHonest && judge.members.isAdmin(admin.key) && !unreliable.has(admin);
    if (isInForce && judge.members.isMember(host.key) && !judge.members.isAdmin(host.key))
      yield `${host.name} is a member, although ${admin.name} ejected it`;
  }
  const counts = (admin: SimHost) => admin.isHonest && judge.members.isAdmin(admin.key) && !unreliable.has(admin);
  for (const [admin, members] of vouched)
    for (const host of members)
      if (counts(admin) && !accused.has(host) && host.isHonest && !judge.members.isMember(host.key))
        yield `${host.name} was a member for ${admin.name}, and nobody ejected it`;
  for (const [admin, outcasts] of history.outcasts)
    for (const host of outcasts)
      if (counts(admin) && !pardoned.has(host) && judge.members.isMember(host.key))
        yield `${host.name} was ejected for ${admin.name}, and is back`;
  for (const { uses, terms, isExcused, joiners } of tickets) {
    const admitted = joiners.filter((host) => !accused.has(host) && judge.members.isMember(host.key));
    if (!isExcused && admitted.length > uses)
      yield `a token for ${uses} admitted ${admitted.map(({ name }) => name).join(" ")}`;
    // An admin may eject and pardon a key that its token never admitted. That is an admission without a token.
    const cameByKey = (host: SimHost) =>
      pardoned.has(host) && !judge.members.status().hosts.find(({ peer }) => peer === host.key)?.invitation;
    for (const { key, name } of terms.networks ? joiners.filter((host) => !cameByKey(host)) : [])
      if (judge.members.mayUseNetwork(key, 0) && !judge.members.wasAdmin(key))
        yield `${name} was confined, and may use the default network`;
  }
}

/** Records of dismissed admins change nothing, whatever their version. */
function* attackersAreHarmless(history: History): Generator<string> {
  const { world, attacker } = history;
  const members = history.members();
  const [judge] = members;
  const dismissed = world.hosts.filter(
    ({ key, isStolen }) => isStolen && judge?.members.wasAdmin(key) && !judge.members.isAdmin(key),
  );
  if (!judge) return;
  for (const { key, isStolen, name } of world.hosts)
    if (isStolen && judge.members.isAdmin(key)) yield `${name} was dismissed, and is an admin`;
  const before = judge.members.isMember(attacker.accomplice);
  if (before && !history.isAccompliceKept) yield "the attacker's host is a member, and no successor listed it";
  for (const from of dismissed) {
    for (const host of members) {
      host.step(world.nowMs, { kind: "merge", payload: attacker.statement(from, attacker.accomplice, before) });
      host.step(world.nowMs, { kind: "merge", payload: attacker.statement(from, host.key, true) });
    }
    yield* settle(history);
    if (judge.members.isMember(attacker.accomplice) !== before) yield `${from.name} is dismissed, and has a say`;
    for (const host of members)
      if (!judge.members.isMember(host.key)) yield `${from.name} is dismissed, and ejected ${host.name}`;
  }
}

/** Another host shows each token that must not be valid. */
function* ticketsHold(history: History): Generator<string> {
  const { world, tickets, accused } = history;
  const [judge] = history.members();
  if (!judge) return;
  for (const ticket of tickets.slice(0, 6)) {
    const isUsed =
      ticket.joiners.filter((host) => !accused.has(host) && judge.members.isMember(host.key)).length >= ticket.uses;
    if (!isUsed && !isCancelled(ticket, judge) && ticket.expiresMs >= world.nowMs) continue;
    const joiner = history.join(ticket);
    for (const member of new Set([judge, ...history.admins()])) world.meet(joiner, member);
    while (world.inFlight > 0) world.deliver(world.inFlight);
    const isMember = judge.members.isMember(joiner.key) || joiner.members.isMember(joiner.key);
    if (isMember && isUsed) yield `${joiner.name} came with a token that was used`;
    if (isMember && isCancelled(ticket, judge)) yield `${joiner.name} came with a token that was cancelled`;
    if (isMember && ticket.expiresMs < world.nowMs) yield `${joiner.name} came with a token that had expired`;
  }
}

function isCancelled({ cancelledBy: by }: Ticket, judge: SimHost): boolean {
  return by?.isHonest === true && judge.members.isMember(by.key);
}
