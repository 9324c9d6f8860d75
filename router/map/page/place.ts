/** The page's state: the view and the selection, which are stored in the URL, the search text, and the pointer. */
import { signal } from "@preact/signals";
import { useEffect } from "preact/hooks";

export type View = "hosts" | "projects";

export const view = signal<View>("hosts");
/** The id of the selected card, service or link. Empty if nothing is selected. */
export const selected = signal("");
/** The id of the row or wire that has the pointer or the keyboard's focus. Empty if none has. */
export const pointed = signal("");
export const search = signal("");

/** Reads the view and the selection from the URL's fragment, now and whenever the fragment changes. */
export function beginPlace(): void {
  const read = () => {
    const fields = new URLSearchParams(location.hash.slice(2));
    view.value = fields.get("view") === "projects" ? "projects" : "hosts";
    selected.value = fields.get("show") ?? "";
    // The element under the pointer may be gone now, and then never reports that the pointer has left.
    pointed.value = "";
  };
  addEventListener("hashchange", read);
  read();
}

/** Returns the URL that selects `id`. The slash keeps assistive tools from taking it for a link to a page element. */
export function linkTo(id: string, inView: View = view.value): string {
  return `#/${new URLSearchParams({ ...(inView !== "hosts" && { view: inView }), show: id })}`;
}

/** Scrolls the graph to the selection whenever that changes. */
export function useScrollToSelection(): void {
  useEffect(() => {
    if (!selected.value) return;
    const row =
      document.querySelector(`[data-id="${CSS.escape(selected.value)}"]`) ??
      document.querySelector("[data-marked=true]");
    row?.scrollIntoView({ block: "nearest" });
  }, [selected.value]);
}
