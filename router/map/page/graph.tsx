/** The mesh as a graph. The list of hosts and their pages have the same information as text. */
import { useSignal, useSignalEffect } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { GraphBoard } from "./graph-board.ts";
import { edgesOf, isBoxed, type LineChoice, lineChoices, nodesOf } from "./graph-elements.ts";
import { Legend } from "./legend.tsx";
import { mesh } from "./live.ts";
import { isAbout } from "./mesh.ts";
import { PairText } from "./pair-text.tsx";
import { open, search, selected } from "./place.ts";
import { isDark } from "./theme.ts";

const choiceTexts: Readonly<Record<LineChoice, string>> = {
  all: "all pairs",
  busy: "pairs with traffic",
  trouble: "pairs in trouble",
};
/** More lines than this are unreadable. */
const linesMax = 200;

/** Where the pointer is on a line. */
interface Pointed {
  readonly pair: string;
  readonly x: number;
  readonly y: number;
}

export function Graph() {
  const container = useRef<HTMLDivElement>(null);
  const board = useSignal<GraphBoard | undefined>(undefined);
  const pointed = useSignal<Pointed | undefined>(undefined);
  const chosen = useSignal<LineChoice | undefined>(undefined);
  const choice = chosen.value ?? ((mesh.value?.pairs.size ?? 0) > linesMax ? "busy" : "all");

  useEffect(() => {
    const known = mesh.peek();
    if (container.current === null || known === undefined) return;
    const made = new GraphBoard(container.current, !isBoxed(known));
    made.core.on("tap", "node", ({ target }) => open((target.data("parent") as string | undefined) ?? target.id()));
    made.core.on("mouseover tap", "edge", ({ target, renderedPosition: { x, y } }) => {
      pointed.value = { pair: target.data("pair") as string, x, y };
    });
    made.core.on("mouseout", "edge", () => {
      pointed.value = undefined;
    });
    made.core.on("tap", ({ target }) => {
      if (target === made.core) pointed.value = undefined;
    });
    board.value = made;
    return () => made.end();
  }, []);
  useEffect(() => {
    if (mesh.value === undefined) return;
    board.value?.show(nodesOf(mesh.value), edgesOf(mesh.value, choice));
    board.value?.focus(focused(), search.value.trim() === "" ? "lines" : "all");
  }, [board.value, mesh.value, choice, search.value, selected.value]);
  useSignalEffect(() => {
    void isDark.value;
    board.value?.restyle();
  });

  const pair = pointed.value && mesh.value?.pairs.get(pointed.value.pair);
  return (
    <section class="graph" aria-label="Graph">
      <div ref={container} class="board" aria-hidden="true" />
      {pair && pointed.value && (
        <div class="tip" role="tooltip" style={tipPlace(pointed.value, container.current)}>
          <PairText pair={pair} />
        </div>
      )}
      <div class="tools">
        <label>
          Show{" "}
          <select
            value={choice}
            onChange={({ currentTarget }) => {
              chosen.value = currentTarget.value as LineChoice;
            }}
          >
            {lineChoices.map((one) => (
              <option key={one} value={one}>
                {choiceTexts[one]}
              </option>
            ))}
          </select>
        </label>
        <button type="button" onClick={() => board.value?.fit()}>
          Fit
        </button>
      </div>
      <Legend />
    </section>
  );
}

/** The hosts that the user searched or selected; undefined: all. */
function focused(): ReadonlySet<string> | undefined {
  const hosts = [...(mesh.value?.hosts.values() ?? [])];
  if (search.value.trim() !== "")
    return new Set(hosts.filter((host) => isAbout(host, search.value)).map(({ name }) => name));
  return selected.value === undefined ? undefined : new Set([selected.value]);
}

/** Beside the pointer, and inside. */
function tipPlace({ x, y }: Pointed, board: HTMLElement | null): { readonly [side: string]: string } {
  const { clientWidth: width = 0, clientHeight: height = 0 } = board ?? {};
  return {
    ...(x < width / 2 ? { left: `${x + 14}px` } : { right: `${width - x + 14}px` }),
    ...(y < height / 2 ? { top: `${y + 14}px` } : { bottom: `${height - y + 14}px` }),
  };
}
