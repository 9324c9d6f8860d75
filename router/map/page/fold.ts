/**
 * Chooses the rows of the cards that are not hosts. Such a card can have hundreds of names and addresses, so one row stands for them
 * until the user unfolds the card. Refused names stay in sight, because the user has to act on them. Pure.
 */
import { count } from "./format.ts";
import { type Card, joined, type Link, type Mesh, type Service } from "./mesh.ts";

/** Rows of one kind in a folded and in an unfolded card. The side panel lists all. */
const rowsMax = { refused: 5, nearby: 3, unfolded: 16 };

export interface Folded {
  readonly links: readonly Link[];
  /** The services that a card without a host shows, in their order. */
  readonly rows: ReadonlyMap<Card, readonly Service[]>;
}

/**
 * @param selected the id of the selection. A card unfolds if it is selected, or a service or link that it would hide.
 * @param found the services that the search has found, which are not hidden
 */
export function foldedOf(
  { cards, links }: Pick<Mesh, "cards" | "links">,
  selected: string,
  found: readonly Service[],
): Folded {
  const selectedLink = links.find(({ id }) => id === selected);
  const isSelected = (service: Service) =>
    [service.id === selected, service === selectedLink?.from, service === selectedLink?.to].includes(true);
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

/** The card's services that were reached and those that were refused, the most important first, and how many of each get a row. */
function groupsOf(card: Card, links: readonly Link[], isUnfolded: boolean) {
  const endsOf = (some: readonly Link[]) =>
    [...new Set(some.flatMap(({ from, to }) => [from, to]))].filter(
      (end) => end.card === card && end.role !== "visitors",
    );
  // In the order of the names, because attempts come and go. Names are before addresses, which a scan brings.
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
  const noun = isRefused ? "refused" : hasNames ? "site" : "address";
  // A router has summed up the flows for which it had no room.
  const isMore = hidden.some(({ role }) => role === "others");
  const number = `${hidden.length - Number(isMore)}${isMore ? "+" : ""}`;
  const name = isRest
    ? `${number} more${isRefused ? " refused" : ""}`
    : isMore
      ? `many ${plural(noun)}`
      : count(hidden.length, noun, plural(noun));
  return { id: `${card.id}/${isRefused ? "!" : "~"}`, name, card, role: "folded" };
}

function plural(noun: string): string {
  return noun === "address" ? "addresses" : `${noun}s`;
}
