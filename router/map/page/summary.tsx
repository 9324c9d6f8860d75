/** The side panel without a selection: what needs attention, and the refused and the busiest connections. */
import type { ComponentChildren } from "preact";
import { count, formatBytes, formatPort, formatTime, withShortIds } from "./format.ts";
import { type Card, faultOf, isAbout, type Link, type Mesh } from "./mesh.ts";
import { linkTo, search } from "./place.ts";

const listedMax = 8;
/** As in `MapHostView.published`. */
const publishedMax = 64;
/** More would push the connections out of sight. */
const warningsMax = 3;

export function Summary({ mesh: { cards, links, members } }: { readonly mesh: Mesh }) {
  const down = cards.flatMap(({ host }) => (host?.downSince && !host.ephemeral ? host : []));
  const warnings = cards.flatMap(problemsOf).map(([id, text]) => (
    <a key={text} href={linkTo(id)} class="warning">
      {withShortIds(text)}
    </a>
  ));
  const found = search.value
    ? cards.flatMap(({ services }) => services).filter((one) => isAbout(one, search.value))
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
            {state === "stale" && ". Only its router: its containers still answer"}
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

/** Each with the id of what it concerns. */
function problemsOf({ id, name, host, paths, routes, services }: Card): readonly (readonly [string, string])[] {
  if (host?.downSince !== null) return [];
  const texts = [
    ...paths
      // Both hosts have the path.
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
    ...services.filter(faultOf).map((one) => [one.id, `${one.name} on ${name}: ${faultOf(one)}`] as const),
    ...texts.map((text) => [id, text] as const),
  ];
}

/** `most`: the limit of those that were not refused, and of the refused ones that are listed before the user asks for more. */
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

/** An empty list is left out. */
export function List({ title, children }: { readonly title: string; readonly children: readonly ComponentChildren[] }) {
  if (children.length === 0) return null;
  return (
    <section aria-label={title}>
      <h3>{title}</h3>
      {children}
    </section>
  );
}
