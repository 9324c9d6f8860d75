/**
 * Waits for a process without a fixed deadline. On a busy machine a healthy process can take any time, so only time that
 * the process itself wastes counts against it. The facts come from proc_pid_stat(5).
 */
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { failed, ok, type Result } from "./error.ts";
import { fallBackTo } from "./ignored-errors.ts";
import { maxOf, pushAll } from "./lists.ts";
import type { Millis } from "./time.ts";

export interface ProgressOptions {
  /** Returns the processes that do the work. Their descendants count too. It is called at most once per sample. */
  pids(): readonly number[] | Promise<readonly number[]>;
  /** Names the current step of the work. Both limits start again at each step that was not seen before. */
  step?(): string;
  /**
   * How long the processes may sleep in total, or be stopped or blocked on a disk without a break. Time in which one of
   * them runs or waits for a CPU does not count.
   */
  readonly idleMsMax: Millis;
  /** How much CPU time they may use, which ends an endless loop. The default is ten times `idleMsMax`. */
  readonly cpuMsMax?: Millis;
}

const pauseMsMin: Millis = 25;
const pauseMsMax: Millis = 1_000;
/**
 * The pause between two probes, as a share of the time waited so far. A long wait means that the machine is short of
 * CPU time, and frequent probes would take more of it from the processes.
 */
const pauseShare = 0.05;
const sampleMsMax: Millis = 1_000;
/** The unit of CPU times in /proc, which is the same on all architectures that weave supports. */
const tickMs: Millis = 10;

/**
 * Calls `probe` repeatedly until it returns a value. Fails as soon as the processes are stuck, even during a call of
 * `probe`, with a phrase such as "made no progress for 60 s".
 * @throws the error of `probe` or of `options.pids`
 */
export async function whileProgressing<T>(
  options: ProgressOptions,
  probe: () => T | undefined | Promise<T | undefined>,
): Promise<Result<T>> {
  const end = new AbortController();
  const { signal } = end;
  const poll = async () => {
    const began = performance.now();
    for (;;) {
      const value = await probe();
      if (value !== undefined) return ok(value);
      const pauseMs = Math.min(pauseMsMax, Math.max(pauseMsMin, pauseShare * (performance.now() - began)));
      await sleep(pauseMs, undefined, { signal });
    }
  };
  try {
    return await Promise.race([poll(), awaitStall(options, signal).then(failed)]);
  } finally {
    end.abort();
  }
}

/** Samples the processes until they exceed a limit, and returns which. */
async function awaitStall(options: ProgressOptions, signal: AbortSignal): Promise<string> {
  const { idleMsMax, cpuMsMax = 10 * idleMsMax } = options;
  // Count samples instead of reading the clock, because this process may itself be suspended or starved.
  const sampleMs = Math.min(sampleMsMax, idleMsMax / 10);
  const steps = new Set<string | undefined>();
  let spent = { asleepMs: 0, cpuMs: 0 };
  /** By process id: its CPU time at the last sample, and how long it has been stopped or blocked since it last ran. */
  let before = new Map<number, { readonly cpuMs: Millis; readonly frozenMs: Millis }>();
  for (;;) {
    await sleep(sampleMs, undefined, { signal });
    const step = options.step?.();
    // A process that crashes and is restarted repeats its steps, which is not progress.
    if (!steps.has(step)) spent = { asleepMs: 0, cpuMs: 0 };
    steps.add(step);

    const now: typeof before = new Map();
    // CPU time alone does not show progress, because a process that waits in vain still runs its timers.
    let isAsleep = true;
    for (const { pid, cpuMs } of withDescendants(await options.pids())) {
      const states = statsIn(`/proc/${pid}/task`).map(({ state }) => state);
      const isFrozen = states.some((state) => "DTt".includes(state));
      if (isFrozen || states.includes("R")) isAsleep = false;
      const last = before.get(pid) ?? { cpuMs, frozenMs: 0 };
      spent.cpuMs += cpuMs - last.cpuMs;
      now.set(pid, { cpuMs, frozenMs: isFrozen && cpuMs === last.cpuMs ? last.frozenMs + sampleMs : 0 });
    }
    before = now;
    if (isAsleep) spent.asleepMs += sampleMs;

    const frozenMs = maxOf(Array.from(now.values(), (sample) => sample.frozenMs));
    if (Math.max(spent.asleepMs, frozenMs) >= idleMsMax) return `made no progress for ${idleMsMax / 1_000} s`;
    if (spent.cpuMs >= cpuMsMax) return `used ${cpuMsMax / 1_000} s of CPU time without finishing`;
  }
}

interface Stat {
  readonly pid: number;
  readonly parent: number;
  /** `R`: runs or waits for a CPU; `S`: sleeps; `D`: is blocked, usually on a disk; `T` and `t`: is stopped. */
  readonly state: string;
  readonly cpuMs: Millis;
}

/** Reads all of /proc, because not every kernel lists a process's children. */
function withDescendants(pids: readonly number[]): readonly Stat[] {
  const all = pids.length === 0 ? [] : statsIn("/proc");
  const children = Map.groupBy(all, ({ pid, parent }) => (pids.includes(pid) ? "roots" : parent));
  const found = children.get("roots") ?? [];
  // The loop also visits the processes that it adds.
  for (const { pid } of found) pushAll(found, children.get(pid) ?? []);
  return found;
}

/** Reads the processes in /proc, or the threads in a process's directory `task`. */
function statsIn(directory: string): readonly Stat[] {
  const entries = unlessGone(() => readdirSync(directory)) ?? [];
  return entries.flatMap((entry) => {
    const stat = /^\d+$/.test(entry) && unlessGone(() => readFileSync(`${directory}/${entry}/stat`, "utf8"));
    if (!stat) return [];
    // Skip the program's name, which stands in parentheses and may itself contain spaces and parentheses.
    const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
    const cpuMs = tickMs * (Number(fields[11]) + Number(fields[12]));
    return { pid: Number(entry), state: fields[0] ?? "", parent: Number(fields[1]), cpuMs };
  });
}

function unlessGone<T>(read: () => T): T | undefined {
  try {
    return read();
  } catch (error) {
    return fallBackTo(undefined, "process-is-unreadable")(error);
  }
}
