/**
 * Removes Docker's networks while no router runs. Docker reports each step to the driver, and waits 15 seconds for each
 * answer that does not come. So a stub driver that agrees to every removal serves the router's socket meanwhile.
 */
import { once } from "node:events";
import { chmodSync, mkdirSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { isWaiting, listPorts } from "../../host/containers/attachment.ts";
import { deleteLink } from "../../host/netlink/link.ts";
import { isDockerRunning } from "../../host/runtimes/docker-daemon.ts";
import { installDockerPlugin, removeDockerNetworks } from "../../host/runtimes/docker-network.ts";
import { driverDescription } from "./answer.ts";

// Load the module without `import`, which would eagerly load all the module's dependencies (decision 0007).
const { createServer } = process.getBuiltinModule("node:http");

const removals: ReadonlySet<string> = new Set([
  "NetworkDriver.RevokeExternalConnectivity",
  "NetworkDriver.Leave",
  "NetworkDriver.DeleteEndpoint",
  "NetworkDriver.DeleteNetwork",
  "IpamDriver.ReleaseAddress",
  "IpamDriver.ReleasePool",
  // Docker makes this call during a removal too, when a container that leaves one network gets its gateway from the
  // next.
  "NetworkDriver.ProgramExternalConnectivity",
]);
const refusal = "weave is being removed from this host";

/**
 * Removes weave's networks from Docker. `socket` is the path of the router's API socket; no router may be listening
 * there.
 */
export async function leaveDockerOffline(socket: string): Promise<void> {
  if (!isDockerRunning()) return;
  const server = createServer((request, response) => {
    const call = request.url?.slice(1) ?? "";
    const answer = driverDescription.get(call) ?? (removals.has(call) ? {} : { Err: refusal, Error: refusal });
    request.resume().on("end", () => response.end(JSON.stringify(answer)));
  });
  mkdirSync(dirname(socket), { recursive: true, mode: 0o755 });
  rmSync(socket, { force: true });
  await once(server.listen(socket), "listening");
  try {
    chmodSync(socket, 0o600);
    installDockerPlugin(socket);
    await removeDockerNetworks();
    // Delete the containers' interfaces, which Docker has moved back to the host.
    for (const port of await listPorts()) if (isWaiting(port)) await deleteLink(port.name);
  } finally {
    server.close().closeAllConnections();
  }
}
