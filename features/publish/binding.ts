/**
 * Binds a published port to the host of its container (features/publish/README.md#moving-a-port-or-a-flow). Any member
 * can give a container any name. So a port that followed the name alone could go to another member while its container
 * restarts.
 */
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { DirectoryEntry, DirectoryView } from "../containers/directory.ts";
import { nameFor } from "../containers/dns-name.ts";
import type { NameIndex } from "../dns/name-index.ts";
import type { FeatureContext } from "../feature.ts";
import { numberOf } from "../networks/network.ts";
import { addCommand, type Publication, type PublishedService } from "./ports.ts";

interface BindingDeps extends Pick<FeatureContext, "host"> {
  readonly directory: DirectoryView;
  readonly names: NameIndex;
  readonly domain: string;
}

/** A warning names at most this many other hosts. */
const namedHostsMax = 3;

/** Whether the entry is a running container with the service's name, on the service's network. */
export function hasServiceName(entry: DirectoryEntry | undefined, service: PublishedService, domain: string): boolean {
  if (entry?.kind !== "container" || entry.network !== numberOf(service.network)) return false;
  const wanted = nameFor(service.name, domain);
  return entry.names.some(({ name }) => name === wanted);
}

/**
 * Returns the hosts that claim the service's name: those for which an admin approved it, or, without an approval, all
 * hosts that run a container with that name. Takes O(directory entries).
 */
export function claimantsOf({ directory, names, domain }: BindingDeps, service: PublishedService): readonly PeerKey[] {
  const name = nameFor(service.name, domain);
  const records = names.seenFrom([numberOf(service.network)]).named(name) ?? [];
  const approved = records.filter((record) => record.level === "approved" && record.name === name);
  const claims =
    approved.length > 0 ? approved : directory.all().filter((entry) => hasServiceName(entry, service, domain));
  return [...new Set(claims.map(({ host }) => host))];
}

/**
 * Returns the host to which `weave publish add` binds a port if the user names none. `old` is the publication that the
 * command replaces, if there is one.
 * @throws PUBLISH_REFUSED unless exactly one host is possible
 */
export function firstHostOf(deps: BindingDeps, service: PublishedService, old: Publication | undefined): PeerKey {
  const present = old?.boundTo ?? deps.directory.at(old?.target ?? "")?.host;
  if (present !== undefined) return present;
  const [first, ...others] = claimantsOf(deps, service);
  if (first !== undefined && others.length === 0) return first;
  const reason =
    first === undefined
      ? `no host is running a container named ${service.name}`
      : `${hostNames(deps, [first, ...others]).join(", ")} each have a container named ${service.name}`;
  throw apiError("PUBLISH_REFUSED", `${reason}. Specify the host with --host, or allow any host with --may-move`);
}

/**
 * Returns a warning if another host claims the container name of a bound port, and otherwise undefined. The text
 * completes the sentence "the port ...". Takes O(directory entries).
 */
export function rivalsWarning(deps: BindingDeps, publication: Publication): string | undefined {
  const { boundTo, name } = publication;
  if (boundTo === null) return undefined;
  const rivals = claimantsOf(deps, publication).filter((host) => host !== boundTo);
  if (rivals.length === 0) return undefined;
  const own = hostNameOf(deps, boundTo);
  const others = hostNames(deps, rivals);
  return [
    `remains bound to ${own}, but the name ${name} is claimed by ${others.join(", ")}.`,
    `To move the port, run ${addCommand(publication)} --host ${others[0]}.`,
    `To reserve the name, run this command on an admin host: weave dns approve ${own} ${name}`,
  ].join(" ");
}

/** Returns the host's name, or its key if the host has left the mesh. */
export function hostNameOf({ host }: Pick<BindingDeps, "host">, key: PeerKey): string {
  return host(key)?.name || key;
}

function hostNames(deps: BindingDeps, hosts: readonly PeerKey[]): readonly string[] {
  const names = hosts.map((host) => hostNameOf(deps, host)).toSorted();
  const rest = names.length - namedHostsMax;
  return rest > 0 ? [...names.slice(0, namedHostsMax), `${rest} more hosts`] : names;
}
