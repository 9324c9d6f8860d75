/** The page's state: the view, the host whose page is open, and the search text. The address contains the first two. */
import { signal } from "@preact/signals";

export const views = ["graph"] as const;
export type View = (typeof views)[number];

export const view = signal<View>("graph");
/** A host's name. */
export const selected = signal<string | undefined>(undefined);
export const search = signal("");

/** Whether the search text is a part of `text`, in any case. */
export function isFound(text: string): boolean {
  return text.toLowerCase().includes(search.value.trim().toLowerCase());
}

/** Follows the address from now on: `#matrix`, `#graph/HOST`. */
export function beginPlace(): void {
  const read = () => {
    const [name, host] = decodeURIComponent(location.hash.slice(1)).split("/");
    view.value = views.find((known) => known === name) ?? "graph";
    selected.value = host || undefined;
  };
  addEventListener("hashchange", read);
  read();
}

export function addressOf(place: { readonly view?: View; readonly host?: string | undefined }): string {
  const host = "host" in place ? place.host : selected.value;
  return `#${place.view ?? view.value}${host === undefined ? "" : `/${encodeURIComponent(host)}`}`;
}

export function open(host: string | undefined): void {
  location.hash = addressOf({ host });
}
