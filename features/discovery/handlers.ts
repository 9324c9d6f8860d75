/** The API's operations for discovery. */
import type { discoveryRoutes } from "../../api/discovery.ts";
import { apiError } from "../../api/error.ts";
import type { Handlers } from "../../api/routes.ts";
import { grantsNetwork } from "../../mesh/members/terms.ts";
import type { FeatureContext } from "../feature.ts";
import { isNetworkName, numberOf } from "../networks/network.ts";
import type { DiscoveryApproval, ServedNetworks } from "./served-networks.ts";
import type { DiscoveryViews } from "./views.ts";

interface Deps extends Pick<FeatureContext, "self" | "members" | "peerKeyOf" | "mayUseNetwork" | "confinement"> {
  readonly served: ServedNetworks;
  readonly views: DiscoveryViews;
  /** Resolves when the current settings are in effect. */
  applied(): Promise<void>;
}

const refusal = (network: string, text: string) => apiError("DISCOVERY_REFUSED", text, { network });
const isSameName = (a: string, b: string) => a.toLowerCase() === b.toLowerCase();

export function discoveryHandlers(deps: Deps): Pick<Handlers, keyof typeof discoveryRoutes> {
  const { served, views } = deps;
  const change = async (network: string, approvals: readonly DiscoveryApproval[] | undefined) => {
    const changed = served.set(network, approvals);
    await deps.applied();
    return changed;
  };
  return {
    "GET /v1/discovery": () => views.all(),
    "GET /v1/discovery/{network}": ({ network }) => ({
      ...views.network(network),
      containers: views.containers(network),
      warnings: views.warningsFor(network),
    }),
    "PUT /v1/discovery/{network}": async ({ network }) => {
      assertServable(deps, network);
      const changed = await change(network, served.get().get(network) ?? []);
      const view = views.network(network);
      const absent = `network ${network} does not exist yet. Its containers will be listed once it is created. To check the name, run weave network ls`;
      return { ...view, changed, warnings: view.exists ? [] : [absent] };
    },
    "DELETE /v1/discovery/{network}": async ({ network }) => ({ changed: await change(network, undefined) }),
    "PUT /v1/discovery/{network}/hosts/{host}": async ({ network, host }) => {
      const before = served.approvalsOf(network);
      const { approval, warnings } = approvalOf(deps, host, network);
      // The new approval supersedes that of a removed host with the same name.
      const isSuperseded = (earlier: DiscoveryApproval) => {
        const { name, state } = views.host(earlier, network);
        return state === "replaced" && isSameName(name, approval.name);
      };
      const kept = before.filter((earlier) => !isSuperseded(earlier));
      const isTrusted = approval.key === deps.self || kept.some(({ key }) => key === approval.key);
      const changed = await change(network, isTrusted ? kept : [...kept, approval]);
      return { ...views.host(approval, network), changed, warnings };
    },
    "DELETE /v1/discovery/{network}/hosts/{host}": async ({ network, host }) => {
      const before = served.approvalsOf(network);
      // Look among the approvals first, because the mesh may have forgotten the host or given its name to another.
      const named = before.filter(
        (approval) => approval.key === host || isSameName(views.host(approval, network).name, host),
      );
      const keys = named.length > 0 ? named.map(({ key }) => key) : [deps.peerKeyOf(host)];
      if (keys.includes(deps.self))
        throw refusal(
          network,
          `a host always lists its own containers. To stop listing them, run weave discovery rm ${network}`,
        );
      const kept = before.filter(({ key }) => !keys.includes(key));
      return { changed: await change(network, kept) };
    },
  };
}

/** @throws NETWORK_INVALID, DISCOVERY_REFUSED */
function assertServable({ confinement }: Deps, network: string): void {
  if (!isNetworkName(network)) {
    const text = `${JSON.stringify(network)} is not a valid network name. Run weave network ls to list networks`;
    throw apiError("NETWORK_INVALID", text, { network });
  }
  if (!grantsNetwork(confinement(), numberOf(network)))
    throw refusal(
      network,
      `this host is not allowed to use network ${network}. An admin can change this with weave host confine`,
    );
}

/** Binds an approval to the key of the host that a user names. @throws DISCOVERY_REFUSED, PEER_UNKNOWN, PEER_AMBIGUOUS */
function approvalOf(deps: Deps, host: string, network: string) {
  const key = deps.peerKeyOf(host);
  const member = deps.members().hosts.find(({ peer, state }) => peer === key && state !== "removed");
  if (member === undefined)
    throw refusal(network, `cannot approve ${host}: it is not a member of the mesh. Run weave host ls to list members`);
  const { name, terms } = member;
  if (!deps.mayUseNetwork(key, numberOf(network)))
    throw refusal(
      network,
      `cannot approve ${name}: it is not allowed to use network ${network}. An admin can change this with weave host confine`,
    );
  const risk = `${name} is confined, but its labels now configure the programs that read this socket. Root on ${name} can take over any site that your proxy serves, and can make the proxy connect to anything it can reach, including networks that ${name} is not allowed to use. To undo this, run weave discovery revoke ${name} ${network}`;
  return { approval: { key, name }, warnings: terms.networks === undefined || key === deps.self ? [] : [risk] };
}
