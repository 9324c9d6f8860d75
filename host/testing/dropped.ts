/** Reads the counters of rules that drop, in a test's namespace. */
import type { DropReason } from "../../base/drop-reasons.ts";
import { listAllCounters } from "../nftables/listing.ts";
import { dropCounter } from "../nftables/rules.ts";
import { splitFullName } from "../nftables/transaction.ts";

export async function droppedFor(reason: DropReason, netns: string): Promise<number> {
  const counters = (await listAllCounters(undefined, netns)).filter(
    ({ name }) => splitFullName(name).name === dropCounter(reason),
  );
  return counters.reduce((sum, { packets }) => sum + packets, 0);
}
