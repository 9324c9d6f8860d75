/** The map of the mesh, and this host's part of others' maps. */
import type { MapView } from "../../api/mesh-map.ts";
import { cached } from "../../base/cached.ts";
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
  known(): Pick<MapFacts, "containers" | "endOf" | "events">;
}

/** After an event, several pages often ask at the same time. */
const freshMs: Millis = 200;

export class MeshMap {
  readonly #parts: MapParts;
  readonly #description = new SelfDescription();
  readonly #own: () => Promise<Description | undefined>;

  constructor(parts: MapParts) {
    this.#parts = parts;
    this.#own = cached(
      freshMs,
      () => parts.now(),
      () => this.describeSelf(),
    );
  }

  /** Returns the current view, and keeps asking other hosts for a while. */
  async view(): Promise<MapView> {
    const parts = this.#parts;
    parts.feed({ kind: "look" });
    const own = await this.#own();
    const { descriptions } = parts.survey();
    return mapView(parts.status(), { time: Date.now(), now: parts.now(), own, descriptions, ...parts.known() });
  }

  /** Does not use the cache, which may lack the last change. */
  async describe(): Promise<void> {
    const description = await this.describeSelf().catch(() => undefined);
    if (description !== undefined) this.#parts.feed({ kind: "description", description });
  }

  async describeSelf(): Promise<Description> {
    const facts = await this.#parts.facts();
    return this.#description.describe(this.#parts.status(), this.#parts.now(), facts);
  }
}
