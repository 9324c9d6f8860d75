/**
 * The packets that the kernel dropped for weave, by reason: in rules, in the gate's programs, and in the queues of TAP
 * devices.
 */

import { type DropReason, dropReasons } from "../../base/drop-reasons.ts";
import { carryOutAttach } from "../containers/attach-program.ts";
import { isOverlayDevice } from "../devices/network-devices.ts";
import { readText } from "../files/text-file.ts";
import { isOwnTable } from "../kernel/watch.ts";
import { listLinks } from "../netlink/link.ts";
import { attributesOf, dump, struct } from "../netlink/rtnetlink.ts";
import { listAllCounters } from "../nftables/listing.ts";
import { dropCounter } from "../nftables/rules.ts";
import { splitFullName } from "../nftables/transaction.ts";
import { oneAtATime } from "../serialize.ts";

/** A reading of one kernel counter. `source` distinguishes counters that have the same reason. */
type Counted = readonly [reason: DropReason, source: string, packets: number];
type Totals = Readonly<Record<DropReason, number>>;

const reasons = Object.keys(dropReasons) as readonly DropReason[];
/** In the order of `DropReason` in native/drop_counts.h. */
const reasonsOfPrograms = ["local_only", "rules_missing", "checksum_offload"] as const;

export class DropCounts {
  readonly #totals = Object.fromEntries(reasons.map((reason) => [reason, 0])) as Record<DropReason, number>;
  #before = new Map<string, number>();
  readonly #serialize = oneAtATime();

  /**
   * Returns the dropped packets by reason. The totals never decrease, even if a kernel counter disappears with its
   * table or device.
   * @throws HOST_NFTABLES_REFUSED, HOST_NETLINK_REFUSED, HOST_COMMAND_FAILED
   */
  read(): Promise<Totals> {
    return this.#serialize(() => this.#read());
  }

  async #read(): Promise<Totals> {
    const present = new Map<string, number>();
    for (const [reason, source, packets] of (await Promise.all([ofRules(), ofPrograms(), ofTapQueues()])).flat()) {
      const before = this.#before.get(`${reason} ${source}`) ?? 0;
      this.#totals[reason] += packets < before ? packets : packets - before;
      present.set(`${reason} ${source}`, packets);
    }
    this.#before = present;
    return { ...this.#totals };
  }
}

async function ofRules(): Promise<readonly Counted[]> {
  const byCounter = new Map(reasons.map((reason) => [dropCounter(reason), reason]));
  return (await listAllCounters()).flatMap(({ table, name, packets }): readonly Counted[] => {
    const reason = byCounter.get(splitFullName(name).name);
    return reason !== undefined && isOwnTable(table.name)
      ? [[reason, `${table.family} ${table.name} ${name}`, packets]]
      : [];
  });
}

async function ofPrograms(): Promise<readonly Counted[]> {
  const counts = (await carryOutAttach(["drops"], undefined)).split(" ");
  return reasonsOfPrograms.map((reason, at) => [reason, "programs", Number(counts[at])]);
}

/** Reads the drops of the TAP devices. A frame passes the qdisc and then the device's queue, and either may be full. */
async function ofTapQueues(): Promise<readonly Counted[]> {
  const RTM_GETQDISC = 38;
  const TC_H_ROOT = 0xffff_ffff;
  const TCA_STATS = 3;
  const tcmsgBytes = 20;
  const disciplines = await dump({ what: "read the queues", type: RTM_GETQDISC, header: struct(tcmsgBytes, []) });
  const devices = readText("/proc/self/net/dev")?.split("\n") ?? [];
  const taps = (await listLinks("tun")).filter(({ name }) => isOverlayDevice(name));
  return taps.flatMap(({ name, index }): readonly Counted[] => {
    const root = disciplines.find(({ body }) => body.readUInt32LE(4) === index && body.readUInt32LE(12) === TC_H_ROOT);
    const inDiscipline = root && attributesOf(root, tcmsgBytes).bytes(TCA_STATS)?.readUInt32LE(12);
    const inDevice = devices.map((line) => line.trim().split(/[\s:]+/)).find(([device]) => device === name)?.[12];
    return [
      ["tap_queue", `discipline ${index}`, inDiscipline ?? 0],
      ["tap_queue", `device ${index}`, Number(inDevice ?? 0)],
    ];
  });
}
