/** Namespaces that stand for containers, and are gone after the tests of the file or the `describe`. */
import { afterAll } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../../../../host/testing/scratch-namespace.ts";

/** Returns a function that makes one. */
export function scratchPods(): () => Promise<ScratchNamespace> {
  const pods: ScratchNamespace[] = [];
  afterAll(async () => {
    for (const pod of pods) await pod[Symbol.asyncDispose]();
  });
  return async () => {
    const made = await scratchNamespace("pod");
    pods.push(made);
    return made;
  };
}
