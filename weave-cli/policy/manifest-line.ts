/** Finds the line in a YAML file that an error of the router is about. */
import { isMap, isNode, isScalar, isSeq } from "yaml";

/**
 * Returns the line of a field, counted from 1. If the field is missing or behind an alias, returns the line of the
 * nearest enclosing field.
 * @param text the whole file
 * @param root the root node of the document, as the `yaml` library has parsed it
 * @param path the field's path as in base/json/read.ts: `spec.ingress[0].from[0].podSelector.matchLabels["app"]`
 */
export function lineOf(text: string, root: unknown, path: string): number {
  let node = root;
  let offset = isNode(root) ? (root.range?.[0] ?? 0) : 0;
  for (const [whole, quoted] of path.matchAll(/"([^"]*)"|[^.[\]]+/g)) {
    const step = quoted ?? whole;
    const pair = isMap(node) ? node.items.find(({ key }) => isScalar(key) && key.value === step) : undefined;
    const start = isSeq(node) ? node.items[Number(step)] : pair?.key;
    if (!isNode(start)) break;
    offset = start.range?.[0] ?? offset;
    node = pair === undefined ? start : pair.value;
  }
  return text.slice(0, offset).split("\n").length;
}
