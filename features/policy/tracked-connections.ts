/**
 * Ends connections that the kernel tracks when an address gets a new owner. Otherwise a sender that was allowed to
 * reach the old owner could continue to send to the new one.
 */
import { familyOf } from "../../base/ip.ts";
import { run } from "../../host/run.ts";
import { atMost } from "../../host/turns.ts";

/** Hundreds of containers can vanish together. */
const inTurn = atMost(8);

/** Deletes the tracked connections that an address began or answered. Finding none is not an error. */
export async function forgetConnections(address: string): Promise<void> {
  const family = familyOf(address).toLowerCase();
  for (const end of ["--orig-src", "--reply-src"])
    await inTurn(() => run("conntrack", ["--delete", "--family", family, end, address], { acceptStatus: [0, 1] }));
}
