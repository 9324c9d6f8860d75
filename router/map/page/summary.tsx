/** The side panel without a selection: what needs attention, and the refused and the busiest connections. */
import type { ComponentChildren } from "preact";
import { count, formatBytes, formatPorts, formatTime, withShortIds } from "./format.ts";
import { type Card, faultOf, foundIn, type Link, type Mesh } from "./mesh.ts";
import { linkTo, search } from "./place.ts";
import { isCrowded, unprotectedIn } from "./projects.ts";

const listedMax = 8;
/** The maximum number of published ports that a host reports. It must match the limit of `MapHostView.published`. */
const publishedMax = 64;
/** The number of warnings that are shown at first. More would push the connections out of sight. */
const warningsMax = 3;
const unprotectedMax = 5;

/** `mesh` is grouped as in the current view. Hosts that are down and warnings always come from `byHost`. */
export function Summary({ mesh, byHost }: { readonly mesh: Mesh; readonly byHost: Mesh }) {
  const { links, members } = mesh;
  const { cards } = byHost;
  const down = cards.flatMap(({ host }) => (host?.downSince && !host.ephemeral ? host : []));
  const warnings = cards.flatMap(problemsOf).map(([id, text]) => (
    <a key={text} href={linkTo(id)} class="warning">
      {withShortIds(text)}
    </a>
  ));
  const found = foundIn(mesh.cards, search.value);
  return (
    <>
      <h2>Overview</h2>
      {mesh !== byHost && isCrowded(mesh) && (
        <p>Hover over a project or service to see its connections to other projects.</p>
      )}
      <List title="Search results">
        {found.map(({ id, name, card }) => (
          <a key={id} href={linkTo(id)} class="row">
            <span>{name}</span> <small>{card.name}</small>
          </a>
        ))}
      </List>
      <List title="Down">
        {down.map(({ id, name, downSince, state }) => (
          <a key={id} href={linkTo(id)} class="warning alarm">
            {name}, since {formatTime(downSince ?? 0)}
            {state === "stale" && ". Only its router is down; its containers are still reachable"}
          </a>
        ))}
      </List>
      {/* A service whose replicas have all stopped has no row in the graph. */}
      <List title="Services without a ready replica">
        {mesh.services
          .filter(({ health, retired }) => health === "down" && !retired)
          .map(({ name, network, dnsName }) => (
            <p key={`${network} ${dnsName}`} class="warning alarm">
              {name}, on network {network}
            </p>
          ))}
      </List>
      <List title="Warnings">{warnings.slice(0, warningsMax)}</List>
      {warnings.length > warningsMax && (
        <details class="more">
          <summary>{count(warnings.length - warningsMax, "more warning")}</summary>
          {warnings.slice(warningsMax)}
        </details>
      )}
      <Unprotected cards={mesh.cards} />
      <Links links={links} most={listedMax} />
      {links.every(({ flows }) => flows.length === 0) && <p>No connections in the last hour.</p>}
      {!members.admin && (
        <p>Only this host's connections are shown. Open the map on an admin host to see connections on all hosts.</p>
      )}
    </>
  );
}

/** Lists the projects that have unprotected containers, those with the most first. */
function Unprotected({ cards }: { readonly cards: readonly Card[] }) {
  const entries = cards
    .map(({ id, name, services }) => ({ id, name, total: unprotectedIn(services).length }))
    .filter(({ total }) => total > 0)
    .toSorted((a, b) => b.total - a.total)
    .map(({ id, name, total }) => (
      <a key={id} href={linkTo(id)} class="row unprotected">
        <span>{name}</span> <small>{count(total, "container")}</small>
      </a>
    ));
  return (
    <>
      <List title="Not protected by any policy">{entries.slice(0, unprotectedMax)}</List>
      {entries.length > unprotectedMax && (
        <details class="more">
          <summary>{entries.length - unprotectedMax} more</summary>
          {entries.slice(unprotectedMax)}
        </details>
      )}
    </>
  );
}

/** Returns the card's problems, each as the id of the affected card or service, and a text. */
function problemsOf({ id, name, host, paths, routes, services }: Card): readonly (readonly [string, string])[] {
  if (host?.downSince !== null) return [];
  const texts = [
    ...paths
      // Both ends list the same path, so only the host whose name sorts first reports it.
      .filter(({ tone, peer }) => ["cut", "lossy", "tcp"].includes(tone) && name < peer.name)
      .map(({ peer, text }) => `${name} – ${peer.name}: ${text}`),
    ...routes
      .filter(({ state }) => state === "unapproved")
      .map(({ network }) => `The route to ${network} needs an admin's approval`),
    ...(host.published.length < publishedMax
      ? []
      : [`${name}: the map shows only its lowest ${publishedMax} published ports`]),
    ...host.warnings.map((warning) => `${name}: ${warning}`),
  ];
  return [
    ...services
      .filter(faultOf)
      .map((service) => [service.id, `${service.name} on ${name}: ${faultOf(service)}`] as const),
    ...texts.map((text) => [id, text] as const),
  ];
}

/**
 * Lists the refused and the busiest connections. `most` limits both lists. The user can expand the list of refused
 * connections beyond that limit.
 */
export function Links({ links, most }: { readonly links: readonly Link[]; readonly most?: number }) {
  const used = links.filter(({ flows }) => flows.length > 0);
  const { refused = [], passed = [] } = Object.groupBy(used, ({ tone }) => (tone === "refused" ? tone : "passed"));
  const shown = passed.slice(0, most);
  // The list of the busiest connections shows their traffic, and all other lists show their ports.
  const entryOf = (link: Link) => linkEntry(link, most !== undefined && link.tone !== "refused");
  return (
    <>
      <List title="Denied">{refused.slice(0, most).map(entryOf)}</List>
      {most !== undefined && refused.length > most && (
        <details class="more">
          <summary>{refused.length - most} more denied</summary>
          {refused.slice(most).map(entryOf)}
        </details>
      )}
      <List title={shown.length < passed.length ? `Busiest of ${count(passed.length, "connection")}` : "Connections"}>
        {shown.map(entryOf)}
      </List>
    </>
  );
}

function linkEntry({ id, from, to, flows, tone, bytes }: Link, showsTraffic: boolean) {
  return (
    <a key={id} href={linkTo(id)} class={`row path ${tone}`}>
      <span>
        <bdi>{from.name} →</bdi> <bdi>{to.name}</bdi>
      </span>{" "}
      <small>{showsTraffic ? formatBytes(bytes) : formatPorts(flows)}</small>
    </a>
  );
}

/** A titled section of the side panel. It renders nothing if it has no children. */
export function List({ title, children }: { readonly title: string; readonly children: readonly ComponentChildren[] }) {
  if (children.length === 0) return null;
  return (
    <section aria-label={title}>
      <h3>{title}</h3>
      {children}
    </section>
  );
}
