/**
 * Names a host in messages and commands. Members normally have unique names, but two admins can give the same name to
 * different hosts during a network partition.
 */

interface Named {
  readonly id: string | null;
  readonly name: string | null;
}

/**
 * Returns a function that labels a host for users. The label is the host's name, such as `office`. If another of the
 * `hosts` has that name too, the id is added: `office (ba:98:27:f0:18:5c)`.
 */
export function hostLabels(hosts: Iterable<Named>): (host: Named) => string {
  const byName = Map.groupBy(hosts, ({ name }) => name?.toLowerCase());
  return ({ id, name }) => {
    if (!name) return id ?? "?";
    return byName.get(name.toLowerCase())?.some((namesake) => namesake.id !== id) ? `${name} (${id})` : name;
  };
}

/** Returns a host's name, or its id if it has no name, without checking whether another host has the same name. */
export const hostLabel = hostLabels([]);

/**
 * Returns the argument that names the host in a command that root pastes into a shell. This is the host's name, or its
 * id if the name has unusual characters or another of the `hosts` has it too. Names of ejected hosts do not count.
 */
export function hostArgument(host: Named, hosts: Iterable<Named & { readonly state?: string }>): string | null {
  const label = hostLabels([...hosts].filter(({ state }) => state !== "removed"))(host);
  return /^\w[\w.-]*$/.test(label) ? label : host.id;
}
