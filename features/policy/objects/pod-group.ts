/**
 * A group of pods that all policies treat alike. The object is replaced only when one of its pods changes, so it also
 * caches the group's compiled map elements.
 */
import type { IpFamily } from "../../../base/ip.ts";
import type { NumberedIp } from "./ip.ts";
import type { Pod } from "./pod.ts";
import type { Direction } from "./policy.ts";

/** A part of an nftables verdict map: for each address, the name of the chain that decides on its connections. */
export type VerdictMapPart = ReadonlyMap<string, string>;

interface Made {
  readonly verdict: string;
  readonly without: ReadonlySet<string>;
  readonly part: VerdictMapPart;
}

export class PodGroup {
  /** The pods of the group. The list is never empty. */
  readonly pods: readonly Pod[];
  readonly #spans: Partial<Record<IpFamily, readonly [NumberedIp, NumberedIp] | null>> = {};
  readonly #made: Readonly<Record<Direction, Partial<Record<IpFamily, Made>>>> = { egress: {}, ingress: {} };

  constructor(pods: readonly Pod[]) {
    this.pods = pods;
  }

  /** One pod that represents the whole group when selectors are matched. */
  get any(): Pod {
    return this.pods[0] as Pod;
  }

  /** Returns the addresses of one family that identify the pods as peers, except for those in `without`. */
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
    const least = sorted[0];
    const greatest = sorted.at(-1);
    span = least && greatest ? [least, greatest] : null;
    this.#spans[family] = span;
    return span;
  }

  /**
   * Maps the group's addresses of one family, except those in `without`, to the chain `verdict`. The result is cached.
   */
  part(direction: Direction, family: IpFamily, verdict: string, without: ReadonlySet<string>): VerdictMapPart {
    const made = this.#made[direction][family];
    if (made?.verdict === verdict && made.without === without) return made.part;
    const part = new Map(this.addresses(family, without).map(({ text }) => [text, verdict]));
    this.#made[direction][family] = { verdict, without, part };
    return part;
  }
}

const none: ReadonlySet<string> = new Set();
