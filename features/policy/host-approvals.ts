/**
 * Ties the host names in policies to keys, so that a newcomer inherits no access by taking a name
 * (features/policy/README.md#names-of-hosts).
 */
import { isDeepStrictEqual } from "node:util";
import { derived, type Input } from "../../base/input.ts";
import { abridged } from "../../base/lists.ts";
import { isHostName } from "../../mesh/members/host-name.ts";
import type { HostStatus } from "../../mesh/members/members-types.ts";
import type { FeatureContext } from "../feature.ts";
import type { SharingDeps } from "../shared-value.ts";
import type { Policy } from "./objects/policy.ts";
import { reservedNames, trustedKeys } from "./objects/trusted-keys.ts";
import { type ApprovedNames, trustedNamesOf } from "./objects/trusted-names.ts";

type Deps = SharingDeps & Pick<FeatureContext, "members" | "revisions">;
type Policies = ReadonlyMap<string, Policy>;

export class HostApprovals {
  /** A name that two members share after a partition counts only if both are approved. */
  readonly names: Input<ApprovedNames>;
  readonly #deps: Deps;
  readonly #trusted: ReturnType<typeof trustedKeys.on>;
  /** The current members by name, and whether they have joined by invitation. */
  readonly #mesh: Input<{ readonly holders: ReadonlyMap<string, readonly HostStatus[]>; readonly invites: boolean }>;

  constructor(deps: Deps) {
    this.#deps = deps;
    this.#trusted = trustedKeys.on(deps);
    this.#mesh = derived({ members: deps.revisions.members }, () => {
      const { hosts, admission } = deps.members();
      const members = hosts.filter(({ state }) => state !== "removed");
      return { holders: Map.groupBy(members, ({ name }) => name), invites: admission === "invitation" };
    });
    this.names = derived(
      { mesh: this.#mesh, trusted: this.#trusted.entries },
      ({ mesh: { holders, invites } }) => {
        // With a password, any host could make itself an admin and approve itself.
        if (!invites) return undefined;
        const approved = [...holders].filter(([, hosts]) => hosts.every((host) => this.#isApproved(host)));
        return new Set(approved.map(([name]) => name));
      },
      isDeepStrictEqual,
    );
  }

  /**
   * Returns the members that an admin approves by replacing the policies `before` with `after`: the sole holders of
   * names that no policy has ever trusted, and that were never approved for any key. O(shared values).
   */
  impliedBy(before: Policies, after: Policies): readonly HostStatus[] {
    return this.#newNamesIn(before, after).flatMap((name) => this.#soleHolderOf(name) ?? []);
  }

  /**
   * Stores the approvals of `impliedBy`, and reserves the other new names. Call it before the policies are shared.
   * @param approveHosts if false, only admins are approved. They need that when their role ends
   * @throws NOT_AN_ADMIN, SHARED_VALUES_FULL
   */
  async bindNames(before: Policies, after: Policies, approveHosts: boolean): Promise<void> {
    for (const name of this.#newNamesIn(before, after)) {
      const host = this.#soleHolderOf(name);
      if (host && (approveHosts || host.state === "admin")) await this.#trusted.set(keyOf(host), { implied: true });
      else await reservedNames.on(this.#deps).set({ id: name.toLowerCase() }, {});
    }
  }

  #newNamesIn(before: Policies, after: Policies): readonly string[] {
    const namesIn = (policies: Policies) => new Set([...policies.values()].flatMap(trustedNamesOf));
    const names = [...namesIn(after).difference(namesIn(before))].filter(isHostName);
    if (names.length === 0) return [];
    // This includes the void approvals of removed hosts.
    const bound = new Set(
      Array.from(this.#deps.values.all(), ([name]) => (trustedKeys.keyOf(name) ?? reservedNames.keyOf(name))?.id),
    );
    return names.filter((name) => !bound.has(name.toLowerCase()));
  }

  #soleHolderOf(name: string): HostStatus | undefined {
    const holders = this.#mesh.get().holders.get(name);
    return holders?.length === 1 ? holders[0] : undefined;
  }

  /**
   * Returns a warning for each member whose name the policies trust, and that lacks an approval.
   * @param only limits the warnings to the hosts with these names
   */
  warnings(policies: readonly Policy[], only?: readonly string[]): readonly string[] {
    const mentions = policies.flatMap((policy) => trustedNamesOf(policy).map((name) => ({ name, id: policy.id })));
    return [...Map.groupBy(mentions, ({ name }) => name)].flatMap(([name, mentioning]) => {
      if (only && !only.includes(name)) return [];
      const holders = this.#mesh.get().holders.get(name);
      if (holders === undefined || (this.names.get()?.has(name) ?? true)) return [];
      const ids = mentioning.map(({ id }) => id);
      const problem = `host ${name} is not granted access by name in ${abridged(ids, 3)}`;
      return holders.length > 1
        ? `${problem}, because several hosts have that name. Run weave host rename on an admin host`
        : `${problem}, because no admin has trusted its key. If the host is yours, run this command on an admin host: weave host trust ${name}`;
    });
  }

  /** A dedicated node needs no approval, because its containers have the label `weave.host` only on the node itself. */
  #isApproved(host: HostStatus): boolean {
    return host.state === "admin" || host.terms.cluster !== undefined || this.#trusted.get(keyOf(host)) !== undefined;
  }
}

function keyOf({ peer, name }: HostStatus) {
  return { host: peer, id: name.toLowerCase() };
}
