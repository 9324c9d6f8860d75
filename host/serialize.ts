/** Queues for asynchronous jobs, which run in the order of their calls. */

/**
 * Returns a queue that runs jobs one at a time. A job begins when the earlier jobs have settled. It never begins
 * synchronously, so the caller may still change the state that the job will read.
 */
export function oneAtATime(): <T>(work: () => Promise<T>) => Promise<T> {
  let last: Promise<unknown> = Promise.resolve();
  return (work) => {
    const mine = last.then(() => work());
    // A failure goes only to the job's own caller. The next job runs regardless.
    last = Promise.allSettled([mine]);
    return mine;
  };
}

/**
 * Returns a function that runs `work` one call at a time, and merges all waiting calls into a single next run. Use it
 * for work that handles everything that is pending.
 */
export function coalesced<Result = void>(work: () => Promise<Result>): () => Promise<Result> {
  const serialize = oneAtATime();
  let next: Promise<Result> | undefined;
  return () => {
    next ??= serialize(() => {
      next = undefined;
      return work();
    });
    return next;
  };
}

/** Runs at most `count` jobs at a time. */
export function atMost(count: number): <T>(work: () => Promise<T>) => Promise<T> {
  let free = count;
  const waiting: (() => void)[] = [];
  return async (work) => {
    if (free > 0) free--;
    else await new Promise<void>((resolve) => waiting.push(resolve));
    try {
      return await work();
    } finally {
      const next = waiting.shift();
      if (next === undefined) free++;
      else next();
    }
  };
}

/** Jobs with the same name run one after the other, in the order of their calls. */
export function queuesByName(): <T>(name: string, work: () => Promise<T>) => Promise<T> {
  const last = new Map<string, Promise<unknown>>();
  return async (name, work) => {
    const before = last.get(name) ?? Promise.resolve();
    const mine = before.then(() => work());
    const tail = Promise.allSettled([mine]);
    last.set(name, tail);
    try {
      return await mine;
    } finally {
      if (last.get(name) === tail) last.delete(name);
    }
  };
}
