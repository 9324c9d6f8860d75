/**
 * Counts the compiler's work, and aborts a compilation that needs too much. Rules multiply: a policy of 500 KB can have
 * hundreds of classes of peers with 30,000 ports each. So no limit on the size of policies bounds that work.
 */

/** The cost of each operation, in steps. A step is about one comparison. */
export const stepsOf = {
  /** One rule in a list that becomes a key. */
  listedRule: 20,
  /** One element of a map in the kernel. */
  element: 200,
  /** A class of pods. Their number is bounded by the pods that run. */
  podClass: 1_000,
  /**
   * A class of IP blocks. The kernel's time grows with the square of their number, and other namespaces' pods may need
   * an element in each.
   */
  blockClass: 40_000,
} as const;

/** The steps that the policies of one namespace may take on one host. */
export const namespaceStepsMax = 40_000_000;

export class TooMuchWork extends Error {}

export class Work {
  /** The steps so far. */
  steps = 0;
  stepsMax: number;

  constructor(stepsMax: number) {
    this.stepsMax = stepsMax;
  }

  /** Call it before doing the work. @throws TooMuchWork */
  spend(steps: number): void {
    this.steps += steps;
    if (this.steps > this.stepsMax) throw new TooMuchWork();
  }
}
