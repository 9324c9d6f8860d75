/** The rules for the name of a host, which is signed with its admission (mesh/members/README.md#host-names). */
import { isLabelValue } from "../../base/labels.ts";
import { statedNameBytesMax } from "./statement.ts";

/**
 * Whether the text has 1 to 63 letters, digits, `-`, `_` or `.`, with a letter or digit at each end. That is the syntax
 * of a Kubernetes label's value, so that a policy can name the host.
 */
export function isHostName(text: string): boolean {
  return text !== "" && isLabelValue(text);
}

/** The valid name that is closest to a machine's host name, or to any other text. */
export function asHostName(text: string): string {
  return (
    text
      .replace(/[^\w.-]/g, "-")
      .slice(0, statedNameBytesMax)
      .replace(/^[_.-]+|[_.-]+$/g, "") || "host"
  );
}

/**
 * The first of `wanted`, `wanted-2`, `wanted-3`, ... that is free, as a valid name. Names are compared without case, as
 * DNS does, so `isTaken` gets them in lower case.
 */
export function freeName(wanted: string, isTaken: (lowerCase: string) => boolean): string {
  const base = asHostName(wanted);
  let name = base;
  for (let number = 2; isTaken(name.toLowerCase()); number++) {
    const suffix = `-${number}`;
    name = base.slice(0, statedNameBytesMax - suffix.length) + suffix;
  }
  return name;
}
