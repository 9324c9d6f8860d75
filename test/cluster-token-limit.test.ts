/** The limit of a cluster's invitation, made small. Its mock needs a process of its own, which the tests of pure modules do not get. */
import { expect, test, vi } from "vitest";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { Members } from "../mesh/members/members.ts";
import type { MembersRequest } from "../mesh/members/members-types.ts";
import { noTerms } from "../mesh/members/terms.ts";

vi.mock("../mesh/members/statement.ts", async (original) => ({ ...(await original<object>()), clusterKeysMax: 3 }));

const identity = (number: number) => deriveIdentity(crypto, new Uint8Array(32).fill(number));

test("a token that admits and ejects without end is stopped, and can still eject", () => {
  const durable = { get: () => undefined, keys: () => [] };
  const admin = new Members({ crypto, durable }, { identity: identity(1), name: "h1", found: identity(99) });
  const request = (body: MembersRequest) => {
    const reply = admin.step(0, { kind: "request", request: 1, body }).find((one) => one.kind === "reply")?.reply;
    return reply?.ok ? "done" : reply?.code;
  };
  const secret = new Uint8Array(16);
  const vouch = (number: number, ejects = false) =>
    request({ kind: "vouch", secret, peer: identity(number).key, name: "node", ejects });
  admin.step(0, { kind: "peers", present: new Set([identity(1).key]) });
  request({ kind: "invite", secret, uses: 2, seconds: Infinity, terms: { ...noTerms, cluster: "shop" } });
  expect([vouch(2), vouch(2, true), vouch(3), vouch(3, true), vouch(4)]).toEqual(Array(5).fill("done"));
  expect([vouch(5), vouch(4, true)]).toEqual(["ADMIN_FULL", "done"]);
  expect(admin.members().map(({ name }) => name)).toEqual(["h1"]);
});
