/** The ports behind which our bridges have seen listeners of multicast groups (bridge(8), "mdb"). */
import { networkOfBridge } from "../../host/network-devices.ts";
import { run } from "../../host/run.ts";

export interface GroupPort {
  readonly network: number;
  readonly group: string;
  /** The bridge itself for a program of the host. */
  readonly port: string;
}

interface Listing {
  readonly mdb?: readonly { readonly dev: string; readonly port: string; readonly grp: string }[];
}

/** @throws HOST_COMMAND_FAILED */
export async function listGroupPorts(netns?: string): Promise<readonly GroupPort[]> {
  const { stdout } = await run("bridge", ["-j", "mdb", "show"], { netns });
  const entries = (JSON.parse(stdout.trim() || "[]") as readonly Listing[]).flatMap(({ mdb = [] }) => mdb);
  return entries.flatMap(({ dev, port, grp }) => {
    const network = networkOfBridge(dev);
    return network === undefined ? [] : [{ network, group: grp, port }];
  });
}
