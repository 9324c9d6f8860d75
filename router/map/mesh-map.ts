/** Provides the map of the mesh, and describes this host for the maps of other hosts. */
import { setImmediate as nextTurn } from "node:timers/promises";
import type { MapView, ProtectionView } from "../../api/mesh-map.ts";
import { cached } from "../../base/cached.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import type { Millis } from "../../base/time.ts";
import type { DirectoryView } from "../../features/containers/directory.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import type { SurveyInput, SurveyStatus } from "../../gossip/survey/survey-types.ts";
import type { RouterStatus } from "../status/router-status.ts";
import { type MapFacts, mapView } from "./map-view.ts";
import { SelfDescription, type SelfFacts } from "./self-description.ts";

export interface MapParts {
  status(): RouterStatus;
  survey(): SurveyStatus;
  feed(input: Extract<SurveyInput, { readonly kind: "look" | "description" }>): void;
  now(): Millis;
  facts(): Promise<SelfFacts>;
  readonly overview: MapFacts["overview"];
  readonly directory: Pick<DirectoryView, "of" | "all">;
  protections(): (address: string) => ProtectionView;
}

/** How long this host's own description is cached, because several pages and commands may ask at the same time. */
const freshMs: Millis = 200;
/** The number of containers whose protection is evaluated before the router turns to its other work. */
const evaluatedAtOnce = 100;

export function meshMap(parts: MapParts) {
  const { overview, directory } = parts;
  const self = new SelfDescription();
  const describeSelf = async (): Promise<HostDescription> => {
    const facts = await parts.facts();
    return self.describe(parts.status(), parts.now(), facts);
  };
  const describeRecently = cached(freshMs, () => parts.now(), describeSelf);
  return {
    describeSelf,
    /** Returns the current view, and keeps asking other hosts for a while. */
    async view({ protection }: { readonly protection: boolean }): Promise<MapView> {
      parts.feed({ kind: "look" });
      const protectionAt = protection ? await evaluateProtections(parts) : undefined;
      const own = await describeRecently();
      const { descriptions } = parts.survey();
      const facts = { own, descriptions, overview, directory, protectionAt };
      return mapView(parts.status(), { time: Date.now(), now: parts.now(), ...facts });
    },
    /** Describes this host for other hosts that ask. It bypasses the cache, which may lack the latest change. */
    async describe(): Promise<void> {
      const description = await describeSelf().catch(fallBackTo(undefined, "host-description-is-retried"));
      if (description !== undefined) parts.feed({ kind: "description", description });
    },
  };
}

/**
 * Evaluates the protection of all containers, and returns a function that looks it up by address. After a change of
 * policies that takes about a second for 5,000 containers, so the work is split, and DNS queries do not wait for it.
 */
export async function evaluateProtections(
  parts: Pick<MapParts, "directory" | "protections">,
): Promise<(address: string) => ProtectionView> {
  const evaluate = parts.protections();
  const results = new Map<string, ProtectionView>();
  const protectionAt = (address: string) => results.getOrInsertComputed(address, () => evaluate(address));
  const addresses = parts.directory.all().flatMap((entry) => (entry.kind === "container" && entry.addresses[0]) || []);
  for (const [at, address] of addresses.entries()) {
    if (at > 0 && at % evaluatedAtOnce === 0) await nextTurn();
    protectionAt(address);
  }
  return protectionAt;
}
