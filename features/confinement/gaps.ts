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
      effect: "all containers share one network, so a confined host reaches them all. Protect them with policies",
    },
    ...trusting.map((host) => ({
      feature: `--fast-path trusted= on ${host}`,
      hosts: namesOf(confined).filter((name) => name !== host),
      effect:
        "a confined host that can send into a trusted network can forge packets for any network of the mesh. Keep it out of the trusted networks, or run weave set --fast-path off",
    })),
    ...lanPorts.flatMap(({ host, port, network }) => [
      {
        feature: `the LAN port ${port} on ${host}`,
        hosts: inside(network).filter((name) => name !== host),
        effect: `a host on the network ${network} reaches the devices of that LAN without an approval, and can pose as them. Give the port a network of its own`,
      },
      {
        feature: `the LAN port ${port} on ${host}`,
        hosts: outside(network),
        effect: `a confined host that is connected to that LAN reaches the network ${network}, like any device there. Keep it off that LAN`,
      },
    ]),
    ...twoWayRoutes.map(({ host, cidr }) => ({
      feature: `the two-way route to ${cidr} on ${host}`,
      hosts: outside(defaultNetworkName),
      effect: `a confined host with an address in ${cidr} reaches the network ${defaultNetworkName}, like any machine there. Keep it out of that network, or add the route without --two-way`,
    })),
  ];
  return gaps.filter(({ hosts }) => hosts.length > 0);
}
