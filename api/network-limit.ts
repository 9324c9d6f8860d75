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
  const words = names.map(asWord);
  return { networks: words.join(", "), command: `weave host accept ${words.join(" ")}` };
}

/**
 * Tells a host's root which networks the host uses, and who can add others. An admin can end a confinement and cannot raise a limit,
 * so the two must never read alike. Undefined: the host uses all networks.
 */
export function ownNetworksText(own: Networks): string | undefined {
  const usable = usableNetworks(own);
  if (usable === undefined) return undefined;
  if (own.limit === null)
    return `${listed(usable)}. This host has no limit of its own: an admin has confined it, and can give it all networks without asking you`;
  const limit = listed(own.limit.map(({ name }) => name));
  const text = `${listed(usable)}. This host's limit is ${limit}, and only its root can raise it`;
  const waiting = unacceptedGrant(own);
  if (waiting === undefined) return text;
  return `${text}. An admin has granted ${waiting.networks}, which this host uses only if you agree: ${waiting.command}`;
}

/** An admin chose the name. It must not pass for a part of our sentence, and root pastes commands with it into a shell. */
const asWord = (name: string) => (/^[A-Za-z0-9][\w.-]*$/.test(name) ? name : "NETWORK");
const listed = (names: readonly string[]) => names.map(asWord).join(", ") || "none";
