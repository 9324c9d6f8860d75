/** How texts name a host. */
import { apiError } from "./error.ts";

interface Named {
  readonly id: string | null;
  readonly name: string | null;
}

/** Returns a function that gives `office`, or `office (ba:98:27:f0:18:5c)` if another of the hosts has that name too. */
export function hostLabels(hosts: Iterable<Named>): (host: Named) => string {
  const byName = Map.groupBy(hosts, ({ name }) => name);
  return ({ id, name }) => {
    if (!name) return id ?? "?";
    return byName.get(name)?.some((other) => other.id !== id) ? `${name} (${id})` : name;
  };
}

/** The host in a command that root pastes into a shell: its id if its name is unusual, or if another of the `hosts` has it too. */
export function hostArgument({ id, name }: Named, hosts: readonly Named[]): string | null {
  const isShared = hosts.some((other) => other.id !== id && other.name?.toLowerCase() === name?.toLowerCase());
  return !isShared && /^\w[\w.-]*$/.test(name ?? "") ? name : id;
}

/** The error for a name that several hosts have. */
export function ambiguousHost(
  text: string,
  hosts: readonly { readonly id: string; readonly reachable: boolean }[],
): Error {
  const states = hosts.map(({ id, reachable }) => `${id} is ${reachable ? "running" : "down"}`);
  return apiError(
    "PEER_AMBIGUOUS",
    `several hosts are called ${text}: ${states.join(", ")}. Use the id instead of the name`,
    {
      peer: text,
      matches: hosts.map(({ id }) => id).join(", "),
    },
  );
}
