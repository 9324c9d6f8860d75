/** The hosts for a scrape of the metrics, from the same sources as the map (decision 0186). */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import type { Description } from "../../gossip/survey/description.ts";
import { askHosts, type SurveyParts } from "./hosts-handlers.ts";

export type OwnReport = Pick<Description, "version" | "warningCounts" | "published" | "traffic" | "cutOff">;

/** Asking 1,000 hosts takes 25 seconds, and a scrape must not wait for that. So it also uses the answers to earlier scrapes. */
const describedMsMax: Millis = 180_000;
/** A scrape waits, for 2 seconds, only for hosts whose last answer is older. So a host that has just failed does not delay it. */
const freshMs: Millis = 45_000;

/** With the scope `host`, only this host has details, and nothing is sent. With `mesh`, the call asks all hosts. */
export async function scrapedHosts(parts: SurveyParts, scope: "host" | "mesh", own: OwnReport) {
  const { overview } = parts;
  const self = parts.drive.status().mesh.key;
  if (scope === "mesh") {
    const earlier = parts.survey().descriptions;
    const isStale = (key: PeerKey) => parts.now() - (earlier.get(key)?.at ?? Number.NEGATIVE_INFINITY) > freshMs;
    const awaited = overview.hosts().flatMap(({ key }) => (key !== self && isStale(key) ? key : []));
    await askHosts(parts, awaited);
  }
  const { descriptions } = parts.survey();
  return overview.hosts().map((host) => {
    if (scope === "host" && host.key !== self) return host;
    const last = descriptions.get(host.key);
    const isCurrent = last !== undefined && host.downSince === null && parts.now() - last.at <= describedMsMax;
    const current = host.key === self ? own : isCurrent ? last.description : undefined;
    // The ports of a host that is down must show as dead, and not vanish.
    const known = current ?? (host.downSince === null ? undefined : last?.description);
    const details = {
      version: known?.version,
      published: known?.published ?? [],
      warningCounts: current?.warningCounts ?? [],
      containers: overview.containers(host, current),
    };
    return { ...host, details };
  });
}
