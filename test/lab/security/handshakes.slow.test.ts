/** A router under the costliest TLS handshakes from 101 addresses, at both of its ports. h1 is attacked, h2 a member, h3 the attacker. */
import { readFile } from "node:fs/promises";
import { execPath } from "node:process";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import { toHex } from "../../../base/bytes.ts";
import { realCrypto } from "../../../crypto/primitives.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { parseToken } from "../../../mesh/members/invitation.ts";
import { handshakeSecretOf } from "../../../mesh/members/member-records.ts";
import type { Attack } from "../support/attacks/handshake-program.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { eventually, stepsOn, underlayOf } from "../support/steps.ts";

const lab = meshLab({ hosts: 3, words: ["--flag=--tls-port=443"] });
const { weave, sh, invite, restart, stateOf, statusOf, connectionOf } = stepsOn(lab);
const program = fileURLToPath(new URL("../support/attacks/handshake-program.ts", import.meta.url));
const newAddresses = Array.from({ length: 100 }, (_, index) => `10.99.7.${101 + index}`);

/** Sends one query after the other, each once and with the resolver's default time limit. It ends at the first failure. */
const dnsClient = `
const resolver = new (require("node:dns/promises").Resolver)({ timeout: 5000, tries: 1 });
resolver.setServers(["${linkLocalAddress}"]);
(async () => {
  for (;;) {
    console.log(...(await resolver.resolve4("h1c1.weave.internal")));
    await require("node:timers/promises").setTimeout(50);
  }
})();`;

/** Prints how each of 20 ClientHellos without a proof ends: with an alert if the router had a slot for it, or else with a reset. */
const slotProbe = `
(async () => {
  for (let count = 0; count < 20; count++) {
    const socket = require("node:tls").connect(6783, "${underlayOf("h1")}");
    console.log((await require("node:events").once(socket, "error"))[0].code);
  }
})();`;

beforeAll(async () => {
  await weave("h1", "host", "rm", "h3");
  await weave("h3", "stop");
  await sh("h3", `for address in ${newAddresses.join(" ")}; do ip address add $address/32 dev lo; done`);
  await sh("h3", "sysctl -w net.ipv4.conf.all.arp_ignore=0");
  // h1 must not mend the connection by a dial of its own, as it cannot when h2 is behind a NAT.
  const rule = "type filter hook input priority 0; tcp dport { 443, 6783 } reject with tcp reset";
  await lab.ok("h2", "nft", `table inet behind_nat { chain input { ${rule}; }; }`);
});

async function meshSecret(): Promise<string> {
  return toHex(handshakeSecretOf(realCrypto, parseToken(await invite("h1"))!.recoveryKey));
}

async function countersOfVictim(): Promise<Readonly<Record<string, number>>> {
  const { internals } = await lab.client("h1").call("GET /v1/report");
  return (internals as { mesh: { counters: Readonly<Record<string, number>> } }).mesh.counters;
}

test.each([
  ["a stranger sends costly handshakes", () => "00".repeat(32), "processor", ["ended wrong-password"]],
  ["an ejected host sends costly handshakes", meshSecret, "processor", ["ended malformed", "ended removed"]],
  ["an ejected host holds all slots", meshSecret, "slots", ["admission half-open-limit"]],
] as const)("while %s, every DNS query is answered, and a member reconnects", async (_, secretOf, aim, outcomes) => {
  const { seed } = JSON.parse(await readFile(`${stateOf("h3")}/identity.json`, "utf8"));
  const sources = [underlayOf("h3"), ...newAddresses];
  const attack: Attack = { host: underlayOf("h1"), ports: [6_783, 443], sources, seed, secret: await secretOf(), aim };
  const before = await countersOfVictim();
  const { pid } = (await statusOf("h1")).router;
  const queries = lab.start("h1c1", execPath, "-e", dnsClient);
  onTestFinished(() => queries.stop());
  await queries.printed(lab.address("h1c1"));
  const attacker = lab.start("h3", execPath, program, JSON.stringify(attack));
  onTestFinished(() => attacker.stop());
  await attacker.printed("1000 connections", 120_000);

  // A router dials again and again, so it would also get one of the strangers' slots by chance.
  const probed = await lab.ok("h2", execPath, "-e", slotProbe);
  expect(probed.trim().split("\n")).toEqual(Array(20).fill(expect.stringContaining("ALERT_HANDSHAKE_FAILURE")));
  await restart("h2");
  await eventually(() => connectionOf("h2", "h1")).toMatchObject({
    outbound: true,
    remote: `${underlayOf("h1")}:6783`,
  });
  await attacker.printed("1500 connections", 120_000);

  // A query that still waits counts too.
  const printed = queries.stdout();
  await eventually(() => queries.stdout() + queries.stderr()).not.toBe(printed);
  expect(attacker.stderr()).toBe("");
  expect(queries.stderr()).toBe("");
  expect(new Set(queries.stdout().trim().split("\n"))).toEqual(new Set([lab.address("h1c1")]));
  expect((await statusOf("h1")).router.pid).toBe(pid);
  // The handshakes got as far as this attacker can take them.
  const after = await countersOfVictim();
  for (const outcome of outcomes) expect((after[outcome] ?? 0) - (before[outcome] ?? 0), outcome).toBeGreaterThan(20);
});
