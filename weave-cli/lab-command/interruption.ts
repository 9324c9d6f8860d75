/**
 * Handles Ctrl-C during work that must be undone if it is interrupted. The work gets an abort signal and cleans up;
 * then the command ends with status 130. A second Ctrl-C does not interrupt the cleanup.
 */
import { constants } from "node:os";

const signals = ["SIGINT", "SIGTERM", "SIGHUP"] as const;

/** Runs `work`, and returns its result. Returns undefined if the work throws after an interruption. */
export async function interruptible<T>(
  work: (signal: AbortSignal) => Promise<T>,
  onInterrupt: () => void,
): Promise<T | undefined> {
  const controller = new AbortController();
  const interrupt = (signal: NodeJS.Signals) => {
    if (controller.signal.aborted) return;
    process.exitCode = 128 + constants.signals[signal];
    onInterrupt();
    controller.abort();
  };
  for (const signal of signals) process.on(signal, interrupt);
  try {
    return await work(controller.signal);
  } catch (error) {
    if (controller.signal.aborted) return undefined;
    throw error;
  } finally {
    // After an interruption the listeners stay: the process is about to end, with the status of the first signal.
    if (!controller.signal.aborted) for (const signal of signals) process.off(signal, interrupt);
  }
}
