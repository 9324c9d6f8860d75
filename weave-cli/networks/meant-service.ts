/** Finds the service that a target of `weave trace` or `weave policy explain` means. */
import type { WeaveClient } from "../../api/client.ts";
import type { ReplicaView, ServiceView } from "../../api/services.ts";

export interface MeantService extends Pick<ServiceView, "name" | "dnsName" | "network"> {
  /** The service's address on this host, if it has one. */
  readonly address: string | undefined;
  /** The running replicas. If several have one name, it is followed by `@HOST`. */
  readonly replicas: readonly (Pick<ReplicaView, "addresses" | "state"> & { readonly name: string })[];
}

interface Source {
  /** Returns an address of the source. It is called only if a service has the target's name. */
  address(): Promise<string | undefined>;
  /** The source's networks, if the caller knows them. */
  readonly networks?: readonly string[];
}

/**
 * Returns the service that has this address, or to which this name leads for the source. Several networks may have the
 * name, and on the first of them it may be an ordinary container's, so the DNS server decides.
 */
export async function meantService(
  client: WeaveClient,
  text: string,
  source: Source,
): Promise<MeantService | undefined> {
  const all = await client.call("GET /v1/services");
  const addressed = all.find(({ address }) => address === text);
  if (addressed !== undefined) return summaryOf(addressed);
  const wanted = text.toLowerCase().replace(/\.$/, "");
  const named = all.filter(
    ({ name, dnsName, network, retired }) =>
      !retired &&
      (source.networks?.includes(network) ?? true) &&
      [name, dnsName, `${name}.${network.toLowerCase()}`].includes(wanted),
  );
  if (named.length === 0) return undefined;
  const query = { name: text, networks: source.networks ?? [], from: await source.address() };
  const { addresses } = await client.call("POST /v1/names/lookup", query);
  const isFound = ({ replicas }: ServiceView) =>
    replicas.some((replica) => replica.addresses.some((address) => addresses.includes(address)));
  const service = addresses.length === 0 ? named[0] : named.find(isFound);
  return service && summaryOf(service);
}

function summaryOf({ name, dnsName, network, address, replicas }: ServiceView): MeantService {
  const running = replicas.filter(({ state }) => state !== "stopped");
  const namesakes = Map.groupBy(running, ({ container }) => container);
  // Compose numbers the replicas on each host from 1, so their names repeat.
  const nameOf = ({ container, host }: ReplicaView) =>
    namesakes.get(container)?.length === 1 ? container : `${container}@${host.name}`;
  const listed = running.map((replica) => ({
    name: nameOf(replica),
    addresses: replica.addresses,
    state: replica.state,
  }));
  return { name, dnsName, network, address: address ?? undefined, replicas: listed };
}

/** Returns a line for each running replica to which the service address does not lead. */
export function unreadyNotes({ replicas }: MeantService): readonly string[] {
  return replicas.flatMap(({ name, state }) =>
    state === "ready" ? [] : `  ! ${name} is ${state}, so the service address does not forward to it`,
  );
}
