/** The internet of a lab whose map is looked at: a namespace with all addresses of two networks, one for sites and one for visitors. */
import { type ScratchNamespace, scratchNamespace } from "../../host/testing/scratch-namespace.ts";
import { ipBatch } from "../../weave-cli/lab/ip-batch.ts";
import { netnsOf } from "../lab/support/datapath/fast-path-lab.ts";
import type { MeshLab } from "../lab/support/mesh-lab.ts";

const [sites, visitors] = ["203.0.113.0/24", "198.51.100.0/24"];

/** Host hN gets the address 192.0.2.N. The namespace has 192.0.2.254. Visitors reach only h1. */
export async function internetOf(lab: MeshLab, hosts: readonly string[]): Promise<ScratchNamespace> {
  const internet = await scratchNamespace("internet");
  const local = [sites, visitors].map((network) => `route add local ${network} dev lo`);
  await ipBatch(
    ["link add name switch up type bridge", "address add 192.0.2.254/24 dev switch", ...local],
    internet.path,
  );
  for (const host of hosts) {
    const link = `link add site up type veth peer name ${host} netns ${internet.name}`;
    await ipBatch([link, `address add 192.0.2.${host.slice(1)}/24 dev site`], netnsOf(lab, host));
    // The hosts must not find a path to each other here.
    await ipBatch(
      [`link set dev ${host} master switch up`, `link set dev ${host} type bridge_slave isolated on`],
      internet.path,
    );
    // A host drops packets from the mesh whose source is in one of its own routes.
    const networks = host === "h1" ? [sites, visitors] : [sites];
    await ipBatch(
      networks.map((network) => `route add ${network} via 192.0.2.254`),
      netnsOf(lab, host),
    );
  }
  return internet;
}

const visiting = `
import socket, sys
for number in range(1, int(sys.argv[2]) + 1):
    with socket.create_connection(("192.0.2.1", int(sys.argv[1])), 20, (f"198.51.100.{number}", 0)) as visitor:
        visitor.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
        while visitor.recv(65536): pass`;

/** Each visitor gets a page from a port of h1, from an address of its own. @throws if one fails */
export async function sendVisitors(internet: ScratchNamespace, port: number, count: number): Promise<void> {
  const { status, stderr } = await internet.run("python3", "-c", visiting, String(port), String(count));
  if (status !== 0) throw new Error(`a visitor of port ${port} failed: ${stderr}`);
}
