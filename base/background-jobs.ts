/** Tracks background jobs that run outside a controller, so that the barrier waits for them. */
import type { Activity } from "./barrier.ts";

/** Each job reports and retries its own failures. */
export class BackgroundJobs implements Activity {
  readonly name: string;
  readonly problem = undefined;
  readonly #running = new Set<Promise<unknown>>();

  /** @param name as `Activity.name` */
  constructor(name: string) {
    this.name = name;
  }

  /** Makes the barrier wait for a job that has begun. The job must not reject. */
  add(job: Promise<unknown>): void {
    this.#running.add(job);
    void job.finally(() => this.#running.delete(job));
  }

  pending(): Promise<unknown> | undefined {
    return this.#running.size > 0 ? Promise.all(this.#running) : undefined;
  }
}
