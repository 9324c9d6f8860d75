/** Histories of a mesh: invitations, ejections, admins, passwords and clusters. */
import { expect, test } from "vitest";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { decodeAdmissionRequest, encodeAdmissionRequest } from "./credentials.ts";
import type { MembersRequest } from "./members-types.ts";
import { passwordKeyOf } from "./password.ts";
import { noTerms } from "./terms.ts";
import {
  ejection,
  Host,
  invite,
  inviteOn,
  joined,
  recoveryKey,
  settle,
  unixMs,
  withTwoAdmins,
} from "./testing/host.ts";

test("a host with a token is admitted by the admin that it dials, and keeps its membership over a restart", () => {
  const admin = new Host(1, { found: recoveryKey });
  const joiner = new Host(2, { join: invite(admin) });
  expect(joiner.meet(admin)).toEqual(["admission-pending", "admission-pending"]);
  expect(joiner.meet(admin)).toEqual([undefined, undefined]);
  joiner.exchange(admin);
  expect(joiner.launch().isMember(joiner.key)).toBe(true);
  joiner.members.step(0, { kind: "peers", present: new Set([admin.key, joiner.key]) });
  expect(joiner.members.status().adminHeardMs).toBe(0);
  const hosts = admin.launch().status().hosts;
  expect(hosts.map(({ at }) => at)).toEqual([unixMs / 1_000, unixMs / 1_000]);
  expect(hosts.map(({ name, state }) => `${name} ${state}`).toSorted()).toEqual(["h1 admin", "h2 member"]);
});

test("a restarted host does not call an admin reachable until it has more than a stale link to it", () => {
  const admin = new Host(1, { found: recoveryKey });
  const member = joined(2, invite(admin), admin);
  member.exchange(admin);
  member.stale.add(admin.key);
  member.launch().step(0, { kind: "peers", present: new Set([admin.key, member.key]) });
  expect(member.members.status().adminHeardMs).toBeUndefined();
  member.stale.clear();
  expect(member.members.status().adminHeardMs).toBe(0);
});

test("a host whose invitation expired before an admin answered joins with another one", () => {
  const admin = new Host(1, { found: recoveryKey });
  const joiner = new Host(2, { join: invite(admin) });
  admin.launch({}, unixMs + 7_200_000);
  expect(joiner.meet(admin)[1]).toBe("invitation-expired");
  joiner.launch({ join: invite(admin, 1, new Uint8Array(16).fill(8)) });
  joiner.meet(admin);
  expect(joiner.meet(admin)).toEqual([undefined, undefined]);
  joiner.exchange(admin);
  const state = new Map(joiner.disk);
  joiner.launch({ join: invite(admin, 1, new Uint8Array(16).fill(9)) });
  expect(joiner.disk).toEqual(state);
  expect(joiner.members.isMember(joiner.key)).toBe(true);
});

test("a token for one host admits no second one, and a stranger without a token is refused", () => {
  const admin = new Host(1, { found: recoveryKey });
  const join = invite(admin);
  new Host(2, { join }).meet(admin);
  const second = new Host(3, { join });
  expect(second.meet(admin)[1]).toBe("invitation-invalid");
  expect(admin.members.isMember(second.key)).toBe(false);
  const stranger = new Host(4);
  expect(stranger.meet(admin)[1]).toBe("not-a-member");
});

test("a member that is no admin passes the request on to the issuer", () => {
  const admin = new Host(1, { found: recoveryKey });
  const member = new Host(2, { join: invite(admin) });
  member.meet(admin);
  const join = invite(admin, 1, new Uint8Array(16).fill(8));
  member.exchange(admin);
  const joiner = new Host(3, { join });
  expect(joiner.meet(member)[1]).toBe("admission-pending");
  const request = member.sent.find((output) => output.kind === "unicast");
  expect(request?.to).toBe(admin.key);
  if (request) admin.take(admin.members.step(0, { kind: "unicast", source: member.key, payload: request.payload }));
  expect(admin.members.isMember(joiner.key)).toBe(true);
});

test("an ejected host is refused by all that know of it, with the records that say so; its invitation is cancelled", () => {
  const admin = new Host(1, { found: recoveryKey });
  const join = invite(admin, 10);
  const [first, second] = [new Host(2, { join }), new Host(3, { join })];
  for (const host of [first, second]) {
    host.meet(admin);
    host.exchange(admin);
  }
  expect(admin.request({ kind: "eject", peer: first.key, name: "h2", releaseSeconds: 0 })).toBe("done");
  second.exchange(admin);
  expect(second.members.whyRefuse(first.key, first.members.credentials())).toBe("removed");
  const credentials = second.members.refusalProof(first.key);
  first.take(first.members.step(0, { kind: "credentials", peer: second.key, name: "h3", credentials }));
  expect(first.members.isMember(first.key)).toBe(false);
  // Without an admin it cannot know whether the invitation is cancelled or new.
  expect(new Host(4, { join }).meet(second)[1]).toBe("admission-pending");
  second.members.step(0, { kind: "peers", present: new Set([admin.key]) });
  expect(new Host(4, { join }).meet(second)[1]).toBe("invitation-invalid");
  expect(second.request({ kind: "eject", peer: admin.key, name: "h1", releaseSeconds: 0 })).toBe("NOT_AN_ADMIN");
});

test("while no admin is reachable, refusals name the recovery", () => {
  const admin = new Host(1, { found: recoveryKey });
  const home = new Host(2, { join: invite(admin) });
  home.meet(admin);
  admin.wait();
  home.exchange(admin);
  const refusal = (body: MembersRequest) => {
    const code = home.request(body);
    return [code, /weave admin (add|rm)/.test(JSON.stringify(home.sent.findLast(({ kind }) => kind === "reply")))];
  };
  const invitation = { kind: "invite", secret: new Uint8Array(16), uses: 1, seconds: 60 } as const;
  const removal = { kind: "eject", peer: admin.key, name: "h1", releaseSeconds: 0 } as const;
  home.members.step(0, { kind: "peers", present: new Set([admin.key]) });
  expect(refusal(invitation)).toEqual(["NOT_AN_ADMIN", false]);
  expect(refusal(removal)).toEqual(["NOT_AN_ADMIN", false]);
  home.members.step(0, { kind: "peers", present: new Set() });
  expect(refusal(invitation)).toEqual(["NOT_AN_ADMIN", true]);
  // At this code `weave host rm` asks for the phrase, and continues with the next two requests.
  expect(refusal(removal)).toEqual(["HOST_IS_ADMIN", true]);
  expect(home.request({ kind: "recover", recoveryKey, dismiss: [admin.key] })).toBe("done");
  expect(home.request(removal)).toBe("done");
  expect(home.request(invitation)).toBe("done");
});

test("the recovery key makes another admin; the hosts of the dismissed one stay", () => {
  const admin = new Host(1, { found: recoveryKey });
  const join = invite(admin, 10);
  const [first, second] = [new Host(2, { join }), new Host(3, { join })];
  for (const host of [first, second, first]) {
    host.meet(admin);
    host.exchange(admin);
  }
  const wrong = deriveIdentity(crypto, new Uint8Array(32).fill(98));
  const dismiss = [admin.key];
  expect(first.request({ kind: "recover", recoveryKey: wrong, dismiss })).toBe("RECOVERY_PHRASE_WRONG");
  expect(first.request({ kind: "recover", recoveryKey, dismiss })).toBe("done");
  for (const host of [admin, second]) {
    host.exchange(first);
    // The new admin's statements about hosts arrive before the dismissal takes effect.
    expect(host.members.isAdmin(admin.key)).toBe(true);
    host.wait();
    expect([first, second, admin].map(({ key }) => host.members.isMember(key))).toEqual([true, true, true]);
    expect([first, second, admin].map(({ key }) => host.members.isAdmin(key))).toEqual([true, false, false]);
  }
  expect(second.meet(first)).toEqual([undefined, undefined]);
});

test("of two admins that dismiss each other on two sides of a partition one stays, and so do all members", () => {
  const hosts = withTwoAdmins();
  const [first, second] = hosts;
  expect(first.request({ kind: "recover", recoveryKey, dismiss: [second.key] })).toBe("done");
  expect(second.request({ kind: "recover", recoveryKey, dismiss: [first.key] })).toBe("done");
  for (let round = 0; round < 3; round++)
    for (const host of hosts) {
      for (const other of hosts) if (other !== host) host.exchange(other);
      host.take(host.members.step(10_000 * (round + 1), { kind: "wake" }));
    }
  for (const { members } of hosts) {
    expect(hosts.filter(({ key }) => members.isAdmin(key)).length).toBeGreaterThan(0);
    expect(hosts.filter(({ key }) => members.isMember(key))).toEqual(hosts);
  }
});

test("an ejection holds although the admin's disk was restored to an older copy", () => {
  const [first, , member] = withTwoAdmins();
  const copy = new Map(first.disk);
  const eject = { kind: "eject", peer: member.key, name: "h3", releaseSeconds: 0 } as const;
  const admit = { kind: "admit", peer: member.key, name: "h3" } as const;
  for (const body of [eject, admit, eject, admit]) expect(first.request(body)).toBe("done");
  member.exchange(first);
  first.disk = copy;
  first.launch({}, unixMs + 1_000);
  expect(first.request(eject)).toBe("done");
  first.exchange(member);
  expect(first.members.isMember(member.key)).toBe(false);
});

test("a stolen admin that learns of its dismissal cannot make another admin keep its last records", () => {
  const [stolen, other, successor] = withTwoAdmins();
  const accomplice = new Host(4);
  successor.request({ kind: "recover", recoveryKey, dismiss: [stolen.key] });
  other.exchange(successor);
  stolen.request({ kind: "admit", peer: accomplice.key, name: "h4", isNewKey: true });
  other.exchange(stolen);
  expect(other.members.isMember(accomplice.key)).toBe(true);
  other.wait();
  expect(other.states()).toEqual(["h1 member", "h2 admin", "h3 admin"]);
});

test("a host that a dismissed admin ejected keeps its addresses for a day, and the successor can admit it again", () => {
  const [stolen, successor, member] = withTwoAdmins();
  stolen.request(ejection(member));
  successor.exchange(stolen);
  successor.request({ kind: "recover", recoveryKey, dismiss: [stolen.key] });
  successor.members.step(0, { kind: "peers", present: new Set([successor.key]) });
  expect(successor.states()).toContain("h3 removed");
  expect(successor.members.mayTakeOver(member.key)).toBe(false);
  expect(successor.request({ kind: "admit", peer: member.key, name: "h3" })).toBe("done");
});

test("every host reports each change once", () => {
  const [first, second, member] = withTwoAdmins();
  member.launch();
  member.sent = [];
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  second.request(ejection(first));
  member.exchange(second);
  member.wait();
  expect(member.sent.filter(({ kind }) => kind === "event")).toMatchObject([
    { name: "admin-demoted", facts: { name: "h1" } },
    { name: "host-removed", facts: { name: "h1", by: "h2" } },
  ]);
});

const newKey = deriveIdentity(crypto, new Uint8Array(32).fill(97));

test("hosts change to a new recovery key one by one, and accept each other meanwhile; the old key has no rights", () => {
  const [first, second, third] = withTwoAdmins();
  expect(third.request({ kind: "replace-key", recoveryKey: newKey })).toBe("done");
  for (const host of [first, second]) {
    host.exchange(third);
    expect(third.members.status().otherKeySeen).toBe(true);
    expect(host.members.status().recoveryKey).toBe(recoveryKey.key);
    expect(host.meet(third)).toEqual([undefined, undefined]);
    expect(third.launch().secrets()).toContainEqual(host.members.secrets()[0]);
    host.request({ kind: "accept-key", recoveryKey: newKey.key });
    host.exchange(third);
    host.wait();
    host.launch();
    expect(host.states()).toEqual(["h1 member", "h2 member", "h3 admin"]);
    expect([...host.disk.keys()].toSorted()).toEqual([...third.disk.keys()].toSorted());
    expect(host.members.wasAdmin(first.key)).toBe(true);
    expect(host.request({ kind: "recover", recoveryKey, dismiss: [] })).toBe("RECOVERY_PHRASE_WRONG");
  }
});

test("a host accepts a new recovery key from a host that the thief of the old one ejected", () => {
  const [thief, second, third] = withTwoAdmins();
  thief.request(ejection(third));
  second.exchange(thief);
  third.request({ kind: "replace-key", recoveryKey: newKey });
  expect(second.meet(third)[0]).toBe("removed");
  second.request({ kind: "accept-key", recoveryKey: newKey.key });
  second.meet(third);
  expect(second.meet(third)).toEqual([undefined, undefined]);
});

test("a wrong fingerprint changes nothing", () => {
  const [first, second] = withTwoAdmins();
  const disk = new Map(first.disk);
  first.request({ kind: "accept-key", recoveryKey: newKey.key });
  first.exchange(second);
  first.wait();
  expect(first.sent.findLast(({ kind }) => kind === "reply")).toMatchObject({
    reply: { code: "RECOVERY_KEY_UNKNOWN" },
  });
  expect(first.disk).toEqual(disk);
  expect(first.members.channelState.digest()).toEqual(second.members.channelState.digest());
});

const password = passwordKeyOf(crypto, new Uint8Array(32).fill(1));

test("hosts with the same password accept each other at once, and neither is an admin", () => {
  const [first, second] = [new Host(1, { password }), new Host(2, { password })];
  expect(first.meet(second)).toEqual([undefined, undefined]);
  expect(first.states()).toEqual(["h1 member", "h2 member"]);
  expect(first.request({ kind: "invite", secret: new Uint8Array(16), uses: 1, seconds: 60 })).toBe("MESH_HAS_PASSWORD");
});

test("the admission of a password admits only its own host, and only to its own mesh", () => {
  const [first, second, other] = [
    new Host(1, { password }),
    new Host(2, { password }),
    new Host(3, { password: newKey }),
  ];
  expect(first.members.whyRefuse(other.key, second.members.credentials())).toBeDefined();
  expect(first.members.whyRefuse(other.key, other.members.credentials())).toBeDefined();
  const forged = second.members.credentials().slice();
  forged[forged.length - 1]! ^= 1;
  expect(first.members.whyRefuse(second.key, forged)).toBeDefined();
});

test("a host with the password becomes an admin to eject another one, which stays ejected after a restart", () => {
  const [first, second] = [new Host(1, { password }), new Host(2, { password })];
  first.meet(second);
  expect(first.request(ejection(first))).toBe("HOST_IS_SELF");
  expect(first.members.isAdmin(first.key)).toBe(false);
  expect(first.request(ejection(second))).toBe("done");
  second.exchange(first);
  second.launch({ password });
  expect(second.request(ejection(first))).toBe("NOT_AN_ADMIN");
  expect(second.states()).toEqual(["h1 admin", "h2 removed"]);
  expect(first.meet(second)[0]).toBe("removed");
});

test("hosts with a password and one name get different names, and the first host keeps its name", () => {
  const first = new Host(1, { password, name: "ubuntu" });
  const later = [2, 3, 4].map((number) => new Host(number, { password, name: "Ubuntu", unixMs: unixMs + 9_000 }));
  for (const _ of [1, 2, 3])
    for (const host of later)
      for (const [a, b] of [
        [host, first],
        [first, host],
      ])
        a!.exchange(b!);
  expect(first.members.members().find(({ peer }) => peer === first.key)?.name).toBe("ubuntu");
  expect(new Set(first.members.members().map(({ name }) => name.toLowerCase())).size).toBe(4);
});

test("a new host whose clock is behind does not take the name of a member", () => {
  const first = new Host(1, { password, name: "ubuntu" });
  first.meet(new Host(3, { password }));
  first.launch({ password });
  const robot = new Host(2, { password, name: "ubuntu", unixMs: 1_000 });
  // It may restart before it meets the mesh.
  robot.launch({ password, name: "ubuntu" }, 2_000);
  robot.meet(first);
  robot.take(robot.members.step(robot.members.wakeAt(), { kind: "wake" }));
  first.exchange(robot);
  expect(first.states()).toEqual(["h3 member", "ubuntu member", "ubuntu-2 member"]);
});

test("a recovery phrase replaces the password, and all hosts stay members", () => {
  const [first, second] = [new Host(1, { password }), new Host(2, { password })];
  first.meet(second);
  first.request({ kind: "replace-key", recoveryKey: newKey });
  expect(first.states()).toEqual(["h1 admin", "h2 member"]);
  expect(first.members.status().admission).toBe("invitation");
  const late = new Host(3, { password });
  expect(first.meet(late)[0]).toBe("not-a-member");
  expect(first.members.isMember(late.key)).toBe(false);
});

test("an ejected host that appointed itself with a stolen phrase is ejected under the new one", () => {
  const [first, second, thief] = withTwoAdmins();
  first.request(ejection(thief));
  thief.request({ kind: "recover", recoveryKey, dismiss: [] });
  for (const host of [first, thief]) second.exchange(host);
  second.request({ kind: "replace-key", recoveryKey: newKey });
  expect(second.states()).toEqual(["h1 member", "h2 admin", "h3 removed"]);
});

test("the key of an ejected admin is not appointed again", () => {
  const [stolen, second] = withTwoAdmins();
  second.request({ kind: "recover", recoveryKey, dismiss: [stolen.key] });
  second.request(ejection(stolen));
  stolen.exchange(second);
  stolen.wait();
  expect(stolen.request({ kind: "recover", recoveryKey, dismiss: [] })).toBe("NOT_AN_ADMIN");
});

test("a token stays cancelled when a host that has not heard of this dismisses the admin that cancelled it", () => {
  const [issuer, second, successor] = withTwoAdmins();
  const { invitation } = issuer.members.status().invitations[0]!;
  expect(second.request({ kind: "cancel-invitation", invitation })).toBe("done");
  issuer.exchange(second);
  successor.request({ kind: "recover", recoveryKey, dismiss: [second.key] });
  settle([issuer, successor]);
  expect(successor.members.status().invitations).toEqual([]);
});

test("a dismissed admin cancels no token and invents no host, and its records leave every disk", () => {
  const [successor, stolen, member] = withTwoAdmins();
  const { invitation } = successor.members.status().invitations[0]!;
  const ghost = new Host(4);
  successor.request({ kind: "recover", recoveryKey, dismiss: [stolen.key] });
  stolen.request({ kind: "cancel-invitation", invitation });
  stolen.request({ kind: "admit", peer: ghost.key, name: "ghost", isNewKey: true });
  member.exchange(stolen);
  expect(member.members.isMember(ghost.key)).toBe(true);
  settle([successor, member]);
  for (const host of [successor, member]) {
    host.exchange(stolen);
    const members = host.launch();
    expect([members.wasMember(ghost.key), members.status().invitations.length]).toEqual([false, 1]);
    expect([...members.records!.records()].filter(({ author }) => author === stolen.key)).toEqual([]);
  }
});

const robots = { name: "robots", number: 7, subnet: { address: 0x0a280000, prefixLength: 20 } };
const cameras = { name: "cameras", number: 8, subnet: { address: 0x0a290000, prefixLength: 20 } };

test("a token admits as many hosts as it has uses while the admins reach each other", () => {
  const [issuer, other] = withTwoAdmins();
  const join = inviteOn(issuer, 2, {});
  other.exchange(issuer);
  other.members.step(0, { kind: "peers", present: new Set([issuer.key, other.key]) });
  const hosts = [joined(4, join, other), ...[5, 6, 7].map((number) => joined(number, join, issuer))];
  other.exchange(issuer);
  expect(hosts.map(({ key }) => other.members.isMember(key))).toEqual([false, true, true, false]);
  expect(hosts[3]!.meet(other)[1]).toBe("invitation-invalid");
});

test("an ejection frees a use only if it keeps the token; otherwise it cancels even one that is used up", () => {
  const [issuer, other] = withTwoAdmins();
  const join = inviteOn(issuer, 2, {});
  const [first, second] = [joined(4, join, issuer), joined(5, join, issuer)];
  expect(issuer.request({ ...ejection(first), keepsToken: true })).toBe("done");
  const third = joined(6, join, issuer);
  expect([third, joined(7, join, issuer)].map(({ key }) => issuer.members.isMember(key))).toEqual([true, false]);

  other.exchange(issuer);
  other.sent = [];
  other.request(ejection(second));
  // The ejection may arrive before the cancellation.
  const [cancellation, ejected] = other.sent.flatMap((one) => (one.kind === "publish" ? [one.payload] : []));
  issuer.members.step(0, { kind: "merge", payload: ejected! });
  expect(issuer.members.isMember(joined(8, join, issuer).key)).toBe(false);
  issuer.members.step(0, { kind: "merge", payload: cancellation! });
  issuer.request({ ...ejection(third), keepsToken: true });
  expect(issuer.members.isMember(joined(9, join, issuer).key)).toBe(false);
});

test("a host never stores the secret of its token, and joins after a restart without it", () => {
  const admin = new Host(1, { found: recoveryKey });
  const join = inviteOn(admin, 2, {});
  const host = new Host(2, { join });
  expect([...host.disk.values()].filter((value) => Buffer.from(value).includes(Buffer.from(join.secret)))).toEqual([]);
  host.launch();
  host.meet(admin);
  expect(admin.members.isMember(host.key)).toBe(true);
});

/** A mesh with an admin, an ordinary host h2, and the first node h3 of the cluster shop. */
function withCluster() {
  const admin = new Host(1, { found: recoveryKey });
  const laptop = joined(2, invite(admin), admin);
  const inviteCluster = (cluster: string, secret: Uint8Array, on = admin) =>
    on.request({ kind: "invite", secret, uses: 100, seconds: Infinity, terms: { ...noTerms, cluster } });
  const secret = new Uint8Array(16).fill(40);
  inviteCluster("shop", secret);
  const node = new Host(3, { join: { recoveryKey: recoveryKey.key, secret: new Uint8Array(0), addresses: [] } });
  /** Through `node`. The admin gets what it sends. */
  const vouch = (host: Pick<Host, "key" | "name">, ejects = false, by = secret) => {
    node.sent = [];
    const reply = node.request({ kind: "vouch", secret: by, peer: host.key, name: host.name, ejects });
    for (const output of node.sent)
      if (output.kind === "unicast") admin.members.step(0, { ...output, source: node.key });
    return reply;
  };
  vouch(node);
  for (const _ of [1, 2]) node.meet(admin);
  node.exchange(admin);
  node.members.step(0, { kind: "peers", present: new Set([admin.key, node.key]) });
  return { admin, laptop, node, secret, vouch, inviteCluster };
}

test("a cluster's token admits and ejects its own nodes, and has no power over other hosts or their names", () => {
  const { admin, laptop, node, vouch, inviteCluster } = withCluster();
  const otherSecret = new Uint8Array(16).fill(41);
  expect(inviteCluster("shop", otherSecret)).toBe("CLUSTER_NAME_TAKEN");
  inviteCluster("blog", otherSecret);
  node.exchange(admin);
  const [second, foreign] = [new Host(4), new Host(5)];
  vouch({ key: second.key, name: "h2" });
  vouch(foreign, false, otherSecret);
  for (const host of [admin, laptop, foreign]) for (const ejects of [false, true]) vouch(host, ejects);
  const clusters = [admin, laptop, node, second, foreign].map(({ key }) => admin.members.clusterOf(key));
  expect(clusters).toEqual([undefined, undefined, "shop", "shop", "blog"]);
  expect(admin.states()).toEqual(["h1 admin", "h2 member", "h2-2 member", "h3 member", "h5 member"]);
  vouch(second, true);
  expect(admin.states()).toContain("h2-2 removed");
  node.exchange(admin);
  node.wait();
  expect([vouch(second), vouch(second, true)]).toEqual(["NODE_KEY_REFUSED", "done"]);
  expect(node.lastRefusal).toContain("was removed from the mesh");
});

test("a node without the token cannot turn an admission that it relays into an ejection", () => {
  const { admin, node, vouch } = withCluster();
  const second = new Host(4);
  vouch(second);
  const [request] = node.sent.flatMap((one) =>
    one.kind === "unicast" ? (decodeAdmissionRequest(one.payload) ?? []) : [],
  );
  const payload = encodeAdmissionRequest({ ...request!, ejects: true });
  admin.members.step(0, { kind: "unicast", source: node.key, payload });
  expect(admin.members.isMember(second.key)).toBe(true);
});

test("a cluster's invitation outlasts the ejection of a node, but not the dismissal of its admin", () => {
  const { admin, laptop, node, vouch, inviteCluster } = withCluster();
  const [second, third] = [new Host(4), new Host(5)];
  vouch(second);
  admin.request({ kind: "eject", peer: second.key, name: "h4", releaseSeconds: 0 });
  vouch(third);
  expect(admin.members.clusterOf(third.key)).toBe("shop");
  laptop.exchange(admin);
  laptop.request({ kind: "recover", recoveryKey, dismiss: [admin.key] });
  node.exchange(laptop);
  node.wait();
  expect(vouch(new Host(6))).toBe("INVITATION_UNKNOWN");
  expect(node.members.clusterOf(third.key)).toBe("shop");
  expect(inviteCluster("shop", new Uint8Array(16).fill(41), laptop)).toBe("done");
});

test("a node that is an admin keeps its cluster, also under a new recovery key, and makes no member a node", () => {
  const admin = new Host(1, { found: recoveryKey });
  const laptop = joined(2, invite(admin), admin);
  for (const { key: peer, name } of [admin, laptop])
    admin.request({ kind: "admit-node", peer, name, cluster: "kubernetes" });
  const terms = { ...noTerms, cluster: "kubernetes" };
  expect(admin.request({ kind: "invite", secret: new Uint8Array(16), uses: 9, seconds: 60, terms })).toBe(
    "CLUSTER_NAME_TAKEN",
  );
  admin.request({ kind: "replace-key", recoveryKey: deriveIdentity(crypto, new Uint8Array(32).fill(98)) });
  expect([admin, laptop].map(({ key }) => admin.members.clusterOf(key))).toEqual(["kubernetes", undefined]);
});

test("a node that lost its admission with a dismissal is admitted again like a new one", () => {
  const first = new Host(1, { found: recoveryKey });
  const second = joined(2, invite(first), first);
  const node = new Host(3);
  const admission = { kind: "admit-node", peer: node.key, name: node.name, cluster: "kubernetes" } as const;
  first.request(admission);
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  second.exchange(first);
  expect(second.members.wasMember(node.key)).toBe(false);
  expect([second.request(admission), second.request(admission)]).toEqual(["done", "done"]);
  expect(second.members.clusterOf(node.key)).toBe("kubernetes");
});

test("an ephemeral host is ejected after it has been gone for its time, and another one takes its place", () => {
  const admin = new Host(1, { found: recoveryKey });
  const permanent = joined(2, invite(admin), admin);
  const join = inviteOn(admin, 1, { ephemeralSeconds: 600 });
  const runner = joined(3, join, admin);
  const isMemberAt = (minute: number, ...present: Host[]) => {
    admin.members.step(60_000 * minute, { kind: "wake" });
    admin.members.step(60_000 * minute, { kind: "peers", present: new Set([admin, ...present].map(({ key }) => key)) });
    return admin.members.isMember(runner.key);
  };
  // It returns in time twice. Then the admin is cut off for an hour, which does not count.
  const visits = [isMemberAt(0, permanent), isMemberAt(9, permanent, runner), isMemberAt(10, permanent)];
  expect([...visits, isMemberAt(19), isMemberAt(80, permanent), isMemberAt(89, permanent)]).not.toContain(false);
  expect(admin.members.isMember(joined(4, join, admin).key)).toBe(false);
  expect(admin.members.wakeAt()).toBe(90 * 60_000);
  expect(isMemberAt(90, permanent)).toBe(false);
  expect(admin.members.isMember(joined(5, join, admin).key)).toBe(true);
  const mayTakeOverAfter = (hours: number) => {
    admin.members.step(90 * 60_000 + hours * 3_600_000, { kind: "wake" });
    return admin.members.mayTakeOver(runner.key);
  };
  expect([23, 24].map(mayTakeOverAfter)).toEqual([false, true]);
});

test("a confined host stays confined through an undone ejection, another token, a succession and a new phrase", () => {
  const [first, second, third] = withTwoAdmins();
  const robot = joined(4, inviteOn(first, 1, { networks: [robots, cameras] }), first);
  const usable = ({ members }: Host) => [0, 7, 8, 9].filter((number) => members.mayUseNetwork(robot.key, number));
  const admission = { kind: "admit", peer: robot.key, name: "h4" } as const;
  expect(usable(first)).toEqual([7, 8]);
  first.request(ejection(robot));
  expect(usable(first)).toEqual([]);
  first.request(admission);
  expect(usable(first)).toEqual([7, 8]);

  // The other admin has not heard of it yet.
  robot.launch({ join: inviteOn(second, 1, { networks: [robots, { ...cameras, name: "db", number: 9 }] }, 21) });
  robot.meet(second);
  second.exchange(first);
  expect(usable(second)).toEqual([7]);
  third.exchange(second);
  third.request({ kind: "recover", recoveryKey, dismiss: [first.key, second.key] });
  expect(usable(third)).toEqual([7]);
  third.request({ kind: "replace-key", recoveryKey: newKey });
  third.launch();
  expect(usable(third)).toEqual([7]);
});

test("a confined host that lost its admission with a dismissal needs a new token", () => {
  const [first, second] = withTwoAdmins();
  const robot = joined(4, inviteOn(first, 1, { networks: [robots] }), first);
  second.request({ kind: "recover", recoveryKey, dismiss: [first.key] });
  second.exchange(first);
  expect(second.members.isMember(robot.key)).toBe(false);
  expect(second.request({ kind: "admit", peer: robot.key, name: "h4" })).toBe("ADMISSION_UNKNOWN");
  robot.exchange(second);
  robot.wait();
  robot.launch({ join: inviteOn(second, 1, { networks: [robots] }, 21) });
  robot.meet(second);
  expect([0, 7].map((number) => second.members.mayUseNetwork(robot.key, number))).toEqual([false, true]);
});

test("an admin that ejected a host before it received the admission takes that back only on the token's terms", () => {
  const [first, second, third] = withTwoAdmins();
  const robot = joined(4, inviteOn(first, 1, { networks: [robots] }), first);
  const undo = { kind: "admit", peer: robot.key, name: "h4" } as const;
  expect(second.request(undo)).toBe("ADMISSION_UNKNOWN");
  second.request(ejection(robot));
  expect(second.request(undo)).toBe("ADMISSION_UNKNOWN");

  // A successor signs the ejection again, and so does the owner of a new phrase.
  third.exchange(second);
  third.request({ kind: "recover", recoveryKey, dismiss: [second.key] });
  expect(third.request(undo)).toBe("ADMISSION_UNKNOWN");
  third.request({ kind: "replace-key", recoveryKey: newKey });
  expect(third.request(undo)).toBe("ADMISSION_UNKNOWN");

  second.exchange(first);
  expect(second.request(undo)).toBe("done");
  expect([0, 7].map((number) => second.members.mayUseNetwork(robot.key, number))).toEqual([false, true]);
});

test("an invitation with more networks than a handshake has room for is refused", () => {
  const admin = new Host(1, { found: recoveryKey });
  const networks = Array.from({ length: 40 }, (_, number) => ({ ...robots, number }));
  const secret = new Uint8Array(16);
  const request = { kind: "invite", secret, uses: 1, seconds: 60, terms: { ...noTerms, networks } } as const;
  expect(admin.request(request)).toBe("API_REQUEST_INVALID");
});

const dayMs = 86_400_000;

test("the grace period of an ejection takes a day of running time, over jumps of the clock and restarts", () => {
  const admin = new Host(1, { found: recoveryKey });
  const member = joined(2, invite(admin), admin);
  const isOverAfter = (hours: number, clockDays: number) => {
    admin.take(admin.members.step(hours * 3_600_000, { kind: "unix-time", unixMs: unixMs + clockDays * dayMs }));
    const isOver = admin.members.mayTakeOver(member.key);
    admin.launch({}, unixMs + clockDays * dayMs);
    return isOver;
  };
  for (const _ejection of ["first", "after an undo"]) {
    admin.request({ ...ejection(member), releaseSeconds: 86_400 });
    expect([isOverAfter(0, 3), isOverAfter(12, 30), isOverAfter(11, 300), isOverAfter(1, -3)]).toEqual([
      false,
      false,
      false,
      true,
    ]);
    admin.request({ kind: "admit", peer: member.key, name: "h2" });
  }
});

test("a member judges an invitation by its issuer's clock, and names both clocks if it cannot read that one", () => {
  const admin = new Host(1, { found: recoveryKey });
  const member = joined(2, invite(admin), admin);
  admin.launch({}, Date.UTC(2030, 0, 1));
  member.launch({}, Date.UTC(2030, 0, 4));
  const joiner = new Host(3, { join: invite(admin, 1, new Uint8Array(16).fill(8)) });
  member.exchange(admin);
  expect(joiner.meet(member)[1]).toBe("invitation-expired");
  expect(member.members.expiryText(joiner.members.credentials())).toBe(
    "the invitation expired at 2030-01-01 01:00:00 UTC according to the admin that created it; the rejecting host's clock shows 2030-01-04 00:00:00 UTC",
  );
  member.clocksAheadMs.set(admin.key, -3 * dayMs);
  expect(joiner.meet(member)[1]).toBe("admission-pending");
  expect(member.sent.at(-1)).toMatchObject({ kind: "unicast", to: admin.key });
});

test("an admin whose clock is days ahead cancels the invitation of another one", () => {
  const [first, second] = withTwoAdmins();
  const join = invite(first, 1, new Uint8Array(16).fill(8));
  second.exchange(first);
  second.launch({}, unixMs + 3 * dayMs);
  for (const { invitation } of first.members.status().invitations)
    second.request({ kind: "cancel-invitation", invitation });
  first.exchange(second);
  expect(new Host(9, { join }).meet(first)[1]).toBe("invitation-invalid");
});

test("a restored admin keeps its newer invitations when another admin forgets the cancellation of an expired one", () => {
  const [issuer, other] = withTwoAdmins();
  const { invitation } = issuer.members.status().invitations[0]!;
  expect(other.request({ kind: "cancel-invitation", invitation })).toBe("done");
  issuer.exchange(other);
  const backup = new Map(issuer.disk);
  for (const host of [issuer, other]) host.launch({}, unixMs + 2 * dayMs);
  invite(issuer, 1, new Uint8Array(16).fill(8));
  other.exchange(issuer);
  other.sent = [];
  invite(other, 1, new Uint8Array(16).fill(9));

  issuer.disk = backup;
  issuer.launch({}, unixMs + 2 * dayMs + 1_000);
  for (const output of other.sent)
    if (output.kind === "publish") issuer.take(issuer.members.step(0, { kind: "merge", payload: output.payload }));
  settle([issuer, other]);
  expect(other.members.status().invitations).toHaveLength(2);
});
