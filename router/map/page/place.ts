/** The page's state: the selection, which is stored in the URL, and the search text. */
import { signal } from "@preact/signals";

/** The id of the selected card, service or link. Empty if nothing is selected. */
export const selected = signal("");
export const search = signal("");

/** Reads the selection from the URL's fragment, now and whenever the fragment changes. */
export function beginPlace(): void {
  const read = () => {
    selected.value = new URLSearchParams(location.hash.slice(2)).get("show") ?? "";
  };
  addEventListener("hashchange", read);
  read();
}

/** Returns the URL that selects `id`. The slash keeps assistive tools from taking it for a link to a page element. */
export function linkTo(id: string): string {
  return `#/${new URLSearchParams({ show: id })}`;
}
