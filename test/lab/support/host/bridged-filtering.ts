/** Hosts of a lab start as with a stock kernel, where bridged frames pass no IP firewall. */
import type { MeshLab } from "../mesh-lab.ts";

/** As on a host where another program has loaded br_netfilter. */
export async function filterBridges(lab: MeshLab, host: string): Promise<void> {
  await lab.ok(host, "sysctl", "-qw", "net.bridge.bridge-nf-call-iptables=1", "net.bridge.bridge-nf-call-ip6tables=1");
}
