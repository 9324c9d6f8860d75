/**
 * Runs in a host that is confined to the network `weave`: `budget-program.ts ADDRESS ATTACK`. It keeps the router at
 * ADDRESS as busy as it can, until that router ends the connection, and then prints the reason.
 */
import { argv, exit } from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { formatIpv4 } from "../../../../base/address.ts";
import { RecordDigest } from "../../../../gossip/record-digest.ts";
import { encodeExchange } from "../../../../gossip/wire.ts";
import { HostileMember } from "./hostile-member.ts";

const [address = "", attack = ""] = argv.slice(2);
const hostile = await HostileMember.connect(address);
const { member } = hostile;
const times = <T>(length: number, make: (at: number) => T) => Array.from({ length }, (_, at) => make(at));
const container = { kind: "container", id: "c", network: 0, names: [], addresses: [] };

/** Invalid list items are the most expensive text to parse. */
const forged = hostile.record(
  "endpoints/0",
  times(20, () => ({ ...container, names: times(2_048, () => ({})) })),
);
forged.fill(0, 0, 8);
const digest = encodeExchange({ kind: "digest", channel: "values", digest: new RecordDigest().sums(), round: 1 });

const attacks: Record<string, (round: number) => Promise<void>> = {
  container(round) {
    const floating = (entry: number) =>
      times(2_048, (at) => formatIpv4(0x0b00_0000 + (3 * (round % 1_000) + entry) * 2_048 + at));
    return hostile.share(
      hostile.record(
        `endpoints/${round % 32}`,
        times(3, (entry) => ({ ...container, floating: floating(entry) })),
      ),
    );
  },
  signatures: () => hostile.share(forged),
  flood(round) {
    const messages = [
      member.send({ kind: "ping", number: round, cannotDial: false, wantsLaunch: true }),
      member.send({ kind: "gossip", bytes: digest }),
      member.unicast("ipam", Uint8Array.of(round)),
      member.unicast("survey", Uint8Array.of(round)),
      member.broadcast("later", new Uint8Array(100)),
      member.presence(),
    ];
    return hostile.write(Buffer.concat(times(50, () => messages).flat()));
  },
};

for (let round = 0; hostile.isConnected; round++) {
  await attacks[attack]!(round);
  // Let the client answer the router's pings.
  await sleep(2);
}
console.info(`ended: ${member.ended}`);
exit(0);
