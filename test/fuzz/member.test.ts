/**
 * A whole router without its shell, and a member that sends it invalid messages on all channels. No step throws, an honest value
 * still arrives, and a router starts from the resulting disk. `WEAVE_FUZZ_RUNS` and `WEAVE_FUZZ_SEED` as in gossip.test.ts.
 */
import { expect, it } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import { seededRandom } from "../../base/random.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { openKeyOf } from "../../mesh/members/password.ts";
import { readConfig } from "../../router/config/config.ts";
import { coreOptions } from "../../router/config/core-options.ts";
import type { RouterInput } from "../../router/core/core-types.ts";
import { validateValue } from "../../router/core/shared-values.ts";
import { createRouterCore } from "../../router/core.ts";
import { Disk } from "../simulation/durable.ts";
import { Member } from "./member.ts";

const runs = Number(process.env["WEAVE_FUZZ_RUNS"] ?? 20_000) / 10;
const seed = Number(process.env["WEAVE_FUZZ_SEED"] ?? 1);
const connection = 2;
const stepMs = 10;

it(`a router survives ${runs} messages of a hostile member from seed ${seed}, and starts again`, () => {
  const random = seededRandom(seed);
  const disk = new Disk();
  const config = readConfig({ arguments: [], environment: {}, file: "/nonexistent" });
  const membership = { password: openKeyOf(crypto), unixMs: 1_000 };
  const options = { ...coreOptions(config, random.bytes(32), 1_400, membership), bootNonce: random.bytes(8) };
  const deps = { crypto, random, durable: disk, validateValue };
  const launch = () => createRouterCore(deps, options);
  const router = launch();
  const member = Member.withPassword(random, membership.password);
  let now = 0;
  const toRouter = (bytes: readonly Uint8Array[]) => {
    for (const one of bytes) feed({ kind: "bytes", connection, bytes: one });
  };
  const feed = (input: RouterInput) => {
    for (const output of router.step(now, input)) {
      if (output.kind === "persist") {
        disk.write(output.writes);
        disk.sync();
      }
      if (output.kind === "write" && output.connection === connection) toRouter(member.received(output.bytes));
    }
  };
  const [remote, local] = [1, 2].map((last) => ({ host: `192.0.2.${last}`, port: 6_783 }));
  feed({ kind: "wake" });
  const owner = { container: "c", interface: "eth0" };
  feed({ kind: "request", request: 2, body: { kind: "found" } });
  feed({ kind: "request", request: 1, body: { kind: "allocate", owner, subnet: undefined } });
  expect(router.status().ipam.state).toBe("ready");
  feed({ kind: "accepted", connection, remote: remote!, local: local! });
  const exporter = random.bytes(32);
  feed({ kind: "secured", connection, channel: { publicKey: member.identity.publicKey, exporter } });
  toRouter(member.start({ publicKey: crypto.signingPublicKey(options.identitySeed), exporter }));
  expect([member.isActive, member.ended]).toEqual([true, undefined]);

  for (let sent = 0; sent < runs; sent++) {
    now += stepMs;
    if (router.wakeAt() <= now) feed({ kind: "wake" });
    toRouter([member.nonsense()]);
    expect(member.ended).toBeUndefined();
  }
  toRouter([member.broadcast("values", member.value("policy/n/honest", utf8Encode("{}")))]);
  const told = (one: typeof router) => new Map(one.values.all()).has("policy/n/honest");
  expect(told(router)).toBe(true);
  const again = launch();
  again.step(now, { kind: "wake" });
  expect(told(again)).toBe(true);
});
