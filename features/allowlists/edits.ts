/** The API's handlers that list and edit allowlists (`weave egress`). */
import { type AllowlistView, allowlistName, type EditedAllowlistView } from "../../api/allowlists.ts";
import { apiError } from "../../api/error.ts";
import type { Handlers } from "../../api/routes.ts";
import { shown } from "../../base/json/values.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import {
  type Allowlist,
  type AllowlistEntry,
  type AppliedAllowlist,
  allowCommand,
  coversEntry,
  egressLabel,
  formatEntry,
  parseAllowlist,
} from "../containers/allowlist.ts";
import type { ContainerDescription } from "../containers/descriptions.ts";
import { type EndpointRow, visibleContainerId } from "../containers/endpoint-row.ts";
import type { EditableAllowlist, HostAllowlists } from "../containers/host-allowlists.ts";
import type { StoredContainers } from "../containers/stored-containers.ts";
import type { EndpointsView } from "../feature.ts";

interface Deps {
  readonly lists: HostAllowlists;
  readonly endpoints: EndpointsView<EndpointRow>;
  readonly stored: Pick<StoredContainers, "get" | "existing">;
  /** Resolves when the lists include those of the networks that Docker has just created. Never rejects. */
  networksRead(): Promise<unknown>;
  /** Refuses entries that this host could not enforce. @throws NETWORK_REFUSED */
  assertEnforceable(list: AppliedAllowlist): void;
  /** Resolves when the kernel enforces the current lists. */
  applied(): Promise<unknown>;
}

/** The shortest prefix of a container's id that a command accepts. */
const idPrefixLengthMin = 6;

export function allowlistHandlers(deps: Deps): Pick<Handlers, "GET /v1/allowlists" | "POST /v1/allowlists/edit"> {
  const { lists } = deps;
  return {
    async "GET /v1/allowlists"({ container }) {
      await deps.networksRead();
      const found = container === undefined ? lists.all() : listsOf(deps, container).all;
      return found.map((list) => viewOf(deps, list));
    },
    async "POST /v1/allowlists/edit"({ container, network, add, remove }) {
      if ((container === undefined) === (network === undefined))
        throw apiError("API_REQUEST_INVALID", "specify either a container or a network", { field: "container" });
      await deps.networksRead();
      const targets = container === undefined ? hostListsOf(deps, network ?? "") : [ownListOf(deps, container)];
      return edit(deps, targets, parseAllowlist(add), parseAllowlist(remove));
    },
  };
}

/** @param targets one list, or two if both Docker and podman have given the same network a list */
async function edit(
  deps: Deps,
  targets: readonly EditableAllowlist[],
  added: Allowlist,
  removed: Allowlist,
): Promise<EditedAllowlistView> {
  const [first] = targets as [EditableAllowlist];
  const present = new Set(targets.flatMap(({ entries }) => entries.map(formatEntry)));
  const unwanted = new Set(removed.map(formatEntry));
  // A mistyped entry must not look like a success, because its destination would stay open.
  const [missing] = present.size > 0 ? unwanted.difference(present) : [];
  if (missing !== undefined) {
    const text = `the allowlist of ${allowlistName(first)} has no entry ${missing}. Run weave egress ls to list its entries`;
    throw apiError("ALLOWLIST_UNKNOWN", text, { entry: missing });
  }
  const edited = targets.map((list) => {
    const texts = new Set([...list.entries, ...added].map(formatEntry)).difference(unwanted);
    return { ...list, entries: parseAllowlist([...texts]) };
  });
  for (const list of edited) deps.assertEnforceable({ ...list, entries: added });
  const changed = edited.some(({ entries }, at) => textOf(entries) !== textOf(targets[at]?.entries ?? []));
  if (changed) deps.lists.edit(edited);
  await deps.applied();
  const [list] = edited as [EditableAllowlist];
  const warnings = [...stillDenied(deps, list, added), ...stillAllowed(list.entries, removed)];
  return { ...viewOf(deps, list), changed, warnings };
}

const textOf = (entries: Allowlist) => entries.map(formatEntry).join();

/** Warns of added entries that another list of the same containers lacks. */
function stillDenied(deps: Deps, list: AppliedAllowlist, added: Allowlist): ReadonlySet<string> {
  const others = boundBy(deps, list)
    .flatMap((rows) => deps.lists.of(rows))
    .filter((other) => allowlistName(other) !== allowlistName(list));
  // A network's list needs no entry for a container of that network.
  const mayLack = ({ scope }: AppliedAllowlist, entry: AllowlistEntry) =>
    scope === "container" || !("name" in entry) || entry.name.includes(".");
  const warnings = others.flatMap((other) =>
    added
      .filter((entry) => mayLack(other, entry) && !other.entries.some((wider) => coversEntry(wider, entry)))
      .map(formatEntry)
      .map(
        (text) =>
          `the allowlist of ${allowlistName(other)} also applies and does not allow ${text}. ${other.scope === "mesh" ? "On an admin host, run" : "Run"}: ${allowCommand(other, text)}`,
      ),
  );
  return new Set(warnings);
}

/** Warns of removed entries whose destination another entry of the list still allows, wholly or in part. */
export function stillAllowed(entries: Allowlist, removed: Allowlist): readonly string[] {
  return removed.flatMap((entry) => {
    const wider = entries.find((kept) => coversEntry(kept, entry));
    if (wider) return `${formatEntry(entry)} is still allowed by the entry ${formatEntry(wider)}`;
    // A kept entry may allow one of the removed entry's ports, or only the public addresses of a private name.
    const partOf = ({ port }: AllowlistEntry) => ({ ...(port && { port }), ...entry, isPrivate: false });
    const partial = entries.find((kept) => coversEntry(kept, partOf(kept)));
    return partial ? `${formatEntry(entry)} is still partly allowed by the entry ${formatEntry(partial)}` : [];
  });
}

/** @throws CONTAINER_UNKNOWN */
function listsOf({ lists, endpoints, stored }: Deps, text: string) {
  const running = endpoints.all().flatMap(({ description }) => description ?? []);
  const known = [...running, ...stored.existing().flatMap(({ description }) => description ?? [])];
  const description = containerMeant(text, known);
  if (description === undefined) {
    // `weave attach` and CNI can add a container that no runtime describes.
    const attached = endpoints.all().filter((row) => row.name === text || visibleContainerId(row) === text);
    if (attached.length > 0) return { own: undefined, all: lists.of(attached), isDescribed: false };
    const message = `container ${shown(text)} is not on any weave network on this host. Run weave ps to list containers, or use --network for a network's allowlist`;
    throw apiError("CONTAINER_UNKNOWN", message, { container: text });
  }
  const rows = endpoints.all().filter((row) => visibleContainerId(row) === description.id);
  // A stopped container has no rows, so take the networks on which it last ran.
  const networks = rows.length > 0 ? rows : (stored.get(description.id)?.addresses ?? []);
  const interfaces = [{ network: defaultNetwork, description }, ...networks];
  return { own: lists.ofContainer(description), all: lists.of(interfaces), isDescribed: true };
}

/** @param known running containers first, because a removed one may still be stored under the same name */
function containerMeant(text: string, known: readonly ContainerDescription[]): ContainerDescription | undefined {
  const byId = text.length < idPrefixLengthMin ? [] : known.filter(({ id }) => id.startsWith(text));
  const isUnique = new Set(byId.map(({ id }) => id)).size === 1;
  return known.find(({ name }) => name === text) ?? (isUnique ? byId[0] : undefined);
}

/** @throws CONTAINER_UNKNOWN, ALLOWLIST_UNKNOWN */
function ownListOf(deps: Deps, container: string): EditableAllowlist {
  const { own, all, isDescribed } = listsOf(deps, container);
  if (own !== undefined) return own;
  const [other] = all;
  const remedy = isDescribed
    ? `To restrict it, recreate it with the ${egressLabel} label`
    : `It was added with weave attach or CNI, but an allowlist must apply from the moment a container starts. To restrict it, run it in Docker or podman on a weave network, with the ${egressLabel} label`;
  const text = other
    ? `${container} has no allowlist of its own. To change the allowlist of ${allowlistName(other)}, use --network ${other.name}${other.scope === "mesh" ? " --mesh" : ""}`
    : `${container} has no allowlist, so it is not restricted. ${remedy}`;
  throw apiError("ALLOWLIST_UNKNOWN", text, { container });
}

/** @throws ALLOWLIST_UNKNOWN */
function hostListsOf({ lists }: Deps, network: string): readonly EditableAllowlist[] {
  const found = lists.ofHost().filter(({ name }) => name === network);
  if (found.length > 0) return found;
  const text = lists.ofNetworks().some(({ name }) => name === network)
    ? `the allowlist of network ${network} is mesh-wide. Run this command with --mesh on an admin host`
    : `network ${shown(network)} has no allowlist on this host. Create the network in Docker or podman with the ${egressLabel} label`;
  throw apiError("ALLOWLIST_UNKNOWN", text, { network });
}

/** Returns the interfaces of each running container to which the list applies. */
function boundBy({ lists, endpoints }: Deps, list: AppliedAllowlist): readonly (readonly EndpointRow[])[] {
  const containers = [...Map.groupBy(endpoints.all(), visibleContainerId).values()];
  return containers.filter((rows) => lists.of(rows).some((other) => allowlistName(other) === allowlistName(list)));
}

function viewOf(deps: Deps, list: AppliedAllowlist & { readonly initial?: Allowlist }): AllowlistView {
  return {
    scope: list.scope,
    name: list.name,
    entries: list.entries.map(formatEntry),
    initial: list.initial?.map(formatEntry) ?? null,
    containers: boundBy(deps, list)
      .map(([row]) => row?.description?.name ?? row?.name ?? "")
      .toSorted(),
  };
}
