/** The rules that the router adds to each request for an address. */

import { apiError } from "../api/error.ts";
import type { Cidr } from "../base/address.ts";
import type { Drive } from "./drive.ts";
import type { FullDisk } from "./state/full-disk.ts";
import { joinRefusalOf } from "./status/join-refusal.ts";
import type { RouterStatus } from "./status/router-status.ts";

const checkEveryMs = 1_000;

type Request = Drive<RouterStatus>["request"];

/**
 * Wraps `drive.request`, so that an allocation stays out of the subnets that `avoided` returns. On a host that all
 * other hosts refuse, the allocation fails early instead of waiting for its timeout.
 * @throws NOT_A_MEMBER, STORE_FULL
 */
export function requestOf(
  drive: Drive<RouterStatus>,
  disk: FullDisk,
  avoided: () => readonly (readonly Cidr[])[],
): Request {
  return async (body, timeoutMs, signal) => {
    disk.assertRoom(body);
    if (body.kind !== "allocate") return drive.request(body, timeoutMs, signal);
    const refused = new AbortController();
    const timer = setInterval(() => {
      const status = drive.status();
      if (status.ipam.range !== undefined) clearInterval(timer);
      const refusal = joinRefusalOf(status);
      if (refusal !== undefined) refused.abort(apiError("NOT_A_MEMBER", refusal));
    }, checkEveryMs);
    try {
      const ended = signal ? AbortSignal.any([signal, refused.signal]) : refused.signal;
      return await drive.request({ ...body, avoid: avoided() }, timeoutMs, ended);
    } catch (error) {
      throw refused.signal.aborted ? refused.signal.reason : error;
    } finally {
      clearInterval(timer);
    }
  };
}
