/** A model of a runtime that uses CNI. It enters the router behind the parsing of the call, with labels from the network's configuration. */
import type { Joining } from "../../../features/containers/life-cycle/requests.ts";
import { ignoreFailure, type ModelContainer, Runtime } from "./runtime.ts";

export class CniModel extends Runtime {
  /** After a failed ADD a runtime sends DEL. */
  protected async connect(container: ModelContainer, network: string): Promise<void> {
    const { id, name, app } = container;
    const netns = `/run/netns/${this.newId()}`;
    container.netns?.paths.push(netns);
    const joining: Joining = {
      id,
      netns,
      network,
      interface: `eth-${network}`,
      addressRequests: [{ kind: "default" }],
      ipv6: [],
      runtime: { kind: "cni", networkName: network, configuredRoutes: [] },
      labelled: { name, namespace: "default", labels: { app } },
    };
    try {
      await this.call("ADD", (_api, signal, router) => router.features.containers.join(joining, signal));
    } catch (error) {
      await this.disconnect(container, network);
      throw error;
    }
  }

  /** Without a router the plugin's executable removes the interface itself. */
  protected async disconnect({ id, netns }: ModelContainer, network: string): Promise<void> {
    const owner = { container: id, interface: `eth-${network}` };
    await this.call("DEL", (_api, _signal, router) => router.features.containers.leave(owner)).catch(ignoreFailure);
    const left = netns && this.veths.within(netns).find(({ device }) => device === owner.interface);
    if (left) this.veths.remove(left.port);
  }

  protected announce(): void {}
}
