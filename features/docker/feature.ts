/** The router as the network and address plugin of this host's Docker. */

import { apiError } from "../../api/error.ts";
import { formatCidr } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { event as eventOf } from "../../base/machine.ts";
import { resolveContainer } from "../../host/container.ts";
import { listLinks } from "../../host/netlink/link.ts";
import { slowNeighbourSettings, writeSysctls } from "../../host/sysctl.ts";
import type { Overlay } from "../containers/overlay.ts";
import type { MeshNames } from "../dns/mesh-names.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import { interfacePrefix } from "./addresses.ts";
import { answerDocker } from "./answer.ts";
import { HostDocker } from "./host-docker.ts";
import { containerNamed } from "./labels.ts";
import type { DockerOverlay } from "./network-names.ts";
import { reconcileMulticast, reconcileRoutes } from "./network-routes.ts";

/** `socket`: the path of the router's API. */
export function dockerFeature(
  { store, settings, ipam, event, allowForwarding }: FeatureContext,
  socket: string,
  { overlay, names }: { readonly overlay: Overlay; readonly names: MeshNames },
): HostDocker & Feature {
  const docker = new HostDocker(
    { socket, domain: names.servedDomain(), store },
    {
      names,
      subnet: () => (settings().isRouted ? undefined : formatCidr(settings().defaultSubnet)),
      createNetwork: (name, subnet) => overlay.networks.create(name, subnet),
      endpoints: overlay.endpoints,
      containers: overlay.containers,
      describe: ({ containerId: container, interface: name, sandbox, isPending }, id) =>
        resolveContainer(`docker:${id}`)
          .then(async (running) => {
            const { isInternal, isGuest } = (await containerNamed(running.name)) ?? {};
            if (isPending && isInternal === undefined) throw new Error(`Docker did not list ${running.name}`);
            await overlay.containers.describe({ container, interface: name }, { ...running, isInternal });
            if (sandbox !== undefined) await reconcileRoutes(sandbox, running.netns, served);
            if (sandbox !== undefined && isGuest !== undefined)
              await reconcileMulticast({ sandbox, netns: running.netns, isGuest }, served);
            // The container may have ended already.
            void allowSlowNeighbours(running.netns).catch(() => ignoreError("arp-setting-of-ended-container"));
          })
          .then(
            () => true,
            ({ message: reason }: Error) => {
              event(eventOf("info", "container-not-described", { container: id.slice(0, 12), reason }));
              return false;
            },
          ),
      allowForwarding,
      event,
    },
  );
  const served: DockerOverlay = {
    ...overlay,
    dockerNetworks: docker.networks,
    isDockerUp: () => docker.isFollowed,
    ipv6Prefix: () => ipam().ipv6Prefix,
    latest: { ipv6: new Map() },
  };
  const handlers: Feature["handlers"] = {
    async "POST /{call}"({ call, ...request }, signal) {
      const answer = await answerDocker(call, request, served, signal);
      if (answer === undefined)
        throw apiError("API_NOT_FOUND", `there is no /${call}; api/openapi.yaml describes the API`, { path: call });
      if (call === "NetworkDriver.Join" && !("Err" in answer)) await docker.joined(String(request["SandboxKey"]));
      return { ...answer };
    },
  };
  return Object.assign(docker, { handlers });
}

/** An interface loses its settings when Docker moves it into the container. */
async function allowSlowNeighbours(netns: string): Promise<void> {
  for (const { name, mtu } of await listLinks("veth", netns))
    if (name.startsWith(interfacePrefix)) await writeSysctls(slowNeighbourSettings(name, mtu), netns);
}
