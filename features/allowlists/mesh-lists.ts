/** Reads the networks' mesh-wide allowlists from the admins' records (mesh-record.ts), and lets an admin change them. */
import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../api/error.ts";
import type { MeshListChangeView, meshAllowlistRoutes } from "../../api/mesh-allowlists.ts";
import type { SettingsView } from "../../api/mesh-file.ts";
import type { Handlers } from "../../api/routes.ts";
import type { Cidr } from "../../base/address.ts";
import { toHex } from "../../base/bytes.ts";
import { derived, type Input, Revision } from "../../base/input.ts";
import { abridged, compare } from "../../base/lists.ts";
import { oneAtATime } from "../../host/serialize.ts";
import { type Allowlist, assertOutsideServiceRange, parseAllowlist } from "../containers/allowlist.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { stillAllowed } from "./edits.ts";
import {
  assertMayHaveList,
  canonicalEntries,
  editedEntries,
  type MeshList,
  mergeVersions,
  meshAllowlistVersions,
  networkOfRecord,
  noListOf,
  recordIdOf,
  type StoredVersion,
  writesFor,
} from "./mesh-record.ts";

interface Deps
  extends Pick<FeatureContext, "self" | "values" | "watchValues" | "share" | "isAdmin" | "members" | "random"> {
  readonly networks: Pick<Networks, "get">;
  readonly serviceRange: Cidr;
}

const entriesShown = 5;

export class MeshAllowlists implements Feature {
  readonly name = "mesh-wide allowlists";
  readonly warningKind = "policy";
  /** The lists by network name. They are complete from the start, because the shared values are in the store. */
  readonly lists: Input<ReadonlyMap<string, Allowlist>>;
  readonly handlers: Pick<Handlers, keyof typeof meshAllowlistRoutes> = {
    "PUT /v1/allowlists/mesh/{network}": ({ network, entries }) =>
      this.#change(network, () => canonicalEntries(entries)),
    "PATCH /v1/allowlists/mesh/{network}": async ({ network, add, remove }) => {
      const view = await this.#change(network, (list) => {
        // A list for a mistyped name would restrict nothing.
        if (list === undefined) this.#deps.networks.get(network);
        return editedEntries(network, list, add, remove);
      });
      return { ...view, warnings: stillAllowed(parseAllowlist(view.after ?? []), parseAllowlist(remove)) };
    },
    "DELETE /v1/allowlists/mesh/{network}": ({ network }) =>
      this.#change(network, () => {
        if (!this.#hasRecord(network)) throw noListOf(network);
        return undefined;
      }),
  };
  readonly #deps: Deps;
  readonly #records: ReturnType<typeof meshAllowlistVersions.on>;
  readonly #stored: Input<ReadonlyMap<string, readonly StoredVersion[]>>;
  readonly #merged: Input<ReadonlyMap<string, MeshList>>;
  readonly #serialize = oneAtATime();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#records = meshAllowlistVersions.on(deps);
    const changes = new Revision();
    this.#records.watch(() => changes.advance());
    this.#stored = derived({ changes }, () => this.#readVersions());
    this.#merged = derived(
      { stored: this.#stored },
      ({ stored }) => new Map(Array.from(stored, ([network, versions]) => [network, mergeVersions(versions)])),
    );
    this.lists = derived(
      { merged: this.#merged },
      ({ merged }) => new Map(Array.from(merged, ([network, { entries }]) => [network, parseAllowlist(entries)])),
      isDeepStrictEqual,
    );
  }

  /** Returns the lists for `weave apply`, `weave diff` and `weave export`. */
  settings(): SettingsView["allowlists"] {
    return Array.from(this.#merged.get(), ([network, list]) => ({
      network,
      entries: list.entries,
      problem: list.isUnreadable
        ? `this version of weave cannot read the allowlist of ${network}`
        : disputeIn(network, list),
      by: this.#deps.values.authorOf?.(meshAllowlistVersions.nameOf({ id: list.recordIds[0] ?? "" })) ?? null,
    }));
  }

  /** Warns of concurrent edits. features/levels reports the lists that this release cannot read. */
  warnings(): readonly string[] {
    return [...this.#merged.get()].flatMap(([network, list]) => disputeIn(network, list) ?? []);
  }

  #readVersions(): ReadonlyMap<string, readonly StoredVersion[]> {
    const versions = this.#records
      .keys()
      .toSorted((a, b) => compare(a.id, b.id))
      .flatMap((key) => {
        const network = networkOfRecord(key.id);
        return network === undefined ? [] : { network, recordId: key.id, version: this.#records.get(key) };
      });
    return Map.groupBy(versions, ({ network }) => network);
  }

  /**
   * Replaces a list by the result of `edit`, or deletes it if that is undefined. Resolves when the change is durable.
   * @throws NOT_AN_ADMIN, NETWORK_INVALID, NETWORK_REFUSED, SHARED_VALUES_FULL, and the errors of `edit`
   */
  #change(
    network: string,
    edit: (list: MeshList | undefined) => readonly string[] | undefined,
  ): Promise<MeshListChangeView> {
    return this.#serialize(async () => {
      this.#assertAdmin();
      assertMayHaveList(network);
      const { self, random } = this.#deps;
      const stored = this.#stored.get().get(network) ?? [];
      const present = this.#merged.get().get(network);
      const entries = edit(present);
      const list = { scope: "mesh", name: network, entries: parseAllowlist(entries ?? []) } as const;
      assertOutsideServiceRange(list, this.#deps.serviceRange);
      const isSettled = present === undefined || (present.disputed.length === 0 && !present.isUnreadable);
      const changed = !isSettled || !isDeepStrictEqual(present?.entries, entries);
      // An unchanged list is written too, so that it prevails over a wider version that has not arrived yet.
      const writes =
        entries === undefined
          ? stored.map(({ recordId }) => [recordId, undefined] as const)
          : writesFor(recordIdOf(self, network), toHex(random.bytes(8)), entries, stored);
      for (const [id, version] of writes) await this.#records.set({ id }, version);
      return { network, before: present?.entries ?? null, after: entries ?? null, changed, warnings: [] };
    });
  }

  /** Whether the network has a list, or its tombstone. This tells a repeated deletion from a mistyped name. O(values). */
  #hasRecord(network: string): boolean {
    const networkOf = (name: string) => networkOfRecord(meshAllowlistVersions.keyOf(name)?.id ?? "");
    return [...this.#deps.values.all()].some(([name]) => networkOf(name) === network);
  }

  #assertAdmin(): void {
    const { self, isAdmin, members } = this.#deps;
    if (isAdmin(self)) return;
    const admins = members().hosts.flatMap(({ name, state }) => (state === "admin" ? name : []));
    const text = `only an admin can change a mesh-wide allowlist. Run this command on ${admins.join(" or ") || "an admin host"}`;
    throw apiError("NOT_AN_ADMIN", text);
  }
}

function disputeIn(network: string, { disputed }: MeshList): string | null {
  if (disputed.length === 0) return null;
  return `several admins changed the mesh-wide allowlist of ${network} at the same time, so the conflicting entries are denied: ${abridged(disputed, entriesShown)}. On an admin host, run weave apply, or run weave egress add or rm with --network ${network} --mesh`;
}
