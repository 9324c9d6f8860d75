/** Provides the map of the mesh, and describes this host for the maps of other hosts. */
import type { MapView } from "../../api/mesh-map.ts";
import { cached } from "../../base/cached.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import type { Millis } from "../../base/time.ts";
import type { Description } from "../../gossip/survey/description.ts";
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
  readonly directory: MapFacts["directory"];
  protections(): MapFacts["protectionAt"];
}

/** How long this host's own description is cached, because several pages and commands may ask at the same time. */
const freshMs: Millis = 200;

export function meshMap(parts: MapParts) {
  const { overview, directory } = parts;
  const self = new SelfDescription();
  const describeSelf = async (): Promise<Description> => {
    const facts = await parts.facts();
    return self.describe(parts.status(), parts.now(), facts);
  };
  const describeRecently = cached(freshMs, () => parts.now(), describeSelf);
  return {
    describeSelf,
    /** Returns the current view, and keeps asking other hosts for a while. */
    async view(): Promise<MapView> {
      parts.feed({ kind: "look" });
      const own = await describeRecently();
      const { descriptions } = parts.survey();
      const facts = { own, descriptions, overview, directory, protectionAt: parts.protections() };
      return mapView(parts.status(), { time: Date.now(), now: parts.now(), ...facts });
    },
    /** Describes this host for other hosts that ask. It bypasses the cache, which may lack the latest change. */
    async describe(): Promise<void> {
      const description = await describeSelf().catch(fallBackTo(undefined, "host-description-is-retried"));
      if (description !== undefined) parts.feed({ kind: "description", description });
    },
  };
}
