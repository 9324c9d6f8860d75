/**
 * Checks that a command printed the output that a document shows. Values that vary between runs may differ: times, a path's
 * loss and IP family, and ids and addresses of hosts, which must map consistently. A shown line may be anywhere
 * in the output, and `...` matches anything.
 */

/** Maps a name or address in the document to its value in this run. */
export type Meanings = Map<string, string>;

const parts =
  /(?<name>(?:[0-9a-f]{2}:){5}[0-9a-f]{2})|(?<address>\b10\.(?:3[2-9]|4[0-7])\.\d+\.\d+)|(?<path>\b[\d.]+ms +(?:[\d.]+%|-) +\S+:6783)|(?<other>\bfd[0-9a-f]{2}:[0-9a-f:]+|\.\.\.|\b[\d.]+ ?ms\b)|(?<space>\s+)/g;
const patterns = { name: "(?:[0-9a-f]{2}:){5}[0-9a-f]{2}", address: "[0-9]+(?:\\.[0-9]+){3}" } as const;

/** The shown lines that were not printed. Adds new names and addresses to `meanings`. */
export function notPrinted(shown: string, printed: string, meanings: Meanings): readonly string[] {
  const left = printed.split("\n");
  return linesOf(shown).filter((line) => {
    const { pattern, unknown } = patternOf(line, meanings);
    const at = left.findIndex((candidate) => pattern.test(candidate));
    const groups = pattern.exec(left[at] ?? "")?.groups;
    if (groups === undefined) return true;
    left.splice(at, 1);
    unknown.forEach((text, number) => {
      meanings.set(text, groups[`unknown${number}`] ?? "");
    });
    return false;
  });
}

/** As it has to be typed in this run. */
export function inThisRun(text: string, meanings: Meanings): string {
  return text.replace(parts, (part) => meanings.get(part) ?? part);
}

function linesOf(text: string): readonly string[] {
  return text.split("\n").filter((line) => line.trim() !== "");
}

function patternOf(
  line: string,
  meanings: Meanings,
): { readonly pattern: RegExp; readonly unknown: readonly string[] } {
  const unknown: string[] = [];
  let source = "";
  let from = 0;
  for (const found of line.trim().matchAll(parts)) {
    const [part] = found;
    const { name, address, path, space } = found.groups ?? {};
    source += escaped(line.trim().slice(from, found.index));
    from = found.index + part.length;
    if (space !== undefined) source += "\\s+";
    else if (path !== undefined) source += "[\\d.]+ms\\s+(?:[\\d.]+%|-)\\s+\\S+:6783";
    else if (name === undefined && address === undefined) source += part === "..." ? ".*" : "\\S+(?: ms)?";
    else if (meanings.has(part)) source += escaped(meanings.get(part) ?? "");
    else if (unknown.includes(part)) source += `\\k<unknown${unknown.indexOf(part)}>`;
    else source += `(?<unknown${unknown.push(part) - 1}>${patterns[name === undefined ? "address" : "name"]})`;
  }
  return { pattern: new RegExp(`^\\s*(?<all>${source}${escaped(line.trim().slice(from))})\\s*$`), unknown };
}

function escaped(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}
