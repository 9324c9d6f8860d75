/** The features of a router, in order. Each method here calls the method of the same name on every feature. */
import type { Handlers } from "../api/routes.ts";
import { assert } from "../base/assert.ts";
import { type EventOutput, event } from "../base/machine.ts";
import type { Metric } from "../base/metric.ts";
import { type Warning, warningsOfKind } from "../base/warning-kinds.ts";
import type { AttachHooks, Feature } from "../features/feature.ts";

/** Fails the launch if a feature was created but has no place in the order, so that it would never begin. */
export function assertListed(created: Iterable<Feature>, ordered: readonly Feature[]): void {
  for (const feature of created) assert(ordered.includes(feature), `the feature "${feature.name}" is not in the list`);
}

export class FeatureList implements AttachHooks {
  readonly all: Feature[] = [];
  readonly #report: (event: EventOutput) => void;

  constructor(report: (event: EventOutput) => void) {
    this.#report = report;
  }

  /**
   * Starts the features one after the other, and tells `onNext` the name of each beforehand. An exception ends the
   * launch, and no later feature begins.
   */
  async begin(onNext?: (name: string) => void): Promise<void> {
    for (const feature of this.all) {
      onNext?.(feature.name);
      await feature.begin?.();
      this.#report(event("debug", "module-begun", { module: feature.name }));
    }
  }

  /**
   * Calls `call` for each feature, and only logs an exception. Features read stored data that other hosts wrote, so an
   * exception that ended the router would recur at every launch.
   */
  notify(call: (feature: Feature) => void): void {
    for (const feature of this.all)
      try {
        call(feature);
      } catch (error) {
        this.#report(event("warn", "values-not-read", { module: feature.name, reason: (error as Error).message }));
      }
  }

  async admit(...[container, signal]: Parameters<AttachHooks["admit"]>): Promise<void> {
    for (const feature of this.all) await feature.admit?.(container, signal);
  }

  async prepare(...[container]: Parameters<AttachHooks["prepare"]>): Promise<void> {
    for (const feature of this.all) await feature.prepare?.(container);
  }

  handlers(): Partial<Handlers> {
    return Object.fromEntries(this.all.flatMap(({ handlers = {} }) => Object.entries(handlers)));
  }

  warnings(): readonly Warning[] {
    return this.all.flatMap((feature) => warningsOfKind(feature.warningKind ?? "other", feature.warnings?.() ?? []));
  }

  /**
   * Returns each feature's status line by its name. A feature that throws shows its error, and the others still show.
   */
  async statusLines(): Promise<Record<string, string>> {
    const lines: Record<string, string> = {};
    for (const feature of this.all) {
      const line = await (async () => feature.statusLine?.())().catch((error: Error) => `unknown: ${error.message}`);
      if (line !== undefined) lines[feature.name] = line;
    }
    return lines;
  }

  async metrics(): Promise<readonly Metric<void>[]> {
    return (await Promise.all(this.all.map(async (feature) => (await feature.metrics?.()) ?? []))).flat();
  }
}
