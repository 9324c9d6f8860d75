/** How texts name a host. Members have different names, except after two admins gave one name during a partition. */

interface Named {
  readonly id: string | null;
  readonly name: string | null;
}

/** Returns a function that gives `office`, or `office (ba:98:27:f0:18:5c)` if another of the hosts has that name too. */
export function hostLabels(hosts: Iterable<Named>): (host: Named) => string {
  const byName = Map.groupBy(hosts, ({ name }) => name?.toLowerCase());
  return ({ id, name }) => {
    if (!name) return id ?? "?";
    return byName.get(name.toLowerCase())?.some((other) => other.id !== id) ? `${name} (${id})` : name;
  };
}

/** One host by itself. */
export const hostLabel = hostLabels([]);

/**
 * The host in a command that root pastes into a shell: its id if its name is unusual, or if another of the `hosts` has it too. An
 * ejected host's name is free.
 */
export function hostArgument(host: Named, hosts: Iterable<Named & { readonly state?: string }>): string | null {
  const label = hostLabels([...hosts].filter(({ state }) => state !== "ejected"))(host);
  return /^\w[\w.-]*$/.test(label) ? label : host.id;
}
