/** Pods that all policies treat alike. The object stays the same until one of its pods changes; it also caches compiled parts. */
import type { IpFamily } from "../../../base/ip.ts";
import type { NumberedIp } from "./ip.ts";
import type { Pod } from "./pod.ts";
import type { Direction } from "./policy.ts";

/** Verdict by address: the chain that decides. */
export type Part = ReadonlyMap<string, string>;

interface Made {
  readonly verdict: string;
  readonly without: ReadonlySet<string>;
  readonly part: Part;
}

export class PodGroup {
  /** At least one. */
  readonly pods: readonly Pod[];
  readonly #spans: Partial<Record<IpFamily, readonly [NumberedIp, NumberedIp] | null>> = {};
  readonly #made: Readonly<Record<Direction, Partial<Record<IpFamily, Made>>>> = { egress: {}, ingress: {} };

  constructor(pods: readonly Pod[]) {
    this.pods = pods;
  }

  /** A representative. */
  get any(): Pod {
    return this.pods[0] as Pod;
  }

  /** The addresses that identify the pods as peers. */
  addresses(family: IpFamily, without: ReadonlySet<string>): Pod["addresses"] {
    return this.pods.flatMap(({ peerAddresses }) =>
      peerAddresses.filter((ip) => ip.family === family && !without.has(ip.text)),
    );
  }

  /** The lowest and the highest address of a family; null when the group has none. */
  span(family: IpFamily): readonly [NumberedIp, NumberedIp] | null {
    let span = this.#spans[family];
    if (span !== undefined) return span;
    const sorted = this.addresses(family, none).toSorted((a, b) => (a.value < b.value ? -1 : 1));
    const [least, greatest] = [sorted[0], sorted.at(-1)];
    span = least && greatest ? [least, greatest] : null;
    this.#spans[family] = span;
    return span;
  }

  /** All addresses of a family, except those in `without`, with this verdict. */
  part(direction: Direction, family: IpFamily, verdict: string, without: ReadonlySet<string>): Part {
    const made = this.#made[direction][family];
    if (made?.verdict === verdict && made.without === without) return made.part;
    const part = new Map(this.addresses(family, without).map(({ text }) => [text, verdict]));
    this.#made[direction][family] = { verdict, without, part };
    return part;
  }
}

const none: ReadonlySet<string> = new Set();
