/** The API's handlers for `weave publish`. */
import { apiError } from "../../api/error.ts";
import type { PublicationView } from "../../api/publish.ts";
import type { Handlers } from "../../api/routes.ts";
import { ignoring } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { invalid, nameFor } from "../containers/dns-name.ts";
import { numberOf } from "../networks/network.ts";
import { firstHostOf, rivalsWarning } from "./binding.ts";
import {
  approvalsAmong,
  isIpv4,
  type Publication,
  type PublishedService,
  parsePorts,
  portsOverlap,
  publishedPortId,
  publishedPortsText,
} from "./ports.ts";
import type { PublishDeps, Publisher } from "./publisher.ts";

/** The syntax of container names that Docker and podman allow. */
const containerName = /^\w[\w.-]*$/;
/**
 * How long `weave publish add` waits for the container's host to report the container or its return route, so that the
 * port usually works when the command returns.
 */
const newsMsMax = 2_000;
const pollMs = 50;

async function waitWhile({ clock }: PublishDeps, isPending: () => boolean): Promise<void> {
  for (let waited = 0; waited < newsMsMax && isPending(); waited += pollMs) await clock.sleep(pollMs);
}

/** @throws NAME_INVALID, NETWORK_UNKNOWN, PUBLISH_INVALID */
function serviceOf(deps: PublishDeps, request: Record<"name" | "network" | "ports", string>) {
  if (!containerName.test(request.name) || isIpv4(request.name))
    throw invalid(request.name, "specify a single container, as named in weave ps --all-hosts");
  const name = nameFor(request.name, deps.domain).slice(0, -deps.domain.length - 1);
  return { network: deps.networks.get(request.network).name, name, ...parsePorts(request.ports) };
}

/** Lists the ports that this host publishes. */
export function publicationViews(deps: PublishDeps, publisher: Publisher): readonly PublicationView[] {
  return Array.from(publisher.problems(), ([publication, problem]) => viewOf(deps, publisher, publication, problem));
}

function viewOf(
  deps: PublishDeps,
  publisher: Publisher,
  publication: Publication,
  problem: string | undefined,
): PublicationView {
  const { name, network, masquerade, boundTo, target } = publication;
  return {
    name,
    network,
    hostPorts: publishedPortsText(publication.hostPorts),
    ports: publishedPortsText(publication.ports),
    masquerade,
    mayMove: boundTo === null,
    target,
    host: boundTo === null ? deps.directory.at(target ?? "")?.hostName : deps.host(boundTo)?.name,
    // A closed port is shown here, but causes no warning in `weave status`. It may be a false alarm, because a runtime
    // with its own kernel, such as gVisor, hides its sockets.
    problem: problem ?? publisher.whyClosed(publication),
    whyIpv4Only: publisher.whyIpv4Only(publication),
    warning: rivalsWarning(deps, publication) ?? publisher.uplinkWarning,
  };
}

/**
 * Converts `--host` and `--may-move` to a value of `Publication.boundTo`. Returns undefined if the user gave neither.
 * @throws PUBLISH_INVALID, PEER_UNKNOWN
 */
function requestedHost(deps: PublishDeps, host: string | undefined, mayMove: boolean): PeerKey | null | undefined {
  if (host === undefined) return mayMove ? null : undefined;
  if (!mayMove) return deps.peerKeyOf(host);
  throw apiError(
    "PUBLISH_INVALID",
    "--host and --may-move cannot be used together: --host keeps the port on one host, and --may-move lets it move",
  );
}

function refusalOf(deps: PublishDeps, publisher: Publisher, wanted: PublishedService & Pick<Publication, "hostPorts">) {
  if (deps.isNode) return "Kubernetes nodes publish ports through Services. Use a host outside the cluster";
  if (deps.ipam().mode === "routed") return "a routed mesh has no gateways. Run a proxy with docker run -p";
  if (!deps.mayUseNetwork(deps.self, numberOf(wanted.network)))
    return `this host is confined and has no access to network ${wanted.network}. Run weave host ls to list its networks`;
  const used = publisher.usedAmong(wanted.hostPorts, deps.platform.listeningPorts());
  return used && `${used}. Choose a different host port, as in HOST_PORT:${wanted.ports.first}`;
}

export function publishHandlers(deps: PublishDeps, publisher: Publisher, apply: () => Promise<void>) {
  const mayUse = ({ network }: PublishedService) => deps.mayUseNetwork(deps.self, numberOf(network));
  const publishedAt = (ports: Publication["ports"]) =>
    publisher.all.find(({ hostPorts }) => portsOverlap(hostPorts, ports));

  /** Writes an approval, or withdraws it if `value` is undefined. @throws NOT_AN_ADMIN, PUBLISH_UNKNOWN */
  async function approve(host: PeerKey, service: PublishedService, value: object | undefined) {
    const key = { host, id: publishedPortId(service) };
    if (value || publisher.approved.hasRecord(key)) return { changed: await publisher.approved.change(key, value) };
    throw apiError("PUBLISH_UNKNOWN", "that host has no such approval. Run weave publish ls to list approvals");
  }

  /**
   * Replaces the publication at these host ports with `added`, or removes it. If this host is an admin, it also writes
   * or withdraws its own approval.
   */
  async function change(ports: Publication["ports"], added?: Publication) {
    const old = publishedAt(ports);
    if (old && publishedPortsText(old.hostPorts) !== publishedPortsText(ports)) throw takenBy(old);
    if (old && added && (old.name !== added.name || old.network !== added.network)) throw takenBy(old);
    const others = publisher.all.filter((publication) => publication !== old);
    let changed = publisher.replace(added ? [...others, { ...added, target: old?.target }] : others);
    for (const service of [old, added].filter((publication) => publication !== undefined)) {
      const isNeeded = publisher.all.some(
        (stored) => !stored.masquerade && publishedPortId(stored) === publishedPortId(service),
      );
      if (!deps.isAdmin(deps.self) || service.masquerade) continue;
      const approval = await approve(deps.self, service, isNeeded ? {} : undefined).catch(ignoring("PUBLISH_UNKNOWN"));
      if (approval?.changed) changed = true;
    }
    await apply();
    return { changed };
  }

  return {
    "GET /v1/published": () => {
      const approvals = approvalsAmong(publisher.approved).flatMap((approval) => {
        const { name = approval.host, state } = deps.members().hosts.find(({ peer }) => peer === approval.host) ?? {};
        // Hide an ejected host's approvals. A new host may have the same name, and would seem to have these approvals,
        // although it never inherits them.
        return mayUse(approval) && state !== "removed"
          ? { ...approval, ports: publishedPortsText(approval.ports), host: name }
          : [];
      });
      return {
        published: publicationViews(deps, publisher),
        approvals,
      };
    },
    "PUT /v1/published": async (request, signal) => {
      await deps.awaitRing(signal);
      const added = { ...serviceOf(deps, request), masquerade: request.masquerade };
      const host = requestedHost(deps, request.host, request.mayMove);
      const reason = refusalOf(deps, publisher, added);
      if (reason) throw apiError("PUBLISH_REFUSED", `cannot publish ${publishedPortsText(added.hostPorts)}: ${reason}`);
      // Refuse an unknown name: with a mistyped name, the port would go to whichever member later takes that name.
      const isUnknown = () => !request.mayBeAbsent && !publishedAt(added.hostPorts) && !publisher.knows(added);
      await waitWhile(deps, isUnknown);
      if (isUnknown()) {
        const text = `there is no container named ${added.name} on network ${added.network}. Start the container first, or run weave ps --all-hosts to check its name`;
        throw apiError("PUBLISH_UNKNOWN", text);
      }
      const boundTo = host === undefined ? firstHostOf(deps, added, publishedAt(added.hostPorts)) : host;
      const { changed } = await change(added.hostPorts, { ...added, boundTo });
      const stored = () => publishedAt(added.hostPorts) ?? { ...added, boundTo };
      await waitWhile(deps, () => publisher.awaitsReturnRoute(stored()));
      await apply();
      return { changed, ...viewOf(deps, publisher, stored(), publisher.problems().get(stored())) };
    },
    "DELETE /v1/published": ({ ports }) => {
      const { hostPorts } = parsePorts(ports);
      // If the user forgot the suffix /udp, fail. Otherwise the command would succeed and leave the UDP port open.
      const udp = !ports.includes("/") && !publishedAt(hostPorts) && publishedAt({ ...hostPorts, protocol: "udp" });
      if (udp) throw takenBy(udp);
      return change(hostPorts);
    },
    "PUT /v1/published/approvals": (request) => {
      const host = deps.peerKeyOf(request.host);
      const service = serviceOf(deps, request);
      if (!isConfinedFrom(deps, host, service)) return approve(host, service, {});
      const text = `${request.host} is confined and has no access to network ${service.network}. Use weave host confine to change its networks`;
      throw apiError("PUBLISH_REFUSED", text);
    },
    "DELETE /v1/published/approvals": async (request) => {
      const host = deps.peerKeyOf(request.host);
      const service = serviceOf(deps, request);
      const answer = await approve(host, service, undefined);
      const [range] = publisher.approvalsOf(host, service);
      if (!range) return answer;
      throw apiError(
        "PUBLISH_REFUSED",
        `the approval for ${publishedPortsText(range.ports)} still covers these ports. Revoke it too`,
      );
    },
  } satisfies Partial<Handlers>;
}

/**
 * Whether the host is a member that may not use the service's network. False for a host that is not a member: writing
 * its approval then fails with a more specific error.
 */
function isConfinedFrom(deps: PublishDeps, host: PeerKey, { network }: PublishedService): boolean {
  const isMember = deps.members().hosts.some(({ peer, state }) => peer === host && state !== "removed");
  return isMember && !deps.mayUseNetwork(host, numberOf(network));
}

function takenBy({ hostPorts, name }: Publication): Error {
  const ports = publishedPortsText(hostPorts);
  return apiError(
    "PUBLISH_REFUSED",
    `this host publishes ${ports} for ${name}. To remove it, run weave publish rm ${ports}`,
  );
}
