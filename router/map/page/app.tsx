/** The page's frame: the search, the connection to the router, the graph with its legend, and the side panel. */
import { useEffect, useRef } from "preact/hooks";
import { Panel } from "./details.tsx";
import { count, formatTime } from "./format.ts";
import { Graph } from "./graph.tsx";
import { mesh, standing } from "./live.ts";
import type { Mesh } from "./mesh.ts";
import { isDown, tones, toneTexts } from "./paths.ts";
import { linkTo, search } from "./place.ts";

export function App() {
  const self = mesh.value?.cards[0]?.name;
  useEffect(() => {
    // Name the host in the title, because the maps of several hosts may be open at once.
    if (self !== undefined) document.title = `${self} – weave map`;
  }, [self]);
  return (
    <>
      <header>
        <h1>weave</h1>
        {mesh.value && <Totals mesh={mesh.value} />}
        {mesh.value && <Legend mesh={mesh.value} />}
        <Search />
      </header>
      <Notice />
      {mesh.value && <Graph mesh={mesh.value} />}
      {mesh.value && <Panel mesh={mesh.value} />}
    </>
  );
}

function Totals({ mesh: { view } }: { readonly mesh: Mesh }) {
  const down = view.hosts.filter(isDown).length;
  const containers = view.hosts.flatMap((host) => host.containers).length;
  return (
    <p>{`${count(view.hosts.length, "host")}${down > 0 ? ` (${down} down)` : ""}, ${count(containers, "container")}`}</p>
  );
}

/** Explains the colours of the wires that the graph currently shows. */
function Legend({ mesh: { links } }: { readonly mesh: Mesh }) {
  const texts = { ...toneTexts, idle: "other", refused: "refused" };
  return (
    <ul aria-label="Legend">
      {[...tones.toReversed().filter((tone) => tone !== "idle"), "refused" as const, "idle" as const]
        .filter((tone) => links.some((link) => link.tone === tone))
        .map((tone) => (
          <li key={tone} class={`row path ${tone}`}>
            {texts[tone]}
          </li>
        ))}
    </ul>
  );
}

/** Shows why the page is not live. */
function Notice() {
  const { value } = standing;
  return (
    <div role="status" class="notice">
      {value.kind === "away" && (
        <p>
          The router does not answer since {formatTime(value.since)}; what you see is from before. This page tries again
          every few seconds.
        </p>
      )}
      {value.kind === "closed" && (
        <p>
          Access denied: the link was already used or is older than five minutes, or your session has ended. Run{" "}
          <code>weave map</code> on the host for a new link.
        </p>
      )}
    </div>
  );
}

/**
 * The search field. It also handles two keys for the whole page: `/` focuses the field, Escape clears the selection.
 */
function Search() {
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const obey = (event: KeyboardEvent) => {
      if (event.target instanceof HTMLInputElement) return;
      if (event.key === "Escape") location.hash = linkTo("");
      if (event.key !== "/") return;
      event.preventDefault();
      field.current?.focus();
    };
    addEventListener("keydown", obey);
    return () => removeEventListener("keydown", obey);
  }, []);
  return (
    <input
      ref={field}
      type="search"
      placeholder="Search"
      aria-label="Search hosts, containers and addresses"
      value={search.value}
      onInput={({ currentTarget }) => {
        search.value = currentTarget.value;
      }}
    />
  );
}
