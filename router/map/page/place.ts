/** The page's state: the selection, which the address contains, and the search text. */
import { signal } from "@preact/signals";

/** The id of a card, a service or a link; empty: none. */
export const selected = signal("");
export const search = signal("");

/** Follows the address from now on. */
export function beginPlace(): void {
  const read = () => {
    selected.value = new URLSearchParams(location.hash.slice(2)).get("show") ?? "";
  };
  addEventListener("hashchange", read);
  read();
}

/** With the slash, assistive tools do not take the link for one that skips to an element. */
export function linkTo(id: string): string {
  return `#/${new URLSearchParams({ show: id })}`;
}
