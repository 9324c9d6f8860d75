/** Everything about one host: its containers, and how packets go between it and each other host, with the reasons. */
import type { MapContainerView, MapHostView } from "../../../api/mesh-map.ts";
import { count, formatAge } from "./format.ts";
import { stateTexts } from "./hosts.tsx";
import { mesh } from "./live.ts";
import { byName, containerTitle, type Mesh, type Pair, pairId, routesOf, tones, withShortIds } from "./mesh.ts";
import { Fact, PathBadge, PathFigures } from "./pair-text.tsx";
import { addressOf, open, selected } from "./place.ts";
import { HostTags, NetworkTags } from "./tags.tsx";

export function HostPage() {
  const known = mesh.value;
  const id = selected.value;
  if (known === undefined || id === undefined) return null;
  const host = known.hosts.get(id);
  return (
    <aside class="host-page" aria-label="Host">
      <header>
        <h2>{host?.name ?? id}</h2>
        {host && <HostTags host={host} mesh={known} />}
        <button type="button" aria-label="Close" onClick={() => open(undefined)}>
          ✕
        </button>
      </header>
      {host === undefined ? <p>This host is not in the mesh any more.</p> : <About host={host} mesh={known} />}
    </aside>
  );
}

function About({ host, mesh }: { readonly host: MapHostView; readonly mesh: Mesh }) {
  const pairs = [...mesh.hosts.keys()].flatMap((other) => mesh.pairs.get(pairId(host.id, other)) ?? []);
  return (
    <>
      <dl class="facts">
        <Fact name="State" value={stateTexts[host.state] ?? host.state} />
        {host.address && <Fact name="Address" value={`${host.address}, ${host.exposed ? "exposed" : "not exposed"}`} />}
        <Fact name="Id" value={host.id} />
        <Fact name="Seen at" value={host.underlay ?? "not known"} />
        <Fact name="Version" value={host.version ?? "not known"} />
        <Fact name="Last report" value={host.describedMs === null ? "never" : `${formatAge(host.describedMs)} ago`} />
        {routesOf(mesh, host).map(({ network, state }) => (
          <Fact key={network} name="Route" value={`${network}, ${state}`} />
        ))}
      </dl>
      {host.warnings.length > 0 && (
        <ul class="warnings" aria-label="Warnings">
          {host.warnings.map((warning) => (
            <li key={warning}>{withShortIds(warning)}</li>
          ))}
        </ul>
      )}
      <h3>{count(host.containers.length, "container")}</h3>
      <ul class="containers">
        {host.containers.map((container) => (
          <Container key={container.id} container={container} mesh={mesh} />
        ))}
      </ul>
      <h3>Paths</h3>
      <ul class="paths">
        {pairs.toSorted(worstFirst(host)).map((pair) => (
          <Path key={pair.id} pair={pair} host={host} />
        ))}
        {host.morePaths > 0 && <li>and {host.morePaths} more, with less traffic</li>}
      </ul>
    </>
  );
}

function Container({ container, mesh }: { readonly container: MapContainerView; readonly mesh: Mesh }) {
  const { addresses, names, networks } = container;
  return (
    <li>
      <b>{containerTitle(container)}</b> <NetworkTags names={networks} mesh={mesh} /> <code>{addresses.join(" ")}</code>
      {names.length > 0 && <small>{names.join(" ")}</small>}
    </li>
  );
}

/** Shows the path as this host reports it, or else as the other host does. */
function Path({ pair, host }: { readonly pair: Pair; readonly host: MapHostView }) {
  const isFirst = pair.a === host;
  const other = isFirst ? pair.b : pair.a;
  const own = isFirst ? pair.there : pair.back;
  const path = own ?? (isFirst ? pair.back : pair.there);
  return (
    <li>
      <h4>
        {own === undefined && path !== undefined ? "from" : "to"}{" "}
        <a href={addressOf({ host: other.id })}>{other.name}</a> {path && <PathBadge path={path} />}
      </h4>
      {path === undefined ? <p>Connected; no traffic lately.</p> : <p>{path.why}</p>}
      {path !== undefined && path.path !== "idle" && <PathFigures path={path} />}
    </li>
  );
}

function worstFirst(host: MapHostView): (one: Pair, other: Pair) => number {
  const other = ({ a, b }: Pair) => (a === host ? b : a);
  return (one, two) => tones.indexOf(one.tone) - tones.indexOf(two.tone) || byName(other(one), other(two));
}
