/** Which launch options get a host into a mesh. */
import { expect, test } from "vitest";
import type { PeerKey } from "../../base/host-id.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { realCrypto } from "../../crypto/primitives.ts";
import { genesisKey } from "../../ipam-crdt/replica.ts";
import { MemberRecords } from "../../mesh/members/member-records.ts";
import { readConfig } from "../config/config.ts";
import { membershipOf } from "./membership.ts";

test("only a host without a mesh needs its token file", () => {
  const config = readConfig({ arguments: ["--join=/nonexistent/token"], environment: {}, file: "/dev/null" });
  const stored = new Map<string, Uint8Array>();
  const store = { get: (key: string) => stored.get(key), keys: () => [...stored.keys()] };
  expect(() => membershipOf(config, store)).toThrow("/nonexistent/token does not exist");
  stored.set("members/recovery-key", Buffer.from("a".repeat(64)));
  expect(membershipOf(config, store)).toEqual({});
});

test("after new recovery phrases a host starts with its old token, and refuses the token of another mesh", () => {
  const config = readConfig({ arguments: [], environment: {}, file: "/dev/null" });
  const stored = new Map<string, Uint8Array | undefined>();
  const store = { get: (key: string) => stored.get(key), keys: () => [...stored.keys()] };
  const keyOf = (digit: string) => digit.repeat(64) as PeerKey;
  const identity = deriveIdentity(realCrypto, new Uint8Array(32));
  const meshes = ["a", "b", "c"].map((digit) => MemberRecords.empty(realCrypto, identity, keyOf(digit)));
  for (const [at, mesh] of meshes.entries())
    for (const { key, value } of mesh.writesReplacing(meshes[at - 1])) stored.set(key, value);
  const launch = (digit: string) =>
    membershipOf({ ...config, join: { recoveryKey: keyOf(digit), secret: new Uint8Array(16), addresses: [] } }, store);
  expect(launch("a")).toEqual({});
  expect(() => launch("d")).toThrow("already belongs to a different mesh");
});

test("a password goes neither with a token nor with a mesh that has invitations", () => {
  const config = readConfig({
    arguments: [],
    environment: { WEAVE_PASSWORD: "a password that is long enough" },
    file: "/dev/null",
  });
  const stored = new Map<string, Uint8Array>();
  const store = { get: (key: string) => stored.get(key), keys: () => [...stored.keys()] };
  const join = { recoveryKey: "a".repeat(64) as PeerKey, secret: new Uint8Array(16), addresses: [] };
  expect(() => membershipOf({ ...config, join }, store)).toThrow("a token cannot be combined with a password");
  stored.set("members/recovery-key", Buffer.from(join.recoveryKey));
  expect(() => membershipOf(config, store)).toThrow("without a password");
});

test("a password can be corrected until the host has a ring, and is then needed at each launch", () => {
  const launch = (password?: string) =>
    membershipOf(readConfig({ arguments: [], environment: { WEAVE_PASSWORD: password }, file: "/dev/null" }), store);
  const stored = new Map<string, Uint8Array>();
  const store = { get: (key: string) => stored.get(key), keys: () => [...stored.keys()] };
  const [first, second] = ["a".repeat(22), "b".repeat(22)];
  const key = Buffer.from(launch(first).password?.key ?? "");
  stored.set("members/recovery-key", key).set("members/password-key", key);
  expect(launch(second).password).toBeDefined();
  stored.set(genesisKey, new Uint8Array(1));
  expect(launch(first).password).toBeDefined();
  for (const other of [second, undefined]) expect(() => launch(other)).toThrow("the same password as before");
  expect(() => launch("a".repeat(21))).toThrow(/at least 22 characters.*urandom/);
});
