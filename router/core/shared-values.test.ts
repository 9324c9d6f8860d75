/** A confined host signs arbitrary values: which of them another router stores. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { seededRandom } from "../../base/random.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { standInCrypto as crypto } from "../../crypto/testing/stand-in.ts";
import { numberOf } from "../../features/networks/network.ts";
import { encodeValueRecord, valuesDomain } from "../../gossip/shared-values.ts";
import { encodeRecords, signRecord } from "../../gossip/signed-record.ts";
import { encodeCredentials } from "../../mesh/members/credentials.ts";
import { invitationKeys, signInvitation } from "../../mesh/members/invitation.ts";
import { readConfig } from "../config/config.ts";
import { coreOptions } from "../config/core-options.ts";
import { createMachines } from "./core-machines.ts";
import { isWithinNetworks, validateValue } from "./shared-values.ts";

const [robots, db] = [numberOf("robots"), numberOf("db")];
const subnet = "10.40.0.0/20";

/** Whether the admin's router stores the value of a host that it confined to `robots`. */
function isStored(kind: string, content: unknown, isConfined = true): boolean {
  const [found, robot] = [1, 2].map((fill) => deriveIdentity(crypto, new Uint8Array(32).fill(fill)));
  const config = readConfig({ arguments: [], environment: {}, file: "/dev/null" });
  const durable = { get: () => undefined, keys: () => [] };
  const { members, values } = createMachines(
    { crypto, random: seededRandom(1), durable, isWithinNetworks },
    coreOptions(config, new Uint8Array(32), 1_400, { found, unixMs: 1_000 }),
  );
  const secret = new Uint8Array(16);
  const networks = [{ name: "robots", number: robots, subnet: parseCidr(subnet) as Cidr }];
  const terms = { networks: isConfined ? networks : undefined, ephemeralSeconds: undefined };
  members.step(0, { kind: "request", request: 1, body: { kind: "invite", secret, uses: 1, seconds: 60, terms } });
  const signature = signInvitation(crypto, { recoveryKey: found!.key, secret }, robot!.key);
  const invitation = { invitation: invitationKeys(crypto, secret).key, signature };
  const credentials = encodeCredentials({ records: new Uint8Array(0), invitation });
  members.step(0, { kind: "credentials", peer: robot!.key, name: "robot", credentials });

  const named = { name: `${robot!.key}/${kind}`, value: Buffer.from(JSON.stringify(content)) };
  const record = signRecord(crypto, robot!, valuesDomain, { epoch: 0, version: 1, content: encodeValueRecord(named) });
  values.step(0, { kind: "merge", payload: encodeRecords([record]) });
  return values.get(named.name) !== undefined;
}

const entry = (network: number) => ({ kind: "container", id: "c", network, addresses: [], names: [] });
const declaring = (changed: object) => ({ networks: [{ id: "00000000", name: "robots", subnet, ...changed }] });
const port = (network: string) => ({ ports: [{ port: "eth1", network, shareDhcp: false }] });

function twinOfRobots(): string {
  for (let at = 0; ; at++) if (numberOf(`n${at}`) === robots) return `n${at}`;
}

test.each([
  ["endpoints/0", [entry(robots)]],
  ["multicast", { networks: [{ network: robots }] }],
  ["lan-ports", port("robots")],
  ["networks", declaring({ used: true })],
  ["feature-level", { level: 2 }],
  ["a-newer-kind", {}],
])("%s in its own network is stored", (kind, content) => {
  expect(isStored(kind, content)).toBe(true);
});

test.each([
  ["a container in the default network", "endpoints/0", [entry(robots), entry(0)]],
  ["a container in another network", "endpoints/7", [entry(db)]],
  ["groups of another network", "multicast", { networks: [{ network: robots }, { network: db }] }],
  ["a value that asks for all groups", "multicast", {}],
  ["a route", "routes", { address: "10.40.0.1", routes: [{ network: "0.0.0.0/0", twoWay: false, term: 1 }] }],
  ["a LAN port of another network", "lan-ports", port("weave")],
  ["a new network", "networks", declaring({ name: "db" })],
  ["another name for its number", "networks", declaring({ name: twinOfRobots() })],
  ["a wider subnet", "networks", declaring({ subnet: "10.40.0.0/16" })],
  ["the removal of a network", "networks", { networks: [], removed: ["00000001"] }],
  ["a value that does not fit its schema", "lan-ports", { ports: 1 }],
  ["a kind of value without a rule", "selected-labels", ["app"]],
])("%s is not stored", (_, kind, content) => {
  expect(isStored(kind, content)).toBe(false);
});

test("a host that is not confined shares a container in any network", () => {
  expect(isStored("endpoints/0", [entry(db)], false)).toBe(true);
});

// Additions to shared values that a later release may make (docs/design/compatibility.md).
const host = "a".repeat(64);
const encoded = (value: unknown) => utf8Encode(JSON.stringify(value));

test("a value of an unknown kind is stored, whatever it holds", async () => {
  const values = fc.oneof(fc.jsonValue().map(encoded), fc.uint8Array());
  await fc.assert(
    fc.property(fc.constantFrom("network/db", `${host}/groups`), values, (name, value) => {
      expect(() => validateValue(name, value)).not.toThrow();
    }),
  );
});
