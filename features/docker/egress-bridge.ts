/**
 * Creates docker_gwbridge, by which containers reach the internet and publish ports. When Docker creates that bridge
 * itself, it ignores dockerd's `--mtu` and `--default-network-opt`, and so may publish a port on more addresses than
 * the administrator allows (decision 0115).
 */
import { fieldsIn } from "../../base/json/values.ts";
import { areAllBridgesFiltered } from "../../host/devices/bridged-frames.ts";
import { egressBridge as name } from "../../host/devices/network-devices.ts";
import { getLink } from "../../host/netlink/link.ts";
import { askDocker } from "../../host/runtimes/docker.ts";
import { unisolatedLabel } from "../../host/runtimes/docker-network.ts";
import { oneAtATime } from "../../host/serialize.ts";
import { dockerRefusal } from "./error.ts";
import { mtuOption, parseDockerNetwork } from "./known-networks.ts";

const usualMtu = 1_500;
const serialize = oneAtATime();

/**
 * Creates docker_gwbridge if it is missing. An existing bridge stays as it is, because Swarm or the administrator may
 * have made it.
 * @throws DOCKER_REFUSED
 */
export function ensureEgressBridge(): Promise<void> {
  return serialize(async () => {
    if ((await getLink(name)) !== undefined) return;
    const bridge = await askDocker("/networks/bridge");
    const mtu = parseDockerNetwork(fieldsIn(bridge?.text ?? "")).mtu ?? usualMtu;
    // Docker's isolation (`enable_icc=false`) would switch br_netfilter on for all bridges. So use that option only if
    // br_netfilter is on already; otherwise swarm-isolation.ts isolates the containers.
    const isIsolatedByDocker = await areAllBridgesFiltered();
    const Labels = isIsolatedByDocker ? {} : { [unisolatedLabel]: "true" };
    const Options = {
      "com.docker.network.bridge.name": name,
      "com.docker.network.bridge.enable_icc": String(!isIsolatedByDocker),
      ...(mtu !== usualMtu && { [mtuOption]: String(mtu) }),
    };
    const body = { Name: name, CheckDuplicate: true, EnableIPv6: false, Options, Labels };
    const made = await askDocker("/networks/create", { method: "POST", body, timeoutMs: 20_000 });
    // Status 409 means that Docker has the network already.
    if (made?.status === 201 || made?.status === 409) return;
    throw dockerRefusal(
      `Docker did not create network ${name}, which containers use to reach the internet: ${made?.text.trim() ?? "no response"}. Create it manually, or use an --internal network`,
    );
  });
}
