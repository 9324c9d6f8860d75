/** A host that has found a key with another host's short id gains nothing by it. */
import { describe, expect, test } from "vitest";
import type { Identity } from "../../crypto/identity.ts";
import type { Terms } from "./terms.ts";
import { collidingIdentities } from "./testing/colliding-keys.ts";
import { ejection, Host, inviteOn, settle, unixMs, withTwoAdmins } from "./testing/host.ts";

const confined = { networks: [{ name: "shared", number: 7, subnet: { address: 256, prefixLength: 24 } }] };

function join(number: number, identity: Identity, admin: Host, terms: Partial<Terms>): Host {
  const host = new Host(number, { identity, join: inviteOn(admin, 1, terms, number) });
  host.meet(admin);
  return host;
}

const [one, other] = collidingIdentities;

describe.each([
  { order: "one order", earlyKey: one, lateKey: other },
  { order: "the other order", earlyKey: other, lateKey: one },
])("with the keys in $order", ({ earlyKey, lateKey }) => {
  test("an admin refuses a key with a member's short id, until that member is removed", () => {
    const [admin] = withTwoAdmins();
    const holder = join(10, earlyKey, admin, {});
    const newcomer = join(11, lateKey, admin, {});
    expect(newcomer.meet(admin)[1]).toBe("duplicate-id");
    admin.request({ kind: "admit-node", peer: newcomer.key, name: "node", cluster: "prod" });
    expect(admin.lastRefusal).toContain("short ID");
    expect(admin.members.isMember(newcomer.key)).toBe(false);
    admin.request(ejection(holder));
    newcomer.meet(admin);
    expect(admin.members.mayConnect(newcomer.key)).toBe(true);
  });

  test.each([
    { rule: "an unconfined host wins over an earlier confined one", terms: [confined, {}], wins: [false, true] },
    { rule: "an unconfined host wins over a later confined one", terms: [{}, confined], wins: [true, false] },
    { rule: "the earlier of two confined hosts wins", terms: [confined, confined], wins: [true, false] },
  ] as const)("after a partition, $rule", ({ terms, wins }) => {
    const hosts = withTwoAdmins();
    const [first, second] = hosts;
    second.launch({}, unixMs + 60_000);
    const rivals = [join(10, earlyKey, first, terms[0]), join(11, lateKey, second, terms[1])];
    settle(hosts);
    for (const host of hosts) {
      expect(rivals.map(({ key }) => host.members.mayConnect(key))).toEqual(wins);
      expect(rivals.map((rival) => rival.meet(host)[1])).toEqual(wins.map((won) => (won ? undefined : "duplicate-id")));
    }
  });
});
