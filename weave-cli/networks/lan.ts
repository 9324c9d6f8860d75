/** `weave lan ...`: the host's LAN ports. */
import { WeaveClient } from "../../api/client.ts";
import type { LanPortView } from "../../api/lan.ts";
import { type OutputOptions, print } from "../output.ts";
import { removeAndPrint } from "../remove-each.ts";
import { table } from "../render.ts";

type LanOptions = OutputOptions & { readonly network?: string; readonly shareDhcp?: boolean };

export async function list({ json = false }: LanOptions): Promise<void> {
  print({ json }, await new WeaveClient().call("GET /v1/lan-ports"), portsText);
}

export async function add(port: string, { json = false, network, shareDhcp }: LanOptions): Promise<void> {
  const bridged = await new WeaveClient().call("PUT /v1/lan-ports/{port}", { port, network, shareDhcp });
  print({ json }, bridged, (view) => portsText([view]));
}

export async function remove(ports: readonly string[], options: OutputOptions): Promise<void> {
  const client = new WeaveClient();
  await removeAndPrint(
    ports,
    options,
    (port) => client.call("DELETE /v1/lan-ports/{port}", { port }),
    (port) => `removed LAN port ${port}`,
    (port) => `${port} is not a LAN port; run weave lan ls to list LAN ports`,
  );
}

function portsText(ports: readonly LanPortView[]): string {
  if (ports.length === 0) return "this host has no LAN ports. Add one with weave lan add PORT";
  const rows = ports.map(({ port, network, shareDhcp, state, reason, neighbours }) => [
    port,
    network,
    shareDhcp ? "shared" : "local",
    reason === null ? state : `${state}: ${reason}`,
    neighbours
      .map((neighbour) => `${neighbour.host}:${neighbour.port}${neighbour.forwards ? " (forwarding)" : ""}`)
      .join(", "),
  ]);
  return table([["PORT", "NETWORK", "DHCP", "STATE", "ON THE SAME LAN"], ...rows]);
}
