/**
 * Resolves a name outside the mesh as a container of this host. The label weave.egress and a policy's `domainNames` permit only the
 * addresses that the container itself has got, and a site may give the host other ones.
 */
import { linkLocalAddress } from "../../host/bridge.ts";
import { run } from "../../host/run.ts";

/** A process of Node cannot change its network namespace, so a child asks. It prints nothing if the name has no IPv4 address. */
const querying = `
  const resolver = new (require("node:dns").Resolver)({ timeout: 2000, tries: 1 });
  resolver.setServers(["${linkLocalAddress}"]);
  resolver.resolve4(process.argv[1], (error, addresses = []) => process.stdout.write(addresses.join(" ")));`;

/** Empty if the host's DNS server gives the container no address. */
export async function resolveIn(netns: string, name: string): Promise<readonly string[]> {
  const { stdout } = await run(process.execPath, ["-e", querying, "--", name], { netns, timeoutMs: 20_000 });
  return stdout.split(" ").filter((address) => address !== "");
}
