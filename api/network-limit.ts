/**
 * Compares the networks that an admin grants a host with the host's limit: the list of networks that the host's own
 * root user has agreed to (mesh/members/README.md#limits-set-by-root).
 */
import type { MemberView, NetworksView } from "./members.ts";

type Networks = Pick<MemberView, "networks" | "limit">;
type Network = NonNullable<NetworksView>[number];

const isAmong = (networks: readonly Network[], { name, subnet }: Network) =>
  networks.some((network) => network.name === name && network.subnet === subnet);

/** Returns the names of the networks that the host uses, or undefined if it uses all networks. */
export function usableNetworks({ networks, limit }: Networks): readonly string[] | undefined {
  const usable = limit?.filter((network) => networks === null || isAmong(networks, network)) ?? networks;
  return usable?.map(({ name }) => name);
}

export interface UnacceptedGrant {
  /** The text `all networks`, or the names of the granted networks, separated by commas. */
  readonly networks: string;
  /** The command with which the host's root user accepts the grant. */
  readonly command: string;
}

/** Returns the networks that an admin has granted beyond the host's own limit, or undefined if there are none. */
export function unacceptedGrant({ networks, limit }: Networks): UnacceptedGrant | undefined {
  if (limit === null) return undefined;
  if (networks === null) return { networks: "all networks", command: "weave network accept --all" };
  const names = networks.flatMap((network) => (isAmong(limit, network) ? [] : network.name));
  if (names.length === 0) return undefined;
  const words = names.map(asWord);
  return { networks: words.join(", "), command: `weave network accept ${words.join(" ")}` };
}

/**
 * Tells a host's root user which networks the host uses, and who can add others. Undefined if it uses all networks.
 * An admin can lift a restriction that an admin has set, but only root can raise the host's own limit. So the texts for
 * these two cases must differ clearly.
 */
export function ownNetworksText(own: Networks): string | undefined {
  const usable = usableNetworks(own);
  if (usable === undefined) return undefined;
  if (own.limit === null)
    return `${listed(usable)}. This host has no limit of its own: an admin confined it and can grant it all networks without your consent`;
  const limit = listed(own.limit.map(({ name }) => name));
  const text = `${listed(usable)}. This host is limited to ${limit}, and only root on this host can extend the limit`;
  const waiting = unacceptedGrant(own);
  if (waiting === undefined) return text;
  return `${text}. An admin has granted ${waiting.networks}, which this host will not use until you run ${waiting.command}`;
}

/**
 * Replaces a network name that has unusual characters with a placeholder. An admin chose the name, so it must neither
 * read as part of our sentence nor be unsafe in a command that root pastes into a shell.
 */
const asWord = (name: string) => (/^[A-Za-z0-9][\w.-]*$/.test(name) ? name : "NETWORK");
const listed = (names: readonly string[]) => names.map(asWord).join(", ") || "none";
