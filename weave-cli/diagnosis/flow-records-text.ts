/** Describes how long each host has recorded flows, and why a host's record is incomplete. Pure. */
import type { WatchingHostView } from "../../api/policy-suggestion.ts";
import { duration } from "../render.ts";

const missingTexts = {
  silent: " did not respond",
  off: " recorded no flows",
  refused: " rejected the request, because this host is not recognized as an admin there",
} as const;

/** @example ["h1, h2 recorded flows for 7d 0h", "h3 recorded flows for 2h 5m"] */
export function watchedLines(hosts: readonly WatchingHostView[]): readonly string[] {
  const answered = hosts.filter(({ state }) => state === "answered").toSorted((a, b) => b.watchedMs - a.watchedMs);
  return Array.from(
    Map.groupBy(answered, ({ watchedMs }) => duration(watchedMs)),
    ([time, same]) => `${namesOf(same)} recorded flows for ${time}`,
  );
}

/** Returns a line for each reason why connections are missing from the records, or no lines if they are complete. */
export function gapLines(hosts: readonly WatchingHostView[]): readonly string[] {
  const gaps = hosts.flatMap((host) =>
    (host.state === "answered" ? host.incomplete.map((text) => `: ${text}`) : [missingTexts[host.state]]).map(
      (text) => ({ ...host, text }),
    ),
  );
  return Array.from(
    Map.groupBy(gaps, ({ text }) => text),
    ([text, same]) => namesOf(same) + text,
  );
}

function namesOf(hosts: readonly WatchingHostView[]): string {
  return hosts.map(({ name, id }) => name || id).join(", ");
}

/** @example protocolPortText({ protocol: "tcp", port: 80 }) // "tcp/80" */
export function protocolPortText({
  protocol,
  port,
}: {
  readonly protocol: string;
  readonly port: number | null;
}): string {
  return port === null ? protocol : `${protocol}/${port}`;
}
