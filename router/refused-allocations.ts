/** Fails requests for addresses on a host that all other hosts refuse. They would otherwise wait until their timeout. */
import { apiError } from "../api/error.ts";
import type { Drive } from "./drive.ts";
import { joinRefusalOf } from "./status/join-refusal.ts";
import type { RouterStatus } from "./status/router-status.ts";

const checkEveryMs = 1_000;

type Request = Drive<RouterStatus>["request"];

/** As `drive.request`. @throws NOT_A_MEMBER */
export function requestUnlessRefused(drive: Pick<Drive<RouterStatus>, "request" | "status">): Request {
  return async (body, timeoutMs, signal) => {
    if (body.kind !== "allocate") return drive.request(body, timeoutMs, signal);
    const refused = new AbortController();
    const timer = setInterval(() => {
      const status = drive.status();
      if (status.ipam.range !== undefined) clearInterval(timer);
      // With a quorum of one the host creates the ring alone.
      const refusal = (status.ipam.consensus?.quorum ?? 2) > 1 ? joinRefusalOf(status) : undefined;
      if (refusal !== undefined) refused.abort(apiError("NOT_A_MEMBER", refusal));
    }, checkEveryMs);
    try {
      return await drive.request(body, timeoutMs, signal ? AbortSignal.any([signal, refused.signal]) : refused.signal);
    } catch (error) {
      throw refused.signal.aborted ? refused.signal.reason : error;
    } finally {
      clearInterval(timer);
    }
  };
}
