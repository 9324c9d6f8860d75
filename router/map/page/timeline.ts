/** The events of all hosts: the last hour of the host that serves the page, and the latest that each other host reports. Pure. */
import type { EventView } from "../../../api/mesh-map.ts";
import { type Mesh, titleOf } from "./mesh.ts";

export interface HostEvent extends EventView {
  /** The host's display name. */
  readonly host: string;
}

/** Every host reports these, so the page shows only those of the host that serves it. */
const meshWide = new Set(["host-admitted", "host-ejected", "admin-appointed", "admin-dismissed"]);

/** Oldest first. */
export function timelineOf(here: readonly EventView[], { view, hosts }: Mesh): readonly HostEvent[] {
  const all = view.hosts.flatMap(({ name, events }) => {
    const host = titleOf(hosts, name);
    const shown = name === view.self ? here : events.filter((event) => !meshWide.has(event.name));
    return shown.map((event) => ({ ...event, host }));
  });
  return all.toSorted((one, other) => one.time - other.time);
}
