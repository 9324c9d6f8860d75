/** The side panel without a selection: what needs attention, and the refused and the busiest connections. */
import type { ComponentChildren } from "preact";
import { count, formatBytes, formatPort, formatTime, withShortIds } from "./format.ts";
import { type Card, faultOf, isAbout, type Link, type Mesh } from "./mesh.ts";
import { linkTo, search } from "./place.ts";

const listedMax = 8;
/** The maximum number of published ports that a host reports. It must match the limit of `MapHostView.published`. */
const publishedMax = 64;
/** The number of warnings that are shown at first. More would push the connections out of sight. */
const warningsMax = 3;

export function Summary({ mesh: { cards, links, members } }: { readonly mesh: Mesh }) {
  const down = cards.flatMap(({ host }) => (host?.downSince && !host.ephemeral ? host : []));
  const warnings = cards.flatMap(problemsOf).map(([id, text]) => (
    <a key={text} href={linkTo(id)} class="warning">
      {withShortIds(text)}
    </a>
  ));
  const found = search.value
    ? cards.flatMap(({ services }) => services).filter((service) => isAbout(service, search.value))
    : [];
  return (
    <>
      <h2>Overview</h2>
      <List title="Found">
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
            {state === "stale" && ". Only its router is down; its containers still answer"}
          </a>
        ))}
      </List>
      <List title="Warnings">{warnings.slice(0, warningsMax)}</List>
      {warnings.length > warningsMax && (
        <details class="more">
          <summary>{count(warnings.length - warningsMax, "more warning")}</summary>
          {warnings.slice(warningsMax)}
        </details>
      )}
      <Links links={links} most={listedMax} />
      {links.every(({ flows }) => flows.length === 0) && <p>No connections in the last hour.</p>}
      {!members.admin && <p>These are the connections of this host. The map of an admin shows those of all hosts.</p>}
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
  return (
    <>
      <List title="Refused">{refused.slice(0, most).map(entryOf)}</List>
      {most !== undefined && refused.length > most && (
        <details class="more">
          <summary>{refused.length - most} more refused</summary>
          {refused.slice(most).map(entryOf)}
        </details>
      )}
      <List title={shown.length < passed.length ? `Busiest of ${count(passed.length, "connection")}` : "Connections"}>
        {shown.map(entryOf)}
      </List>
    </>
  );
}

function entryOf({ id, from, to, flows, tone, bytes }: Link) {
  return (
    <a key={id} href={linkTo(id)} class={`row path ${tone}`}>
      <span>
        <bdi>{from.name} →</bdi> <bdi>{to.name}</bdi>
      </span>{" "}
      <small>{tone === "refused" && flows[0] ? formatPort(flows[0]) : formatBytes(bytes)}</small>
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
