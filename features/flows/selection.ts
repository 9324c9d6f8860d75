/** Selects the flows that a user has asked for by the names or addresses of their ends. The module is pure. */
import type { FlowView } from "../../api/mesh-map.ts";
import { parseIp } from "../../base/ip.ts";

type Ends = Pick<FlowView, "from" | "to">;

/**
 * Returns a test for the flows whose client or server matches one of the texts; all flows pass if there is no text. An
 * address, or the whole name of a container, host or service, matches only itself. Any other text matches as a part.
 * @param flows all flows from which to select
 * @param containers the names of the containers that exist, which need not have flows
 */
export function endsMatcher(
  texts: readonly string[],
  flows: readonly Ends[],
  containers: () => readonly string[],
): (flow: Ends) => boolean {
  if (texts.length === 0) return () => true;
  const inFlows = flows
    .flatMap(({ from, to }) => [from, to])
    .flatMap(({ type, name, services = [] }) => (type === "name" ? [] : [name, ...services]));
  const names = new Set([...containers(), ...inFlows]);
  const tests = texts.map((text) => {
    const whole = parseIp(text) ?? (names.has(text) ? text : undefined);
    return (word: string | null) => (whole === undefined ? word?.includes(text) : word === whole);
  });
  return ({ from, to }) => {
    const words = [from.address, to.address, from.name, to.name, ...(to.services ?? [])];
    return tests.some((matches) => words.some(matches));
  };
}
