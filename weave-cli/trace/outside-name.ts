/**
 * Resolves a name outside the mesh from within a container of this host. The label weave.egress and a policy's
 * `domainNames` permit only the addresses that the container itself has resolved, and the host may get other addresses.
 */
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { run } from "../../host/run.ts";

/**
 * The script of a child process that queries the DNS server, and prints nothing if the name has no IPv4 address.
 * A child is needed, because Node cannot change its network namespace.
 */
const querying = `
  const resolver = new (require("node:dns").Resolver)({ timeout: 2000, tries: 1 });
  resolver.setServers(["${linkLocalAddress}"]);
  resolver.resolve4(process.argv[1], (error, addresses = []) => process.stdout.write(addresses.join(" ")));`;

/** Returns the name's IPv4 addresses, or an empty list if the host's DNS server gives the container none. */
export async function resolveIn(netns: string, name: string): Promise<readonly string[]> {
  const { stdout } = await run(process.execPath, ["-e", querying, "--", name], { netns, timeoutMs: 20_000 });
  return stdout.split(" ").filter((address) => address !== "");
}
