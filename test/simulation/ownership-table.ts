/** Reads the table of owners that a router gave to its datapath process. */
import type { OwnershipMessage } from "../../datapath/process-messages.ts";

/** The keys of the hosts that may use an address. */
export function usersIn(table: OwnershipMessage | undefined, address: number): readonly string[] {
  const block = table?.blocks.find(([first = 0, last = 0]) => first <= address && address <= last);
  return block?.slice(2).flatMap((index) => table?.hosts[index] ?? []) ?? [];
}
