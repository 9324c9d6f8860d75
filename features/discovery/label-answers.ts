/** Answers other hosts' questions for the labels of this host's containers. */
import type { PeerKey } from "../../base/host-id.ts";
import { derived, type Input } from "../../base/input.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import { type EndpointRow, sharedDetailsIn, sharesLabels, visibleContainerId } from "../containers/endpoint-row.ts";
import type { SharedDetails } from "../containers/shared-labels.ts";
import { type EndpointsView, type FeatureContext, rowsOf } from "../feature.ts";
import { writePage } from "./label-page.ts";

/** The rows of this host's containers that have opted in, by the container's id. */
export type SharingRows = Input<ReadonlyMap<string, readonly EndpointRow[]>>;

export function sharingRowsOf(table: EndpointsView<EndpointRow>): SharingRows {
  return derived({ rows: rowsOf(table) }, ({ rows }) => Map.groupBy(rows.filter(sharesLabels), visibleContainerId));
}

/** Returns the details of one of this host's containers, if it has an interface on a network that `counts` accepts. */
export function ownDetails(
  rows: SharingRows,
  id: string,
  counts: (network: number) => boolean,
): SharedDetails | undefined {
  const counted = rows.get().get(id) ?? [];
  return counted.flatMap((row) => (counts(row.network) && sharedDetailsIn(row)) || [])[0];
}

type Deps = Pick<FeatureContext, "survey" | "mayUseNetwork" | "confinement">;

/**
 * Gives a container's details to each member that may use one of the container's networks. The survey has verified the
 * requester's signature, and limits its rate.
 */
export function answerLabelQueries(deps: Deps, rows: SharingRows): void {
  const mayAsk = (host: PeerKey) => (network: number) =>
    deps.mayUseNetwork(host, network) && grantsNetwork(deps.confinement(), network);
  deps.survey.watch((output) => {
    if (output.kind !== "labels-wanted") return;
    const { host, query } = output;
    const containers = [...new Set(query.ids)].flatMap((id) => ownDetails(rows, id, mayAsk(host)) ?? []);
    if (containers.length > 0) deps.survey.send({ kind: "labels", host, query, page: writePage(containers) });
  });
}
