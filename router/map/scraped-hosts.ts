/**
 * The hosts for a scrape of the metrics, from the same sources as the map
 * (docs/design/diagnostics.md#metrics-of-the-whole-mesh).
 */
import type { PeerKey } from "../../base/host-id.ts";
import type { Millis } from "../../base/time.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import { askHosts, type SurveyParts } from "./hosts-handlers.ts";

export type OwnReport = Pick<HostDescription, "version" | "warningCounts" | "published" | "traffic" | "cutOff">;

/**
 * How long a host's description is used for scrapes. Querying 1,000 hosts takes 25 seconds, and a scrape must not wait
 * for that, so it also uses the answers to earlier scrapes.
 */
const describedMsMax: Millis = 180_000;
/**
 * A scrape waits, for up to 2 seconds, only for hosts whose last answer is older than this. So a host that has just
 * failed does not delay the scrape.
 */
const freshMs: Millis = 45_000;
/**
 * A host with a low connection limit may be on a metered link. Scrapes ask it only after this time, and use its answer
 * for this much longer.
 */
const selectiveRestMs: Millis = 600_000;

/**
 * Returns all hosts for a scrape. With the scope `host`, only this host has details, and no other host is queried. With
 * the scope `mesh`, all hosts are queried for their details.
 */
export async function scrapedHosts(parts: SurveyParts, scope: "host" | "mesh", own: OwnReport) {
  const { overview } = parts;
  const { key: self, peers } = parts.drive.status().mesh;
  const restMs = (key: PeerKey) => (peers.get(key)?.isSelective ? selectiveRestMs : 0);
  if (scope === "mesh") {
    const earlier = parts.survey().descriptions;
    const dueForMs = (key: PeerKey) => parts.now() - (earlier.get(key)?.at ?? Number.NEGATIVE_INFINITY) - restMs(key);
    const others = overview.hosts().flatMap(({ key }) => (key === self ? [] : key));
    const awaited = others.filter((key) => dueForMs(key) > freshMs);
    await askHosts(parts, awaited, { except: others.filter((key) => dueForMs(key) < 0) });
  }
  const { descriptions } = parts.survey();
  return overview.hosts().map((host) => {
    if (scope === "host" && host.key !== self) return host;
    const last = descriptions.get(host.key);
    const isCurrent =
      last !== undefined && host.downSince === null && parts.now() - last.at <= describedMsMax + restMs(host.key);
    const recent = isCurrent ? last.description : undefined;
    const current = host.key === self ? own : recent;
    // For a host that is down, use its last description, so that its published ports show as dead and do not vanish.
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
