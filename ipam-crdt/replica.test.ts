/** Which changes of the ring a host must store at once, and which may wait (docs/design/router.md#delayed-writes). */
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../base/address.ts";
import { seededRandom } from "../base/random.ts";
import { deriveIdentity } from "../crypto/identity.ts";
import { standInCrypto as crypto } from "../crypto/testing/stand-in.ts";
import { newGenesis } from "./genesis.ts";
import { IpamOutbox } from "./outbox.ts";
import { rangeOfCidr } from "./range.ts";
import { Replica } from "./replica.ts";
import { allAdmins } from "./testing/roles.ts";
import { MemoryDisk } from "./testing/world.ts";

test("a transfer is durable at once on its author and on the hosts that gain or lose addresses, but not on others", () => {
  const random = seededRandom(1);
  const newHost = () => {
    const outbox = new IpamOutbox();
    const deps = { crypto, durable: new MemoryDisk(), authority: allAdmins };
    const replica = new Replica(deps, deriveIdentity(crypto, random.bytes(32)), outbox);
    const takeWrites = () =>
      outbox.flush(undefined).flatMap((output) => (output.kind === "persist" ? output.writes : []));
    return { replica, key: replica.identity.key, takeWrites };
  };
  const [admin, first, second] = [newHost(), newHost(), newHost()];
  const hosts = [admin, first, second, newHost()];
  const genesis = newGenesis(crypto, parseCidr("10.32.0.0/16") as Cidr, admin.key);
  for (const { replica, takeWrites } of hosts) {
    replica.adopt(genesis);
    takeWrites();
  }
  const block = rangeOfCidr(parseCidr("10.32.1.0/24") as Cidr);
  const transferTo = ({ key }: typeof admin) => {
    const records = admin.replica.assign([block], key);
    for (const { replica } of hosts.slice(1)) replica.merge(admin.key, records);
    return hosts.map(({ takeWrites }) => (takeWrites().some(({ isCache }) => !isCache) ? "durable" : "delayed"));
  };

  expect(transferTo(first)).toEqual(["durable", "durable", "delayed", "delayed"]);
  expect(transferTo(second)).toEqual(["durable", "durable", "durable", "delayed"]);
});
