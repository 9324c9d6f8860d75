/** Parses the value of `--nat` and `--layout`, which assigns a kind of NAT or a layout to some hosts. Pure. */
import { invalidArgument } from "./error.ts";

/**
 * Parses `h1=full-cone,h2=symmetric`. `noun` names the kinds in errors. The caller checks that the hosts exist.
 * @throws LAB_INVALID_ARGUMENT
 */
export function parseHostKinds<Kind extends string>(
  text: string,
  kinds: readonly Kind[],
  noun: string,
): Readonly<Record<string, Kind>> {
  const kindOf: Record<string, Kind> = {};
  for (const part of text.split(",")) {
    const [host = "", word = "", ...rest] = part.split("=");
    if (host === "" || word === "" || rest.length > 0) {
      throw invalidArgument(part, `${JSON.stringify(part)} is not in the form HOST=KIND, such as h1=${kinds[1]}`);
    }
    if (host in kindOf)
      throw invalidArgument(text, `${host} is listed twice; a host can have only one kind of ${noun}`);
    const kind = kinds.find((known) => known === word);
    if (kind === undefined) {
      throw invalidArgument(word, `unknown kind of ${noun} ${JSON.stringify(word)}; use one of ${kinds.join(", ")}`);
    }
    kindOf[host] = kind;
  }
  return kindOf;
}
