/** The summary of a run of seeds: its result, its speed, which faults struck, and which excuses were needed. */
import type { SeedReport } from "./seed-worker.ts";

export class Summary {
  seeds = 0;
  failed = 0;
  /** Strikes of each kind. */
  readonly faults = new Map<string, number>();
  /** Seeds in which each excuse hid a broken rule. */
  readonly #excused = new Map<string, number>();
  #milliseconds = 0;

  add({ faults, excused, milliseconds, violations }: SeedReport): void {
    this.seeds++;
    if (violations.length > 0) this.failed++;
    for (const [kind, count] of Object.entries(faults)) this.faults.set(kind, (this.faults.get(kind) ?? 0) + count);
    for (const name of Object.keys(excused)) this.#excused.set(name, (this.#excused.get(name) ?? 0) + 1);
    this.#milliseconds += milliseconds;
  }

  text(): string {
    return [
      `${this.seeds} seeds, ${this.failed} failed, ${Math.round(this.#milliseconds / Math.max(1, this.seeds))} ms a seed`,
      `faults: ${listed(this.faults)}`,
      `excuses, with the number of seeds that needed them: ${listed(this.#excused)}`,
    ].join("\n");
  }
}

function listed(counts: ReadonlyMap<string, number>): string {
  const each = Array.from(counts, ([name, count]) => `${name} (${count})`);
  return each.toSorted().join("; ") || "none";
}
