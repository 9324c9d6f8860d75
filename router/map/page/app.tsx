/** The page's frame: the connection to the router, the views, the list of hosts and the selected host's page. */
import type { ComponentType } from "preact";
import { useEffect, useRef } from "preact/hooks";
import { formatTime } from "./format.ts";
import { Graph } from "./graph.tsx";
import { HostPage } from "./host-page.tsx";
import { Hosts } from "./hosts.tsx";
import { mesh, standing } from "./live.ts";
import { type Mesh, titleOf } from "./mesh.ts";
import { addressOf, open, search, type View, view, views } from "./place.ts";
import { theme, themes } from "./theme.ts";

const pages: Readonly<Record<View, readonly [string, ComponentType<{ readonly mesh: Mesh }>]>> = {
  graph: ["Graph", Graph],
};

export function App() {
  const [, Page] = pages[view.value];
  const self = mesh.value && titleOf(mesh.value.hosts, mesh.value.view.self);
  useEffect(() => {
    // Several hosts' maps may be open at once.
    if (self !== undefined) document.title = `${self} – weave map`;
  }, [self]);
  return (
    <>
      <header class="bar">
        <h1>
          weave <span>{self}</span>
        </h1>
        <nav aria-label="Views">
          {views.map((name) => (
            <a key={name} href={addressOf({ view: name })} aria-current={view.value === name ? "page" : undefined}>
              {pages[name][0]}
            </a>
          ))}
        </nav>
        <Search />
        <ThemeChoice />
      </header>
      <Notice />
      <div class="body" data-away={standing.value.kind === "away" ? "" : undefined}>
        <Hosts />
        <main>{mesh.value === undefined ? <p class="empty">Asking the router…</p> : <Page mesh={mesh.value} />}</main>
        <HostPage />
      </div>
    </>
  );
}

/** Shows why the page is not live. */
function Notice() {
  const { value } = standing;
  return (
    <div role="status" class={`notice ${value.kind}`}>
      {value.kind === "away" && (
        <p>
          The router does not answer since {formatTime(value.since)}; what you see is from before. This page tries again
          every few seconds.
        </p>
      )}
      {value.kind === "closed" && (
        <p>
          This page is closed to you: its link was used, is older than five minutes, or your session ended. Run{" "}
          <code>weave map</code> on the host for a new one.
        </p>
      )}
    </div>
  );
}

/** `/` leads here from anywhere; Escape closes the open host's page. */
function Search() {
  const field = useRef<HTMLInputElement>(null);
  useEffect(() => {
    const obey = (event: KeyboardEvent) => {
      if (event.target instanceof HTMLInputElement) return;
      if (event.key === "Escape") open(undefined);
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

function ThemeChoice() {
  return (
    <select
      aria-label="Theme"
      value={theme.value}
      onChange={({ currentTarget }) => {
        theme.value = themes.find((one) => one === currentTarget.value) ?? "system";
      }}
    >
      {themes.map((one) => (
        <option key={one} value={one}>
          Theme: {one}
        </option>
      ))}
    </select>
  );
}
