/** Finds wrong clocks. Checks that this host's year is plausible, and compares its clock with connected hosts. */

import type { WeaveClient } from "../../api/client.ts";
import { hostLabel } from "../../api/host-label.ts";
import type { ConnectionView } from "../../api/status.ts";
import { note } from "../output.ts";
import { duration, plural } from "../render.ts";
import { type Finding, okFinding, warn } from "./finding.ts";

/**
 * The largest tolerated clock offset. It exceeds both the error of a synchronised clock and the measuring error that a
 * slow answer causes.
 */
const differenceMsMax = 5_000;
/** An earlier year cannot be right, because this program did not exist then. */
const yearLeast = 2026;
const clockMatters =
  "invitations may expire too early or too late, logs from different hosts cannot be compared, and other programs may fail to validate certificates";

/**
 * Checks that this host's clock shows a plausible year, which needs neither a router nor another host. A machine
 * without a battery for its clock starts in 1970, or on the day when its system was built.
 * @param unixMs this host's time, in milliseconds since 1970
 */
export function ownClockFinding(unixMs: number): Finding {
  const year = new Date(unixMs).getUTCFullYear();
  if (year >= yearLeast) return okFinding("clock", `the year on this host's clock (${year}) looks correct`);
  const next = "timedatectl set-ntp true (without a time server, set the time with timedatectl set-time)";
  return warn("clock", `this host's clock shows the year ${year}`, clockMatters, next);
}

export function clockFindings(connections: readonly ConnectionView[]): readonly Finding[] {
  const told = connections.flatMap(({ id, name, clockAheadMs }) =>
    typeof clockAheadMs === "number" ? [{ name: hostLabel({ id, name }), aheadMs: clockAheadMs }] : [],
  );
  const off = told.filter(({ aheadMs }) => Math.abs(aheadMs) > differenceMsMax);
  if (off.length === 0)
    return told.length === 0
      ? []
      : [okFinding("clock", `this host's clock is in sync with ${plural(told.length, "connected host")}`)];
  const next =
    "run date -u on both hosts to see which clock is wrong, then synchronize it with timedatectl set-ntp true";
  // If this host disagrees with most of several hosts, then its own clock is probably the wrong clock.
  const [first] = off;
  if (off.length > 1 && off.length > told.length / 2 && first !== undefined)
    return [
      warn(
        "clock",
        `this host's clock is ${difference(-first.aheadMs)} the clocks on ${plural(off.length, "connected host")}`,
        clockMatters,
        "synchronize this host's clock: timedatectl set-ntp true",
      ),
    ];
  return off.map(({ name, aheadMs }) =>
    warn("clock", `the clock on ${name} is ${difference(aheadMs)} this host's`, clockMatters, next),
  );
}

/** Prints a warning if a clock is wrong. Commands call it if they sign a record that contains a time. */
export async function warnOfClocks(client: WeaveClient): Promise<void> {
  const { connections } = await client.call("GET /v1/status");
  const wrong = [ownClockFinding(Date.now()), ...clockFindings(connections)].find(({ level }) => level !== "ok");
  if (wrong) note(`weave: warning: ${wrong.what}. Run timedatectl set-ntp true on the host whose clock is wrong`);
}

/** @example difference(-90_000) // "1m 30s behind" */
function difference(aheadMs: number): string {
  return `${duration(Math.abs(aheadMs))} ${aheadMs > 0 ? "ahead of" : "behind"}`;
}
