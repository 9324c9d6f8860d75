/** Warns when a command has combined confined hosts with a feature that weakens confinement (features/confinement). */
import { WeaveClient } from "../api/client.ts";
import type { ConfinementGap } from "../api/members.ts";
import { fallBackTo } from "../base/ignored-errors.ts";
import { abridged } from "../base/lists.ts";
import { escapeControls } from "../base/printable.ts";
import { note } from "./output.ts";

const listedMax = 5;
/** A router that hangs must not hold up `weave launch` for long. */
const timeoutMs = 3_000;

/** Runs a command, and warns of the gaps that it has opened, even if it fails halfway. */
export async function warnOfNewGaps(run: () => Promise<void>): Promise<void> {
  const known = new Map((await readGaps()).map((gap) => [keyOf(gap), new Set(gap.hosts)]));
  try {
    await run();
  } finally {
    const opened = (await readGaps())
      .map((gap) => ({ ...gap, hosts: gap.hosts.filter((host) => !known.get(keyOf(gap))?.has(host)) }))
      .filter(({ hosts }) => hosts.length > 0);
    for (const [effect, gaps] of Map.groupBy(opened, (gap) => gap.effect)) {
      const features = abridged(
        gaps.map(({ feature }) => feature),
        listedMax,
      );
      const hosts = abridged([...new Set(gaps.flatMap((gap) => gap.hosts))], listedMax);
      note(escapeControls(`weave: warning: the confinement of ${hosts} is weakened by ${features}: ${effect}`));
    }
  }
}

/** Some commands run without a router, and the others report its absence themselves. */
function readGaps(): Promise<readonly ConfinementGap[]> {
  return new WeaveClient({ timeoutMs })
    .call("GET /v1/confinement/gaps")
    .catch(fallBackTo([], "confinement-gaps-are-unknown"));
}

function keyOf({ feature, effect }: ConfinementGap): string {
  return `${feature}: ${effect}`;
}
