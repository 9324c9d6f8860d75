/** The addresses that a token gets if the user names none. Pure. */
import { cidrContains, type Endpoint, formatEndpoint, parseAddressWithPrefix } from "../base/address.ts";
import { formatTarget, parseTarget } from "../base/dial-target.ts";
import { notPublic } from "../features/subnet-routes/destinations.ts";
import type { TokenAddresses } from "../mesh/members/handlers.ts";
import type { ConnectionStatus } from "../mesh/mesh-types.ts";

/** Keeps the token short. */
const addressesMax = 2;

/**
 * `own`: the addresses of this host's interfaces. Behind a NAT, the members that this host dials through it take their place: a new
 * host stores the addresses, and would dial and report a private one for ever.
 */
export function tokenAddressesOf(
  own: readonly string[],
  port: number,
  connections: readonly ConnectionStatus[],
  mapped: Endpoint | undefined,
): TokenAddresses {
  const hosts = own.slice(0, addressesMax);
  // A name stays valid when its address changes.
  const withPort = (target: string) => formatTarget(parseTarget(target, port) ?? { host: target, port });
  const beyondNat = connections
    .filter(({ state, outbound, translated }) => state === "established" && outbound && translated === true)
    .filter(({ byDatagrams }) => byDatagrams !== true)
    .map(({ target, address }) => (target === undefined ? address : withPort(target)));
  // Many home routers do not forward from the inside, so hosts of the same home need the private address.
  const others = [...beyondNat, ...hosts.map((host) => formatEndpoint({ host, port }))];
  if (mapped) return { addresses: [formatEndpoint(mapped), ...others].slice(0, addressesMax), privateOnly: false };
  // A global IPv6 address does not count, because home routers drop inbound connections.
  const ipv4 = hosts.flatMap((host) => parseAddressWithPrefix(`${host}/32`)?.address ?? []);
  const isPrivate = (address: number) => notPublic.some((network) => cidrContains(network, address));
  return {
    addresses:
      beyondNat.length > 0 ? beyondNat.slice(0, addressesMax) : hosts.map((host) => formatEndpoint({ host, port })),
    privateOnly: beyondNat.length === 0 && ipv4.length > 0 && ipv4.every(isPrivate),
  };
}
