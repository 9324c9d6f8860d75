/** Defines flags that take a duration, so that all of them accept the same units and report mistakes alike. */
import { InvalidArgumentError, Option } from "commander";
import { parseDuration } from "../../base/duration.ts";
import type { Millis } from "../../base/time.ts";

/** Each field is a duration as a user would type it, such as `30s`. */
export interface DurationRules {
  /** The default is `0s`. */
  readonly min?: string;
  readonly max: string;
  /** The value if the flag is absent. */
  readonly default?: string;
  /** The value if the flag is given without one. Setting this makes the value optional. */
  readonly preset?: string;
}

/**
 * Returns the option `FLAG <DURATION>`. The command receives its value in whole milliseconds.
 * @example durationOption("--wait", "how long to wait", { max: "1h", default: "60s" })
 */
export function durationOption(flag: string, help: string, rules: DurationRules): Option {
  const option = new Option(`${flag} ${rules.preset === undefined ? "<DURATION>" : "[DURATION]"}`, help);
  option.argParser((text) => checkDuration(text, rules));
  if (rules.default !== undefined) option.default(checkDuration(rules.default, rules), rules.default);
  if (rules.preset !== undefined) option.preset(rules.preset);
  return option;
}

function checkDuration(text: string, { min = "0s", max }: DurationRules): Millis {
  const [minMs = 0, maxMs = 0] = [min, max].map(parseDuration);
  const allowedMs = (candidate: string) => {
    const ms = parseDuration(candidate);
    return ms !== undefined && ms >= minMs && ms <= maxMs ? Math.round(ms) : undefined;
  };
  const ms = allowedMs(text);
  if (ms !== undefined) return ms;
  const withUnits = /^[\d.]+$/.test(text) ? ["s", "m", "h", "d"].map((unit) => text + unit) : [];
  const examples = withUnits.filter((candidate) => allowedMs(candidate) !== undefined);
  if (examples.length > 0)
    throw new InvalidArgumentError(
      `Add a unit, for example ${new Intl.ListFormat("en", { type: "disjunction" }).format(examples)}.`,
    );
  throw new InvalidArgumentError(`Use a duration from ${min} to ${max}. The units are s, m, h and d.`);
}
