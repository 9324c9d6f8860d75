/** Compares the networks that an admin grants a host with the limit that the host's root has set (decision 0160). */
import type { MemberView, NetworksView } from "./members.ts";

type Networks = Pick<MemberView, "networks" | "limit">;
type Network = NonNullable<NetworksView>[number];

const isAmong = (networks: readonly Network[], { name, subnet }: Network) =>
  networks.some((other) => other.name === name && other.subnet === subnet);

/** The names of the networks that the host uses; undefined: all. */
export function usableNetworks({ networks, limit }: Networks): readonly string[] | undefined {
  const usable = limit?.filter((network) => networks === null || isAmong(networks, network)) ?? networks;
  return usable?.map(({ name }) => name);
}

export interface UnacceptedGrant {
  /** `all networks`, or their names. */
  readonly networks: string;
  /** The command by which the host's root agrees. */
  readonly command: string;
}

/** The part of the grant that is beyond the host's limit; undefined: there is none. */
export function unacceptedGrant({ networks, limit }: Networks): UnacceptedGrant | undefined {
  if (limit === null) return undefined;
  if (networks === null) return { networks: "all networks", command: "weave host accept --all" };
  const names = networks.flatMap((network) => (isAmong(limit, network) ? [] : network.name));
  if (names.length === 0) return undefined;
  // An admin chose the names, and root pastes the command into a shell.
  const words = names.map((name) => (/^[A-Za-z0-9][\w.-]*$/.test(name) ? name : "NETWORK"));
  return { networks: words.join(", "), command: `weave host accept ${words.join(" ")}` };
}
