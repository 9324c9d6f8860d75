/**
 * A last step of `weave launch` on a host with Docker: waits until the router has created the Docker network `weave`,
 * so that the user's next command can use it.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import type { StatusView } from "../../api/status.ts";
import { isDockerRunning } from "../../host/runtimes/docker-daemon.ts";
import { dockerNetworkSubnet } from "../../host/runtimes/docker-network.ts";
import { note } from "../output.ts";

const waitSeconds = 30;
const pollMs = 100;

/**
 * Waits for the Docker network, and returns the latest status, which has the router's warnings about Docker.
 * @param isJoining whether the network must have the subnet of an existing mesh, which this host may not know yet
 */
export async function awaitDockerNetwork(
  started: StatusView,
  isJoining: boolean,
): Promise<{ readonly status: StatusView; readonly hasNetwork: boolean }> {
  if (!isDockerRunning()) return { status: started, hasNetwork: false };
  note("weave: waiting for the weave network in Docker");
  const client = new WeaveClient();
  for (const deadline = performance.now() + 1_000 * waitSeconds; ; await sleep(pollMs)) {
    const [subnet, status] = await Promise.all([dockerNetworkSubnet(), client.call("GET /v1/status")]);
    const wanted = status.ipam.defaultSubnet ?? (isJoining ? undefined : subnet);
    if (subnet !== undefined && subnet === wanted) return { status, hasNetwork: true };
    if (status.router.warnings.some((text) => text.startsWith("Docker "))) return { status, hasNetwork: false };
    if (performance.now() < deadline) continue;
    note("weave: warning: the weave network in Docker is not ready yet; the router will keep trying. See weave logs");
    return { status, hasNetwork: false };
  }
}
