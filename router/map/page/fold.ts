/**
 * Chooses the rows of the map's cards (boxes) that stand for something other than a host, such as the internet. Such a
 * card can have hundreds of names and addresses, so one summary row stands for them until the user unfolds the card.
 * Refused names stay visible, because the user has to act on them.
 */
import { count } from "./format.ts";
import { type Card, joined, type Link, type Mesh, type Service } from "./mesh.ts";

/**
 * The row limits. A folded card shows up to `refused` refused services, and its reached services only if it is not the
 * internet and has at most `nearby` of them. An unfolded card shows up to `unfolded` of each kind.
 */
const rowsMax = { refused: 5, nearby: 3, unfolded: 16 };

export interface Folded {
  readonly links: readonly Link[];
  /** For each card that is not a host, the services that it shows, in their order. */
  readonly rows: ReadonlyMap<Card, readonly Service[]>;
}

/**
 * Returns the rows to show and the links to draw. A link to a hidden service leads to the summary row instead.
 * @param selected the id of the selection. A card unfolds if it is selected, or if it would hide the selection.
 * @param found the services that the search has found, which are not hidden
 */
export function foldedOf(
  { cards, links }: Pick<Mesh, "cards" | "links">,
  selected: string,
  found: readonly Service[],
): Folded {
  const selectedLink = links.find(({ id }) => id === selected);
  const isSelected = (service: Service) =>
    service.id === selected || service === selectedLink?.from || service === selectedLink?.to;
  const standIns = new Map<Service, Service>();
  const rows = new Map<Card, readonly Service[]>();
  for (const card of cards.filter(({ host }) => host === undefined)) {
    const folded = groupsOf(card, links, false);
    const isUnfolded = card.id === selected || folded.some(({ all, most }) => all.slice(most).some(isSelected));
    const shown = (isUnfolded ? groupsOf(card, links, true) : folded).flatMap(({ all, most, isRefused }) => {
      const wanted = found.filter((service) => all.includes(service)).slice(0, rowsMax.unfolded);
      const hidden = all.slice(most).filter((service) => !isSelected(service) && !wanted.includes(service));
      const own = card.services.filter((service) => all.includes(service) && !hidden.includes(service));
      if (hidden.length === 0) return own;
      const standIn = standInFor(hidden, card, { isRefused, isRest: own.length > 0 });
      for (const service of hidden) standIns.set(service, standIn);
      return [...own, standIn];
    });
    rows.set(card, [...card.services.filter(({ role }) => role === "visitors"), ...shown]);
  }
  const drawn = (service: Service) => standIns.get(service) ?? service;
  return { rows, links: joined(links.map((link) => ({ ...link, from: drawn(link.from), to: drawn(link.to) }))) };
}

/**
 * Splits the card's services into those that were reached and those that were refused. Each group has its services in
 * `all`, the most important first, and in `most` the number of them that get a row.
 */
function groupsOf(card: Card, links: readonly Link[], isUnfolded: boolean) {
  const endsOf = (some: readonly Link[]) =>
    [...new Set(some.flatMap(({ from, to }) => [from, to]))].filter(
      (end) => end.card === card && end.role !== "visitors",
    );
  // Refused services keep the card's alphabetical order, because their attempts come and go. Names come before
  // addresses, of which a port scan brings many.
  const isRefused = new Set(endsOf(links.filter(({ tone }) => tone === "refused")));
  const refused = card.services.filter((service) => isRefused.has(service));
  const reached = endsOf(links).filter((service) => !isRefused.has(service));
  const foldedMost = card.id !== "internet" && reached.length <= rowsMax.nearby ? rowsMax.nearby : 0;
  return [
    { all: reached, most: isUnfolded ? rowsMax.unfolded : foldedMost, isRefused: false },
    { all: refused, most: isUnfolded ? rowsMax.unfolded : rowsMax.refused, isRefused: true },
  ];
}

function standInFor(hidden: readonly Service[], card: Card, { isRefused = false, isRest = false }): Service {
  const hasNames = hidden.some(({ role }) => role === "name");
  let noun = hasNames ? "site" : "address";
  if (isRefused) noun = `denied ${noun}`;
  // A service with the role `others` is the sum of flows for which a router had no room, so the true count is higher.
  const isMore = hidden.some(({ role }) => role === "others");
  const number = isMore ? `${hidden.length - 1}+` : `${hidden.length}`;
  let name = count(hidden.length, noun, plural(noun));
  if (isRest) name = `${number} more${isRefused ? " denied" : ""}`;
  else if (isMore) name = `many ${plural(noun)}`;
  return { id: `${card.id}/${isRefused ? "!" : "~"}`, name, card, role: "folded" };
}

function plural(noun: string): string {
  return noun.endsWith("address") ? `${noun}es` : `${noun}s`;
}
