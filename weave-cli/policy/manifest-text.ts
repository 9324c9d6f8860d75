/** Writes a policy as YAML in the style of the guides: a line for each selector, peer and list of ports. Pure. */
import { isFields } from "../../base/json/values.ts";
import { escapeControls } from "../../base/printable.ts";

/** The keys whose values take several lines. */
const blockKeys: ReadonlySet<string> = new Set(["spec", "subject", "pods", "ingress", "egress", "from", "to"]);
/** Words that YAML 1.1 takes for booleans, null or numbers. */
const notText = /^(y|n|yes|no|on|off|true|false|null|e-?\d+)$/i;

/** Formats a YAML comment. Control characters are escaped, so that a line break in the text cannot end the comment. */
export function commentOf(text: string): string {
  return `# ${escapeControls(text)}`.trimEnd();
}

/** Formats a manifest as YAML. `blocks` maps the `cidr` of an `ipBlock` to a comment for its line. */
export function manifestText(manifest: unknown, blocks: Readonly<Record<string, string>>): string {
  const itemLines = (item: unknown): readonly string[] => {
    if (isFields(item) && Object.keys(item).some((key) => blockKeys.has(key))) return fieldLines(item);
    const cidr = isFields(item) && isFields(item["ipBlock"]) ? String(item["ipBlock"]["cidr"]) : "";
    const [first = "", ...rest] = fieldLines(item);
    return [Object.hasOwn(blocks, cidr) ? `${first}   ${commentOf(blocks[cidr] ?? "")}` : first, ...rest];
  };
  const fieldLines = (fields: unknown): readonly string[] =>
    Object.entries(fields as object).flatMap(([key, value]: [string, unknown]) => {
      if (!blockKeys.has(key)) return `${key}: ${inline(value)}`;
      const lines = Array.isArray(value)
        ? value.flatMap((item) => itemLines(item).map((line, at) => `${at === 0 ? "-" : " "} ${line}`))
        : fieldLines(value);
      return [`${key}:`, ...lines.map((line) => `  ${line}`)];
    });
  return fieldLines(manifest).join("\n");
}

/** Formats a JSON value as YAML on one line. */
export function inline(value: unknown): string {
  if (Array.isArray(value)) return `[${value.map(inline).join(", ")}]`;
  if (typeof value === "string") return isPlain(value) ? value : escapeControls(JSON.stringify(value));
  if (!isFields(value)) return JSON.stringify(value);
  if (Object.keys(value).length === 0) return "{}";
  return `{ ${Object.entries(value)
    .map(([key, field]) => `${inline(key)}: ${inline(field)}`)
    .join(", ")} }`;
}

/** Whether every YAML parser reads the text as this same string if it is written without quotes. */
function isPlain(text: string): boolean {
  return (/^[a-z][\w./-]*$/i.test(text) && !notText.test(text)) || /^[\d.]+\/\d+$/.test(text);
}
