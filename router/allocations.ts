/** The rules that the router adds to each request for an address. */

import { apiError } from "../api/error.ts";
import type { Cidr } from "../base/address.ts";
import type { Clock } from "../base/time.ts";
import type { RouterDrive } from "./drive.ts";
import type { FullDisk } from "./state/full-disk.ts";
import { joinRefusalOf } from "./status/join-refusal.ts";

const checkEveryMs = 1_000;

/**
 * Wraps `drive.request`, so that an allocation stays out of the subnets that `avoided` returns. On a host that all
 * other hosts refuse, the allocation fails early instead of waiting for its timeout.
 * @throws NOT_A_MEMBER, STORE_FULL
 */
export function wrapAllocationRequests(
  drive: RouterDrive,
  disk: Pick<FullDisk, "assertRoom">,
  clock: Clock,
  avoided: () => readonly (readonly Cidr[])[],
): RouterDrive["request"] {
  return async (body, timeoutMs, signal) => {
    disk.assertRoom(body);
    if (body.kind !== "allocate") return drive.request(body, timeoutMs, signal);
    const refused = new AbortController();
    const check = () => {
      const status = drive.status();
      if (status.ipam.range === undefined) cancel = clock.after(checkEveryMs, check);
      const refusal = joinRefusalOf(status);
      if (refusal !== undefined) refused.abort(apiError("NOT_A_MEMBER", refusal));
    };
    let cancel = clock.after(checkEveryMs, check);
    try {
      const ended = signal ? AbortSignal.any([signal, refused.signal]) : refused.signal;
      return await drive.request({ ...body, avoid: avoided() }, timeoutMs, ended);
    } catch (error) {
      throw refused.signal.aborted ? refused.signal.reason : error;
    } finally {
      cancel();
    }
  };
}
