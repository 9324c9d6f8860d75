/**
 * The status that a host reports when another host surveys the mesh (survey.ts). Lists are truncated, so that a large
 * host does not burden the requester or the relays.
 * The host's containers are not listed here, but in the directory (`features/containers/directory.ts`).
 */
import type { MapFlowView, MapHostView, MapPathView } from "../../api/mesh-map.ts";
import type { Ipv4 } from "../../base/address.ts";
import { abridgedLines } from "../../base/lists.ts";
import type { WarningCount } from "../../base/warning-kinds.ts";

export interface HostDescription {
  readonly version: string;
  readonly cutOff: MapHostView["cutOff"];
  /** The bytes that each container has received and sent since it was attached, busiest container first. */
  readonly traffic: readonly { readonly id: string; readonly bytesIn: number; readonly bytesOut: number }[];
  readonly paths: readonly MapPathView[];
  readonly published: MapHostView["published"];
  readonly warnings: readonly string[];
  /** The number of warnings of each kind, including those that did not fit into `warnings`. */
  readonly warningCounts: readonly WarningCount[];
  readonly behindNat: boolean;
  /** The host's own address on the default network, or null if it has none. */
  readonly address: Ipv4 | null;
  /** Whether the host accepts connections from the mesh at `address`. */
  readonly exposed: boolean;
  readonly ready: boolean;
  /** The host's flows, busiest first. */
  readonly flows: readonly MapFlowView[];
}

export const pathsMax = 32;
export const warningsMax = 16;
export const cutOffMax = 16;
export const publishedMax = 64;
export const flowsMax = 64;
/** The maximum number of policies that are listed for one flow. */
export const policiesMax = 4;
export const trafficMax = 256;
/** Limit of every text field, in characters. */
export const textLengthMax = 512;

/** Truncates the lists and texts of a description to the limits above. */
export function bounded(description: HostDescription): HostDescription {
  const { version, cutOff, paths, warnings, flows } = description;
  // Alerts need the published ports that do not work (`dead`), so those are the last to be left out.
  const ranked = description.published.toSorted((a, b) => Number(b.dead) - Number(a.dead));
  const published = description.published.length > publishedMax ? ranked.slice(0, publishedMax) : description.published;
  return {
    ...description,
    version: cut(version),
    cutOff: cutOff.slice(0, cutOffMax).map(({ address, reason }) => ({ address, reason: cut(reason) })),
    paths: paths.slice(0, pathsMax).map((path) => ({ ...path, why: cut(path.why) })),
    warnings: abridgedLines(warnings, warningsMax - 1, "warnings; run weave doctor on that host").map(cut),
    flows: flows.slice(0, flowsMax).map((flow) => ({ ...flow, policies: flow.policies.slice(0, policiesMax) })),
    published: published.map((port) => ({ ...port, name: cut(port.name) })),
    traffic: description.traffic.slice(0, trafficMax),
  };
}

/** Truncates a text, and keeps it valid Unicode. */
function cut(text: string): string {
  return text.length <= textLengthMax ? text : `${text.slice(0, textLengthMax - 3).toWellFormed()}...`;
}
