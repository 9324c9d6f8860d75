/** Terms of membership that a newer release has signed. */
import { expect, test } from "vitest";
import { featureLevel } from "../../api/feature-level.ts";
import { admissionOf, decodeStatement, encodeStatement } from "./statement.ts";
import { noTerms, strictestOf, type Terms } from "./terms.ts";
import { ejection, Host, inviteOn, joined, recoveryKey, settle, withTwoAdmins } from "./testing/host.ts";

const weave = { name: "weave", number: 0, subnet: { address: 0, prefixLength: 0 } };
/** Field 15 with the value 1. */
const unknown = { level: featureLevel + 1, fields: Uint8Array.of(0x78, 1) };

const signedTerms = (host: Host, { key }: Host) => host.members.status().hosts.find(({ peer }) => peer === key)?.terms;

test.each<[string, Partial<Terms>]>([
  ["a higher level", { unknown: { level: featureLevel + 1, fields: Uint8Array.of() } }],
  ["an unknown field", { unknown: { ...unknown, level: 0 } }],
  ["both, beside known terms", { unknown, networks: [weave], ephemeralSeconds: 60 }],
])("terms with %s are decoded as they were signed", (_, terms) => {
  const statement = { ...admissionOf({ peer: recoveryKey.key, name: "a" }, 1), terms: { ...noTerms, ...terms } };
  expect(decodeStatement(encodeStatement(statement))).toEqual({ ok: true, value: statement });
});

test("a host with unknown terms stays a member without a network, whatever an older admin signs about it", () => {
  const [first, second] = withTwoAdmins();
  const friend = joined(4, inviteOn(first, 1, { unknown }), first);
  settle([first, second, friend]);
  const about = { peer: friend.key, name: friend.name };
  for (const request of [
    { kind: "rename", ...about, name: "renamed" },
    { kind: "confine", ...about, networks: [weave] },
    { kind: "confine", ...about, networks: undefined },
    { kind: "recover", recoveryKey, dismiss: [first.key] },
    ejection(friend),
    { kind: "admit", ...about },
  ] as const) {
    expect(second.request(request), request.kind).toBe("done");
    settle([first, second, friend]);
    for (const host of [second, friend]) expect(signedTerms(host, friend)).toMatchObject({ unknown, networks: [] });
  }
  expect([second.members.isMember(friend.key), second.members.mayUseNetwork(friend.key, 0)]).toEqual([true, false]);
});

test("unknown terms in a token do not become the host's own limit, which would outlast its upgrade", () => {
  const admin = new Host(1, { found: recoveryKey });
  const friend = joined(2, inviteOn(admin, 1, { unknown, networks: [weave] }), admin);
  friend.exchange(admin);
  expect(friend.members.status().limit).toEqual([weave]);
});

test("combined terms keep an unknown term, and grant no network if they cannot keep all", () => {
  const newer = { ...noTerms, unknown };
  const other = { ...noTerms, unknown: { ...unknown, fields: Uint8Array.of(0x78, 2) } };
  const confined = { ...noTerms, networks: [weave] };
  expect(strictestOf([confined, newer, newer])).toEqual({ ...confined, unknown });
  expect(strictestOf([newer, other])).toEqual({ ...newer, networks: [] });
  expect(strictestOf([other, newer])).toEqual({ ...newer, networks: [] });
});
