/** The features that give a confined host more than its networks and approved routes. Pure. */
import type { ConfinementGap } from "../../api/members.ts";
import { defaultNetworkName } from "../networks/network.ts";

/** Hosts and networks are given by name. */
export interface ConfinementFacts {
  /** The confined members, and the invitations for such members. */
  readonly confined: readonly { readonly name: string; readonly networks: readonly string[] }[];
  readonly isRouted: boolean;
  /** The hosts that run with `--fast-path trusted=`. */
  readonly trusting: readonly string[];
  readonly lanPorts: readonly { readonly host: string; readonly port: string; readonly network: string }[];
  /** The two-way routes that are approved. */
  readonly twoWayRoutes: readonly { readonly host: string; readonly cidr: string }[];
}

export function confinementGaps({
  confined,
  isRouted,
  trusting,
  lanPorts,
  twoWayRoutes,
}: ConfinementFacts): readonly ConfinementGap[] {
  const namesOf = (hosts: ConfinementFacts["confined"]) => hosts.map(({ name }) => name);
  const outside = (network: string) => namesOf(confined.filter(({ networks }) => !networks.includes(network)));
  const inside = (network: string) => namesOf(confined.filter(({ networks }) => networks.includes(network)));
  const gaps = [
    {
      feature: "routed mode",
      hosts: isRouted ? inside(defaultNetworkName) : [],
      effect: "all containers share one network, so a confined host can reach all of them. Protect them with policies",
    },
    ...trusting.map((host) => ({
      feature: `--fast-path trusted= on ${host}`,
      hosts: namesOf(confined).filter((name) => name !== host),
      effect:
        "a confined host that can send packets into a trusted network can forge traffic for any network in the mesh. Keep confined hosts out of the trusted networks, or run weave set --fast-path off",
    })),
    ...lanPorts.flatMap(({ host, port, network }) => [
      {
        feature: `LAN port ${port} on ${host}`,
        hosts: inside(network).filter((name) => name !== host),
        effect: `any host on network ${network} can reach and impersonate the devices on that LAN without approval. Put the port on a dedicated network`,
      },
      {
        feature: `LAN port ${port} on ${host}`,
        hosts: outside(network),
        effect: `a confined host that is connected to that LAN can reach network ${network}, like any other device on the LAN. Keep confined hosts off that LAN`,
      },
    ]),
    ...twoWayRoutes.map(({ host, cidr }) => ({
      feature: `the two-way route to ${cidr} on ${host}`,
      hosts: outside(defaultNetworkName),
      effect: `a confined host with an address in ${cidr} can reach network ${defaultNetworkName}, like any other machine in that range. Keep confined hosts out of that range, or add the route without --two-way`,
    })),
  ];
  return gaps.filter(({ hosts }) => hosts.length > 0);
}
