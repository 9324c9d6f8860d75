/** Previews of the operations on mesh-wide allowlists. */
import { meshListsState } from "../allowlists/decision.ts";
import { canonicalEntries } from "../allowlists/mesh-record.ts";
import { formatEntry, parseAllowlist } from "../containers/allowlist.ts";
import type { Prediction, Previews, State } from "./preview.ts";

export const allowlistPreviews: Previews = {
  "PUT /v1/allowlists/mesh/{network}": ({ network, entries }, state) => withList(state, network, entries),
  "PATCH /v1/allowlists/mesh/{network}": ({ network, add, remove }, state) => {
    const present = state.snapshot.get(meshListsState).lists.get(network)?.map(formatEntry) ?? [];
    const entries = new Set([...present, ...canonicalEntries(add)]).difference(new Set(canonicalEntries(remove)));
    return withList(state, network, [...entries]);
  },
  "DELETE /v1/allowlists/mesh/{network}": ({ network }, state) => withList(state, network, undefined),
};

function withList({ snapshot }: State, network: string, entries: readonly string[] | undefined): Prediction {
  const present = snapshot.get(meshListsState);
  const lists = new Map(present.lists);
  if (entries === undefined) lists.delete(network);
  else lists.set(network, parseAllowlist(entries));
  return { snapshot: snapshot.with(meshListsState, { ...present, lists }) };
}
