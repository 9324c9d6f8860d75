/**
 * Keeps an admin's enforcement report current: it asks the hosts that have not confirmed the current restrictions, and
 * logs those that stay behind. Once all reachable hosts have confirmed, it has no timer and sends nothing.
 */
import { watchInputs } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { EnforcementDeps } from "./deps.ts";
import type { Enforcement } from "./enforcement.ts";

/** The pause before a round of questions. It doubles while a host stays behind, and a change resets it. */
const pauseMs = { first: 1_000, max: 30_000 } as const;
/** How long the first round after a change repeats its questions. Later rounds ask once or twice. */
const roundMs = { first: 5_000, later: 100 } as const;
/** How long a reachable host may stay behind before that is logged. It covers a restart of the host's router. */
const graceMs: Millis = 30_000;

export class Monitor {
  readonly #deps: EnforcementDeps;
  readonly #enforcement: Enforcement;
  /** By id, the reachable hosts that are behind: since when, and the cause that was logged last. */
  #behind = new Map<string, { readonly since: Millis; readonly logged: string | null }>();
  #pauseMs: Millis = pauseMs.first;
  #timer: { readonly cancel: () => void; readonly at: Millis } | undefined;
  #isAsking = false;
  #hasChanged = false;
  readonly #closed = new AbortController();

  constructor(deps: EnforcementDeps, enforcement: Enforcement) {
    this.#deps = deps;
    this.#enforcement = enforcement;
  }

  start(): void {
    const { restrictions, revisions } = this.#deps;
    revisions.present.watch(() => this.#enforcement.forgetAbsent());
    watchInputs({ ...restrictions, present: revisions.present }, () => this.wake());
    this.wake();
  }

  /** Begins a round soon. Call it when the report may have changed. */
  wake(): void {
    this.#hasChanged = true;
    this.#pauseMs = pauseMs.first;
    this.schedule();
  }

  close(): void {
    this.#closed.abort();
    this.#timer?.cancel();
  }

  /** Makes sure that a round follows, without shortening the pause. */
  schedule(): void {
    const { clock, isAdmin, self } = this.#deps;
    const at = clock.now() + this.#pauseMs;
    if (this.#isAsking || this.#closed.signal.aborted || !isAdmin(self)) return;
    if (this.#timer !== undefined && this.#timer.at <= at) return;
    this.#timer?.cancel();
    this.#timer = { at, cancel: clock.after(this.#pauseMs, () => void this.#runRound()) };
  }

  async #runRound(): Promise<void> {
    const enforcement = this.#enforcement;
    const timeoutMs = this.#hasChanged ? roundMs.first : roundMs.later;
    this.#timer = undefined;
    this.#hasChanged = false;
    this.#isAsking = true;
    const { signal } = this.#closed;
    await enforcement.ask({ includes: (host, kind) => !enforcement.isEnforcedBy(host, kind) }, timeoutMs, { signal });
    this.#isAsking = false;
    if (signal.aborted) return;
    this.#log();
    if (!this.#hasChanged) this.#pauseMs = Math.min(2 * this.#pauseMs, pauseMs.max);
    if (this.#hasChanged || this.#behind.size > 0) this.schedule();
  }

  #log(): void {
    const { clock, event: report } = this.#deps;
    const before = this.#behind;
    this.#behind = new Map();
    for (const { id, name: host, state, cause, reason, remedy } of this.#enforcement.report().hosts) {
      const { since = clock.now(), logged = null } = before.get(id) ?? {};
      if (state === "enforced" && logged !== null) report(event("info", "enforced-again", { host }));
      if (state === "enforced" || state === "offline") continue;
      // Under continuous changes a host is always asked about outdated records, which says nothing against it.
      if (cause === "not-asked") {
        this.#behind.set(id, { since: logged === null ? clock.now() : since, logged });
        continue;
      }
      const isDue = cause !== logged && (state === "failed" || clock.now() - since >= graceMs);
      if (isDue) report(event("warn", "not-enforced", { host, reason: reason ?? "", remedy: remedy ?? "" }));
      this.#behind.set(id, { since, logged: isDue ? cause : logged });
    }
  }
}
