/** The page's frame: the choice of view, the search, the connection to the router, the graph with its legend, and the side panel. */
import { useEffect, useMemo, useRef } from "preact/hooks";
import { Panel } from "./details.tsx";
import { count, formatTime } from "./format.ts";
import { Graph } from "./graph.tsx";
import { mesh, standing } from "./live.ts";
import type { Mesh } from "./mesh.ts";
import { isDown, tones, toneTexts } from "./paths.ts";
import { linkTo, search, selected, view } from "./place.ts";
import { byProject } from "./projects.ts";

export function App() {
  const self = mesh.value?.cards[0]?.name;
  useEffect(() => {
    // Name the host in the title, because the maps of several hosts may be open at once.
    if (self !== undefined) document.title = `${self} – weave map`;
  }, [self]);
  const shown = useMemo(
    () => (mesh.value && view.value === "projects" ? byProject(mesh.value) : mesh.value),
    [mesh.value, view.value],
  );
  return (
    <>
      <header>
        <h1>weave</h1>
        {mesh.value && <Views mesh={mesh.value} />}
        {mesh.value && <Totals mesh={mesh.value} />}
        {shown && <Legend mesh={shown} />}
        <Search />
      </header>
      <Notice />
      {shown && <Graph mesh={shown} />}
      {shown && mesh.value && <Panel shown={shown} byHost={mesh.value} />}
    </>
  );
}

/** The switch between the two views. A selected container stays selected, because both views have it. */
function Views({ mesh: { cards } }: { readonly mesh: Mesh }) {
  const kept = cards.some(({ services }) => services.some(({ id, container }) => container && id === selected.value));
  return (
    <nav aria-label="View">
      {(["hosts", "projects"] as const).map((name) => (
        <a key={name} href={linkTo(kept ? selected.value : "", name)} aria-current={name === view.value && "page"}>
          {name === "hosts" ? "Hosts" : "Projects"}
        </a>
      ))}
    </nav>
  );
}

function Totals({ mesh }: { readonly mesh: Mesh }) {
  const { hosts } = mesh.view;
  const down = hosts.filter(isDown).length;
  const containers = hosts.flatMap((host) => host.containers).length;
  return (
    <p>{`${count(hosts.length, "host")}${down > 0 ? ` (${down} down)` : ""}, ${count(containers, "container")}`}</p>
  );
}

/** Explains the colours of the wires that the graph currently shows. */
function Legend({ mesh: { links } }: { readonly mesh: Mesh }) {
  const texts = { ...toneTexts, idle: view.value === "projects" ? "allowed" : "other", refused: "denied" };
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
          The router has not responded since {formatTime(value.since)}, so the map may be out of date. This page retries
          every few seconds.
        </p>
      )}
      {value.kind === "closed" && (
        <p>
          Access denied: the link has already been used or is more than five minutes old, or your session has expired.
          Run <code>weave map</code> on the host for a new link.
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
