/** Which launch options get a host into a mesh. */
import { expect, test } from "vitest";
import type { PeerKey } from "../base/host-id.ts";
import { identityOf } from "../crypto/identity.ts";
import { realCrypto } from "../crypto/primitives.ts";
import { ClosedMesh } from "../mesh/members/closed-mesh.ts";
import { readConfig } from "./config/config.ts";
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
  const identity = identityOf(realCrypto, new Uint8Array(32));
  const meshes = ["a", "b", "c"].map((digit) => ClosedMesh.empty(realCrypto, identity, keyOf(digit)));
  for (const [at, mesh] of meshes.entries())
    for (const { key, value } of mesh.writesReplacing(meshes[at - 1])) stored.set(key, value);
  const launch = (digit: string) =>
    membershipOf({ ...config, join: { recoveryKey: keyOf(digit), secret: new Uint8Array(16), addresses: [] } }, store);
  expect(launch("a")).toEqual({});
  expect(() => launch("d")).toThrow("another mesh than the token's");
});

test("a password goes neither with a token nor with a closed mesh", () => {
  const config = readConfig({ arguments: [], environment: { WEAVE_PASSWORD: "a long password" }, file: "/dev/null" });
  const stored = new Map<string, Uint8Array>();
  const store = { get: (key: string) => stored.get(key), keys: () => [...stored.keys()] };
  const join = { recoveryKey: "a".repeat(64) as PeerKey, secret: new Uint8Array(16), addresses: [] };
  expect(() => membershipOf({ ...config, join }, store)).toThrow("either a password or tokens");
  stored.set("members/recovery-key", Buffer.from(join.recoveryKey));
  expect(() => membershipOf(config, store)).toThrow("without a password");
});
