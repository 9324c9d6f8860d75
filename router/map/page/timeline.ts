/**
 * What happened on all hosts: on the one that serves the page within the last hour, on each other one the last events that it
 * tells. Pure.
 */
import type { EventView } from "../../../api/mesh-map.ts";
import { type Mesh, titleOf } from "./mesh.ts";

export interface HostEvent extends EventView {
  /** What people call the host. */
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
