/** `weave expose` and `weave hide`: open and close this host's own addresses for connections from the mesh. */

import { WeaveClient } from "../../api/client.ts";
import type { ExposedView } from "../../api/containers.ts";
import { ipOf } from "../../base/ip.ts";
import { note, print } from "../output.ts";
import { explainingWait } from "./address-wait.ts";

interface Options {
  readonly json?: boolean;
  readonly network?: string;
}

/** Exposes this host, and prints its addresses, one per line and without prefix length. */
export async function expose(
  addresses: readonly string[],
  { json = false, name, network, from }: Options & { readonly name?: string; readonly from?: readonly string[] },
): Promise<void> {
  const client = new WeaveClient();
  const request = { addresses, network, name, from: from?.filter((origin) => origin !== "") };
  const exposed = await explainingWait(client.call("POST /v1/expose", request), json);
  if (!json && exposed.name !== null)
    note(`weave: containers and other hosts can connect to this host as ${exposed.name}, if its firewall allows it`);
  if (!json && exposed.from.length > 0)
    note(`weave: machines in ${exposed.from.join(", ")} can connect to containers through this host`);
  if (!json) for (const warning of exposed.warnings) note(`weave: warning: ${warning}`);
  print({ json }, exposed, addressesText);
}

/** Closes this host's addresses again, and prints those that were exposed. */
export async function hide(addresses: readonly string[], { json = false, network }: Options): Promise<void> {
  const client = new WeaveClient();
  print({ json }, await client.call("POST /v1/hide", { addresses, network }), addressesText);
}

function addressesText({ addresses }: ExposedView): string {
  return addresses.map(ipOf).join("\n");
}
