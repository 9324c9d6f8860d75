/** Whether packets pass on a host, and why not. */

/** `GET /v1/ready`: ready means that packets pass, not that a process runs. */
export interface ReadyView {
  readonly ready: boolean;
  readonly checks: readonly {
    /** `datapath`, `bridge`, `addresses`, `peers`, `protection`, `policy`, `names`. */
    readonly name: string;
    readonly ok: boolean;
    readonly detail: string;
  }[];
}

/** The reasons as text; empty when ready. */
export function whyNotReady({ checks }: ReadyView): string {
  const reasons = checks.filter(({ ok }) => !ok).map(({ detail }) => detail);
  return reasons.join("; ");
}
