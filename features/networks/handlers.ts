/** The API's handlers for networks. */
import type { NetworkView } from "../../api/networks.ts";
import type { Handlers } from "../../api/routes.ts";
import type { Networks } from "./host-networks.ts";

type NetworksRoute = Extract<keyof Handlers, `${string} /v1/networks${string}`>;

export function networksHandlers(networks: Networks): Pick<Handlers, NetworksRoute> {
  return {
    "GET /v1/networks": () => networks.list(),
    "POST /v1/networks": async ({ name, subnet, ipv6 }, signal) => {
      const created = await networks.create(name, subnet, signal, ipv6);
      return networks.list().find((one) => one.name === created.name) as NetworkView;
    },
    "DELETE /v1/networks/{name}": async ({ name }) => {
      await networks.remove(name);
      return { done: true };
    },
  };
}
