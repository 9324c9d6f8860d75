/**
 * There are two kinds of failure. Operating errors (caused by a user, a file or the kernel) are `WeaveError`s. Only
 * code that does I/O throws them, and callers match them by `code`, never by class or message. Invalid data from the
 * network never throws: decoders return a `Result`.
 */

/** The machine-readable details of an error, such as the peer, address, file or limit that it concerns. */
export type Facts = Readonly<Record<string, string | number | boolean | undefined>>;

/** The command's exit status follows from the kind of an error. */
export type ErrorKind =
  | "failed"
  | "usage"
  | "running"
  | "unknown"
  | "refused"
  | "timeout"
  | "unreachable"
  | "forbidden"
  | "unavailable"
  | "fault";

/** A module's errors, by code. */
export type ErrorKinds = Readonly<Record<string, ErrorKind>>;

/** An operating error. It has a stable code (`MODULE_WHAT_HAPPENED`), facts, and a message that says what to do. */
export class WeaveError extends Error {
  readonly code: string;
  readonly facts: Facts;

  constructor(code: string, message: string, facts: Facts = {}, cause?: unknown) {
    super(message, cause === undefined ? undefined : { cause });
    this.name = "WeaveError";
    this.code = code;
    this.facts = facts;
  }
}

/** For `catch`: ignores errors with this code, and throws others again. */
export function ignoring(code: string): (error: unknown) => undefined {
  return (error) => {
    if (!(error instanceof WeaveError) || error.code !== code) throw error;
  };
}

/** The outcome of decoding or checking untrusted input; never thrown. */
export type Result<T, E = string> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: E };

export function ok<T>(value: T): { readonly ok: true; readonly value: T } {
  return { ok: true, value };
}

export function failed<E>(error: E): { readonly ok: false; readonly error: E } {
  return { ok: false, error };
}
