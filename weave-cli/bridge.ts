/** `weave bridge [PORT]` and `weave unbridge PORT`: the host's LAN ports. */
import { WeaveClient } from "../api/client.ts";
import type { LanPortView } from "../api/lan.ts";
import { print } from "./output.ts";
import { table } from "./render.ts";

export interface BridgeOptions {
  readonly json?: boolean;
  readonly network?: string;
  readonly shareDhcp?: boolean;
}

/** Without a port, lists all. */
export async function bridge(port: string | undefined, options: BridgeOptions): Promise<void> {
  const { json = false, network, shareDhcp } = options;
  const client = new WeaveClient();
  if (port === undefined) return print({ json }, await client.call("GET /v1/lan-ports"), portsText);
  const bridged = await client.call("PUT /v1/lan-ports/{port}", { port, network, shareDhcp });
  print({ json }, bridged, (one) => portsText([one]));
}

export async function unbridge(port: string, { json = false }: { readonly json?: boolean }): Promise<void> {
  print({ json }, await new WeaveClient().call("DELETE /v1/lan-ports/{port}", { port }), () => "");
}

function portsText(ports: readonly LanPortView[]): string {
  if (ports.length === 0) return "this host has no LAN ports. Add one with weave bridge PORT";
  const rows = ports.map(({ port, network, shareDhcp, state, reason, neighbours }) => [
    port,
    network,
    shareDhcp ? "shared" : "local",
    reason === null ? state : `${state}: ${reason}`,
    neighbours.map((one) => `${one.host}:${one.port}${one.forwards ? " (forwarding)" : ""}`).join(", "),
  ]);
  return table([["PORT", "NETWORK", "DHCP", "STATE", "ON THE SAME LAN"], ...rows]);
}
