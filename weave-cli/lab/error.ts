/** Errors of labs. Codes are stable, and messages include the remedy. */
import { type ErrorKinds, type Facts, WeaveError } from "../../base/error.ts";

export const labErrors = {
  /** There is no lab of that name. Facts: lab. */
  LAB_UNKNOWN: "unknown",
  /** A lab with this name is running, or was left over by a crash. Facts: lab. */
  LAB_EXISTS: "running",
  /** A name, count, percentage or other argument that is out of bounds. Facts: text. */
  LAB_INVALID_ARGUMENT: "usage",
  /** The lab has no such host or container. Facts: lab, name. */
  LAB_MEMBER_UNKNOWN: "unknown",
  /** The topology has no link between the two hosts, or the host has no such cable. Facts: lab, from, to. */
  LAB_LINK_ABSENT: "unknown",
  /** A host is down (`weave lab kill --host`): start it first. Facts: lab, host. */
  LAB_HOST_DOWN: "refused",
  /** A router, a connection or the lock of labs did not become ready in time. Facts: lab, what, log. */
  LAB_NOT_READY: "failed",
  /** This user cannot start a lab on this machine. The message gives the reason and a command that helps. */
  LAB_NOT_POSSIBLE: "unavailable",
} satisfies ErrorKinds;

export function labError(code: keyof typeof labErrors, message: string, facts: Facts = {}): WeaveError {
  return new WeaveError(code, message, facts);
}

/** Returns an error with the code LAB_INVALID_ARGUMENT. `text` is the argument as the user gave it. */
export function invalidArgument(text: string, message: string): WeaveError {
  return labError("LAB_INVALID_ARGUMENT", message, { text });
}
