/** Tests which admin honours a token for many hosts, and how ephemeral hosts leave, return and are ejected while an admin is off. */
import { expect, test } from "vitest";
import { toHex } from "../../base/bytes.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import {
  type AdmissionRequest,
  decodeAdmissionRequest,
  decodeCredentials,
  encodeAdmissionRequest,
} from "./credentials.ts";
import { signNotice } from "./notice.ts";
import type { Terms } from "./terms.ts";
import { ejection, Host, inviteOn, joined, recoveryKey, settle, unixMs, withTwoAdmins } from "./testing/host.ts";

const dayMs = 86_400_000;
const ephemeral = { ephemeralSeconds: 600 };
const robots = { name: "robots", number: 7, subnet: { address: 0x0a280000, prefixLength: 20 } };

/** Two admins and a permanent member, which all know a token of the first admin. No host reaches another one yet. */
function meshWithToken(uses: number, terms: Partial<Terms> = {}) {
  const [issuer, other, member] = withTwoAdmins();
  const token = inviteOn(issuer, uses, terms);
  settle([issuer, other, member]);
  let nowMs = 0;
  const step = (host: Host, input: Parameters<Host["members"]["step"]>[1]) =>
    host.take(host.members.step(nowMs, input));
  /** After `ms`, these hosts reach each other and no other host. */
  const together = (hosts: readonly Host[], ms = 0) => {
    nowMs += ms;
    for (const host of hosts) {
      step(host, { kind: "unix-time", unixMs: unixMs + nowMs });
      step(host, { kind: "peers", present: new Set(hosts.map(({ key }) => key)) });
    }
  };
  const deliver = (to: Host, request: AdmissionRequest) =>
    step(to, { kind: "unicast", source: member.key, payload: encodeAdmissionRequest(request) });
  /** The host dials the admin until it has the answer. Returns whether the admin has admitted it. */
  const dial = (host: Host, admin: Host) => {
    step(admin, { kind: "credentials", peer: host.key, name: host.name, credentials: host.members.credentials() });
    host.exchange(admin);
    return admin.members.isMember(host.key);
  };
  const newHost = (number: number, name = `h${number}`) => new Host(number, { join: token, name });
  const worker = (number: number, admin: Host) => {
    const host = newHost(number);
    expect(dial(host, admin)).toBe(true);
    return host;
  };
  /** Returns the request that the host sends. */
  const powerOff = (host: Host, admin: Host) => {
    together([host, admin], 1_000);
    step(host, { kind: "request", request: 1, body: { kind: "depart" } });
    return lastRequestOf(host);
  };
  return { issuer, other, member, token, together, deliver, dial, newHost, worker, powerOff };
}

function lastRequestOf(host: Host): AdmissionRequest {
  return decodeAdmissionRequest(host.sent.findLast((output) => output.kind === "unicast")!.payload)!;
}

const usedOn = (admin: Host) => admin.members.status().invitations.at(-1)?.used;

test.each([
  [1, false],
  [2, true],
])("while its issuer is off, another admin honours a token for %i hosts: %s", (uses, isHonoured) => {
  const { other, dial, newHost } = meshWithToken(uses, ephemeral);
  expect(dial(newHost(4), other)).toBe(isHonoured);
});

test("a member passes a request to the issuer, or in its absence to another admin", () => {
  const { issuer, other, member, together, dial, newHost } = meshWithToken(2);
  const askedAmong = (...admins: Host[]) => {
    together([member, ...admins]);
    dial(newHost(4), member);
    return member.sent.findLast((output) => output.kind === "unicast")?.to;
  };
  expect([askedAmong(issuer, other), askedAmong(other)]).toEqual([issuer.key, other.key]);
});

test("another admin refuses a token that has expired or was cancelled, or whose issuer was dismissed", () => {
  const refusalAfter = (change: (mesh: ReturnType<typeof meshWithToken>) => unknown) => {
    const mesh = meshWithToken(2);
    change(mesh);
    const host = mesh.newHost(4);
    return [mesh.dial(host, mesh.other), mesh.other.members.whyRefuse(host.key, host.members.credentials())];
  };
  expect(refusalAfter(({ together, other }) => together([other], 10 * dayMs))).toEqual([false, "invitation-expired"]);
  const cancelled = refusalAfter(({ issuer, other }) => {
    issuer.request({ kind: "cancel-invitation", invitation: issuer.members.status().invitations.at(-1)!.invitation });
    other.exchange(issuer);
  });
  const dismissed = refusalAfter(({ issuer, other }) =>
    other.request({ kind: "recover", recoveryKey, dismiss: [issuer.key] }),
  );
  for (const refusal of [cancelled, dismissed]) expect(refusal).toEqual([false, "invitation-invalid"]);
});

test("each side of a partition fills the free places once, and the excess is counted afterwards", () => {
  const { issuer, other, dial, newHost, worker } = meshWithToken(3);
  worker(4, issuer);
  other.exchange(issuer);
  const admittedBy = (admin: Host, numbers: number[]) => numbers.map((number) => dial(newHost(number), admin));
  expect(admittedBy(issuer, [5, 6, 7])).toEqual([true, true, false]);
  expect(admittedBy(other, [8, 9, 10])).toEqual([true, true, false]);
  settle([issuer, other]);
  expect([usedOn(issuer), usedOn(other), dial(newHost(11), issuer)]).toEqual([5, 5, false]);
});

test("a host that both sides admit takes one place, and two hosts with one name both stay", () => {
  const { issuer, other, dial, newHost } = meshWithToken(3);
  for (const admin of [issuer, other]) dial(newHost(4), admin);
  dial(newHost(5, "worker"), issuer);
  dial(newHost(6, "worker"), other);
  settle([issuer, other]);
  expect([usedOn(issuer), other.states().slice(3)]).toEqual([3, ["h4 member", "worker member", "worker member"]]);
});

test("an admin waits for the other's admissions after its launch, and after the other has appeared", () => {
  const { issuer, other, together, dial, newHost } = meshWithToken(5);
  issuer.launch();
  const admitsAfter = (ms: number, number: number, ...others: Host[]) => {
    together([issuer, ...others], ms);
    return dial(newHost(number), issuer);
  };
  expect([admitsAfter(9_000, 4), admitsAfter(1_000, 4)]).toEqual([false, true]);
  expect([admitsAfter(0, 5, other), admitsAfter(3_000, 5, other)]).toEqual([false, true]);
});

test("a host leaves through any admin, and returns through another one with its name and its later terms", () => {
  const { issuer, other, together, deliver, dial, worker, powerOff } = meshWithToken(2, ephemeral);
  const host = worker(4, issuer);
  issuer.request({ kind: "confine", peer: host.key, name: host.name, networks: [robots] });
  issuer.request({ kind: "rename", peer: host.key, name: "robot" });
  settle([issuer, other, host]);
  deliver(other, powerOff(host, other));
  expect([usedOn(other), other.states().length]).toEqual([0, 3]);
  host.sent = [];
  host.exchange(other);
  expect(host.sent).toContainEqual({ kind: "reply", request: 1, reply: { ok: true, done: true } });
  expect(dial(host, other), "before its next launch").toBe(false);

  issuer.exchange(other);
  host.launch();
  together([issuer], 1_000);
  expect(dial(host, issuer)).toBe(true);
  other.exchange(issuer);
  const { members } = other;
  expect([members.isMember(host.key), members.nameOf(host.key), members.termsOf(host.key).networks]).toEqual([
    true,
    "robot",
    [robots],
  ]);
});

test("a host that has left waits while its token is full, and takes a new token without a reset", () => {
  const { issuer, together, deliver, dial, worker, powerOff } = meshWithToken(1, { ...ephemeral, networks: [robots] });
  const host = worker(4, issuer);
  deliver(issuer, powerOff(host, issuer));
  worker(5, issuer);
  host.launch();
  together([issuer], 1_000);
  expect(dial(host, issuer)).toBe(false);
  expect(issuer.members.whyRefuse(host.key, host.members.credentials())).toBe("invitation-invalid");
  host.launch({ join: inviteOn(issuer, 2, {}, 21) });
  expect(dial(host, issuer)).toBe(true);
  expect(issuer.members.termsOf(host.key)).toMatchObject({ ...ephemeral, networks: [robots] });
  expect(issuer.members.status().invitations.map(({ used }) => used)).toEqual([2, 1, 1]);
});

test("an ejected host does not return, although it left before the ejection arrived", () => {
  const { issuer, other, together, deliver, dial, worker, powerOff } = meshWithToken(2, ephemeral);
  const host = worker(4, issuer);
  other.exchange(issuer);
  issuer.request({ ...ejection(host), keepsToken: true });
  deliver(other, powerOff(host, other));
  other.exchange(issuer);
  host.launch();
  together([other], 1_000);
  expect(dial(host, other)).toBe(false);
});

test("only its own key makes a host leave, and only an ephemeral host", () => {
  const { issuer, member, deliver, worker, powerOff } = meshWithToken(2, ephemeral);
  const host = worker(4, issuer);
  const request = powerOff(host, issuer);
  const notice = signNotice(crypto, member.identity, recoveryKey.key, { sequence: 1, leaves: true });
  for (const peer of [host.key, member.key]) deliver(issuer, { ...request, peer, notice });
  expect([host, member].map(({ key }) => issuer.members.isMember(key))).toEqual([true, true]);
  expect([member.members.leavesAtPowerOff(), member.request({ kind: "depart" })]).toEqual([false, "NOT_A_MEMBER"]);
});

test("a request without a notice changes nothing for an ephemeral member", () => {
  const { issuer, deliver, worker, powerOff } = meshWithToken(2, ephemeral);
  const host = worker(4, issuer);
  deliver(issuer, { ...powerOff(host, issuer), notice: undefined });
  expect([issuer.members.isMember(host.key), usedOn(issuer)]).toEqual([true, 1]);
});

test("a second notice of leaving does not bring back a host that has left", () => {
  const { issuer, deliver, worker, powerOff } = meshWithToken(2, ephemeral);
  const host = worker(4, issuer);
  const request = powerOff(host, issuer);
  deliver(issuer, request);
  const notice = signNotice(crypto, host.identity, recoveryKey.key, { sequence: 3, leaves: true });
  deliver(issuer, { ...request, notice });
  expect(issuer.members.isMember(host.key)).toBe(false);
});

test("a notice that no admin received is void after the next launch", () => {
  const { issuer, together, deliver, worker, powerOff } = meshWithToken(2, ephemeral);
  const host = worker(4, issuer);
  const withheld = powerOff(host, issuer);
  host.launch();
  together([host, issuer], 2_000);
  deliver(issuer, lastRequestOf(host));
  together([host, issuer], 2_000);
  deliver(issuer, withheld);
  expect(issuer.members.isMember(host.key)).toBe(true);
});

test("a token for one host stays exact when another admin has the oldest record about a host that has left", () => {
  const { issuer, other, together, deliver, worker, powerOff } = meshWithToken(1, ephemeral);
  const host = worker(4, issuer);
  for (const admin of [other, issuer]) {
    settle([issuer, other, host]);
    together([admin], 1_000);
    admin.request({ kind: "rename", peer: host.key, name: `robot-${admin.name}` });
  }
  settle([issuer, other, host]);
  deliver(issuer, powerOff(host, issuer));
  worker(5, issuer);
  host.launch();
  together([host, other], 2_000);
  deliver(other, lastRequestOf(host));
  issuer.exchange(other);
  expect([usedOn(issuer), issuer.members.isMember(host.key)]).toEqual([1, false]);
});

test("an admin lets a host return once a second at most, and leave at any time", () => {
  const { issuer, together, deliver, worker, powerOff } = meshWithToken(2, ephemeral);
  const host = worker(4, issuer);
  const request = powerOff(host, issuer);
  const send = (sequence: number, leaves: boolean) => {
    deliver(issuer, { ...request, notice: signNotice(crypto, host.identity, recoveryKey.key, { sequence, leaves }) });
    return issuer.members.isMember(host.key);
  };
  expect([send(1, true), send(2, false)]).toEqual([false, false]);
  together([issuer], 1_000);
  expect([send(2, false), send(3, true)]).toEqual([true, false]);
});

test("another admin ejects a vanished host only while it reaches most members, and not its admin", () => {
  const { issuer, other, member, token, together } = meshWithToken(5, ephemeral);
  const [vanished, second] = [joined(4, token, issuer), joined(5, token, issuer)];
  other.exchange(issuer);
  const isMemberAfterItsTime = (...present: Host[]) => {
    together([other, ...present]);
    together([other], 600_000);
    return other.members.isMember(vanished.key);
  };
  expect(isMemberAfterItsTime(member)).toBe(true);
  expect(isMemberAfterItsTime(member, issuer)).toBe(true);
  expect(isMemberAfterItsTime(member, second)).toBe(false);
  expect(usedOn(other)).toBe(1);
});

/** The issuer has admitted a host, and the other admin has ejected it in the issuer's absence. */
function ejectedBySubstitute() {
  const mesh = meshWithToken(5, ephemeral);
  const { issuer, other, member, token, together } = mesh;
  const [vanished, second] = [joined(4, token, issuer), joined(5, token, issuer)];
  other.exchange(issuer);
  together([other, member, second]);
  together([other, member, second], 600_000);
  expect(other.states()).toContain("h4 removed");
  const takersAfterTwoDays = () => {
    together([issuer], 2 * dayMs);
    together([other]);
    return [issuer, other].filter(({ members }) => members.mayTakeOver(vanished.key)).map(({ name }) => name);
  };
  return { ...mesh, takersAfterTwoDays };
}

test("of two admins that both eject a host, only the one that admitted it takes its addresses", () => {
  const { issuer, member, together, takersAfterTwoDays } = ejectedBySubstitute();
  together([issuer, member]);
  together([issuer, member], 600_000);
  expect([issuer.states().includes("h4 removed"), takersAfterTwoDays()]).toEqual([true, ["h1"]]);
});

test("the addresses wait for the admin that admitted the host, or for its dismissal", () => {
  const returned = ejectedBySubstitute();
  expect(returned.takersAfterTwoDays()).toEqual([]);
  returned.issuer.exchange(returned.other);
  expect(returned.takersAfterTwoDays()).toEqual(["h1"]);

  const { issuer, other, takersAfterTwoDays } = ejectedBySubstitute();
  other.request({ kind: "recover", recoveryKey, dismiss: [issuer.key] });
  expect(takersAfterTwoDays()).toEqual(["h2"]);
});

/** A host that has left through the issuer, with backups of both from before that. Its token is valid for 10 days. */
function departedHost() {
  const mesh = meshWithToken(5, ephemeral);
  const { issuer, other, member, together, deliver, worker, powerOff, newHost } = mesh;
  const { invitation, time } = decodeCredentials(newHost(4).members.credentials());
  const [living, host] = [worker(5, issuer), worker(4, issuer)];
  settle([issuer, other, member]);
  const backups = new Map([issuer, host].map((each) => [each, new Map(each.disk)]));
  const restore = (each: Host) => {
    each.disk = new Map(backups.get(each));
    each.launch();
  };
  /** The admins run for some days. `member` hears nothing of it. */
  const passDays = (days: number, admins = [issuer, other]) => {
    together([...admins, living]);
    together([...admins, living], days * dayMs);
    for (const from of admins) for (const to of [...admins, living]) to.exchange(from);
  };
  const notice = powerOff(host, issuer);
  deliver(issuer, notice);
  const firstRequest = { peer: host.key, name: host.name, ...invitation!, time };
  return { ...mesh, living, host, restore, passDays, firstRequest };
}

test("after a week no store has a trace of a departed host, and an older living host stays", () => {
  const { issuer, other, living, host, passDays } = departedHost();
  const traces = ({ disk }: Host) =>
    [...disk].filter(([key, value]) => key.includes("grace-end") || toHex(value).includes(host.key)).length;
  passDays(6);
  expect([issuer, other].map(traces)).toEqual([2, 1]);
  passDays(1);
  expect([issuer, other].map(traces)).toEqual([0, 0]);
  expect(other.launch().isMember(living.key)).toBe(true);
});

test("an admin forgets no host that the ring needs, and none while it is alone or unsure of its ring", () => {
  const { issuer, host, together, passDays } = departedHost();
  together([issuer]);
  together([issuer], 8 * dayMs);
  const isKnownWith = (needed: Host["neededByRing"]) => {
    issuer.neededByRing = needed;
    passDays(1);
    return issuer.members.wasMember(host.key);
  };
  expect([new Set([host.key]), undefined, new Set([])].map(isKnownWith)).toEqual([true, true, false]);
});

test("a forgotten host's backup gets in neither directly nor through a host that was offline for a year", () => {
  const { issuer, member, host, restore, passDays, dial } = departedHost();
  passDays(365);
  restore(host);
  const credentials = host.members.credentials();
  expect([member, issuer].map(({ members }) => members.whyRefuse(host.key, credentials))).toEqual([
    undefined,
    "not-a-member",
  ]);
  host.meet(issuer);
  const proof = issuer.members.refusalProof(host.key, credentials);
  host.take(host.members.step(0, { kind: "credentials", peer: issuer.key, name: "", credentials: proof }));
  expect(host.members.isMember(host.key), "the refusal tells the host").toBe(false);
  issuer.exchange(member);
  member.exchange(issuer);
  expect([dial(host, issuer), dial(host, member)]).toEqual([false, false]);
  expect([member.members.formerMembers(), member.members.missedDepartureOf(host.key)]).toEqual([[host.key], true]);
});

test("a restored admin revives a forgotten host neither by a renewal nor by a newer floor", () => {
  const { issuer, other, host, restore, passDays, together, deliver, firstRequest } = departedHost();
  passDays(365);
  restore(issuer);
  together([issuer, host]);
  deliver(issuer, {
    ...firstRequest,
    notice: signNotice(crypto, host.identity, recoveryKey.key, { sequence: 9, leaves: false }),
  });
  // The admin ejects its other ephemeral host and forgets it, with a floor that keeps `host`.
  for (const days of [1, 8]) together([issuer, host], days * dayMs);
  expect(issuer.states().slice(3)).toEqual(["h4 member"]);
  for (let round = 0; round < 2; round++) settle([other, issuer]);
  expect([issuer, other].map(({ members }) => members.isMember(host.key))).toEqual([false, false]);
});

const changesOf = ({ key: peer, name }: Host) =>
  ({
    rename: { kind: "rename", peer, name: "robot" },
    confine: { kind: "confine", peer, name, networks: [robots] },
  }) as const;

test.each([
  ["rename", "restored"],
  ["confine", "restored"],
  ["rename", "recovered"],
  ["confine", "recovered"],
] as const)("host %s on an outdated, %s admin does not readmit a forgotten host", (command, how) => {
  const { issuer, other, member, host, restore, passDays, together } = departedHost();
  passDays(365);
  const stale = how === "restored" ? issuer : member;
  if (how === "restored") restore(issuer);
  together([stale, host], 1_000);
  if (how === "recovered") stale.request({ kind: "recover", recoveryKey, dismiss: [] });
  expect(stale.request(changesOf(host)[command])).toBe("done");
  other.exchange(stale);
  stale.exchange(other);
  expect([other, stale].map(({ members }) => members.isMember(host.key))).toEqual([false, false]);
  other.request({ kind: "recover", recoveryKey, dismiss: [issuer.key] });
  expect(other.launch().isMember(host.key), "once the floor's author is dismissed").toBe(false);
});

test.each(["rename", "confine"] as const)("after host %s, a living host outlasts floors and its admin", (command) => {
  const { issuer, other, living, host, passDays } = departedHost();
  issuer.request(changesOf(living)[command]);
  passDays(8);
  expect([other.members.wasMember(host.key), other.members.isMember(living.key)]).toEqual([false, true]);
  other.request({ kind: "recover", recoveryKey, dismiss: [issuer.key] });
  expect(other.members.isMember(living.key)).toBe(true);
});

test("a successor names the absent ephemeral hosts that it adopts", () => {
  const { issuer, member, living, together } = departedHost();
  together([member, living]);
  member.request({ kind: "recover", recoveryKey, dismiss: [issuer.key] });
  expect(member.sent.at(-1)).toMatchObject({ reply: { warnings: [expect.stringContaining("time out: h4. ")] } });
});

test("a forgotten host returns with a valid token and a correct clock, but not by a replayed request", () => {
  const { issuer, host, passDays, together, deliver, dial, firstRequest } = departedHost();
  passDays(8);
  const redated = { ...firstRequest.time!, seconds: (unixMs + 8 * dayMs) / 1_000 };
  for (const time of [firstRequest.time, redated, undefined]) deliver(issuer, { ...firstRequest, time });
  expect(issuer.members.wasMember(host.key)).toBe(false);
  host.launch();
  together([host]);
  expect(issuer.members.whyRefuse(host.key, host.members.credentials())).toBe("admission-pending");
  expect(dial(host, issuer)).toBe(true);
});

test.each([-365, 365])("a host whose clock is off by %i days joins by a challenge, which works only once", (days) => {
  const { issuer, passDays, dial, deliver, powerOff } = departedHost();
  passDays(8);
  const robot = new Host(6, { join: inviteOn(issuer, 5, ephemeral, 21) });
  const first = robot.launch({}, unixMs + days * dayMs).credentials();
  expect([dial(robot, issuer), issuer.members.whyRefuse(robot.key, first)]).toEqual([false, "admission-pending"]);
  const credentials = issuer.members.refusalProof(robot.key, first);
  robot.take(robot.members.step(0, { kind: "credentials", peer: issuer.key, name: "", credentials }));
  const second = robot.members.credentials();
  expect(dial(robot, issuer)).toBe(true);

  deliver(issuer, powerOff(robot, issuer));
  passDays(8);
  const { invitation, time } = decodeCredentials(second);
  const current = decodeCredentials(issuer.members.refusalProof(robot.key, second)).challenge!;
  for (const challenge of [time!.challenge, current])
    deliver(issuer, { peer: robot.key, name: robot.name, ...invitation!, time: { ...time!, challenge } });
  expect([current.length, issuer.members.wasMember(robot.key)]).toEqual([32, false]);
});

test("a host that the mesh remembers returns although its clock has stood still", () => {
  const { issuer, host, worker, powerOff, passDays, deliver, dial } = departedHost();
  const robot = worker(6, issuer);
  deliver(issuer, powerOff(robot, issuer));
  issuer.neededByRing = new Set([robot.key]);
  passDays(8);
  expect([host, robot].map(({ key }) => issuer.members.wasMember(key))).toEqual([false, true]);
  expect(issuer.members.whyRefuse(robot.key, robot.launch().credentials())).toBe("admission-pending");
  expect(dial(robot, issuer)).toBe(true);
});

test.each(["ejected", "ejected after its timeout", "confined"])(
  "a host that a user %s is never forgotten",
  (action) => {
    const { issuer, worker, passDays } = departedHost();
    const host = worker(6, issuer);
    if (action === "ejected after its timeout") passDays(1);
    if (action === "confined") issuer.request({ kind: "confine", peer: host.key, name: host.name, networks: [robots] });
    else issuer.request({ ...ejection(host), releaseSeconds: 86_400, keepsToken: true });
    for (const days of [1, 365]) passDays(days);
    expect(issuer.states()).toContain("h6 removed");
  },
);

test("the statement that replaces a user's ejection is kept too, because the ejection could be replayed", () => {
  const { issuer, worker, passDays } = departedHost();
  const host = worker(6, issuer);
  issuer.request({ ...ejection(host), keepsToken: true });
  issuer.request({ kind: "admit", peer: host.key, name: host.name });
  for (const days of [1, 365]) passDays(days);
  expect(issuer.states()).toContain("h6 removed");
});

test("an ejection stays until the admin that admitted the host has voided its admission", () => {
  const { issuer, other, member, together } = ejectedBySubstitute();
  together([other, member], 365 * dayMs);
  expect(other.states()).toContain("h4 removed");
  for (let week = 0; week < 4; week++) {
    together([issuer, other, member], 7 * dayMs);
    issuer.exchange(other);
    other.exchange(issuer);
    expect(other.states()).not.toContain("h4 member");
  }
  expect(other.states()).not.toContain("h4 removed");
});

test("a dismissed admin's second appointment does not revive the hosts that its successor has forgotten", () => {
  const { issuer, other, member, host, passDays } = departedHost();
  const admission = decodeCredentials(host.members.credentials()).records;
  other.exchange(issuer);
  other.request({ kind: "recover", recoveryKey, dismiss: [issuer.key] });
  for (const days of [0, 8]) passDays(days);
  for (const each of [issuer, other]) each.launch({}, unixMs + 9 * dayMs);
  expect(issuer.request({ kind: "recover", recoveryKey, dismiss: [] })).toBe("done");
  other.exchange(issuer);
  other.take(other.members.step(0, { kind: "merge", payload: admission }));
  expect([host, member].map(({ key }) => other.members.wasMember(key))).toEqual([false, true]);
});
