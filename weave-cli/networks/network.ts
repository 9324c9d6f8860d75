/** `weave network add`, `ls` and `rm`. */

import { WeaveClient } from "../../api/client.ts";
import type { NetworkView } from "../../api/networks.ts";
import { abridged } from "../../base/lists.ts";
import { explainingWait } from "../containers/address-wait.ts";
import { note, print } from "../output.ts";
import { removeAndPrint } from "../remove-each.ts";
import { table } from "../render.ts";

interface Options {
  readonly json?: boolean;
  readonly subnet?: string;
  readonly ipv6?: boolean;
}

/** Creates a network for the whole mesh, and prints its subnet. */
export async function add(name: string, { json = false, subnet, ipv6 }: Options): Promise<void> {
  const created = await explainingWait(new WeaveClient().call("POST /v1/networks", { name, subnet, ipv6 }), json);
  print({ json }, created, (network) => network.subnet);
}

export async function list({ json = false }: Options): Promise<void> {
  const networks = await new WeaveClient().call("GET /v1/networks");
  print({ json }, networks, (all) =>
    table([
      ["NAME", "SUBNET", "IPV6", "HOSTS"],
      ...all.map((network) => [network.name, network.subnet, network.ipv6 ? "yes" : "no", hostsText(network)]),
    ]),
  );
  if (!json) for (const warning of networks.flatMap(({ warnings }) => warnings)) note(`weave: warning: ${warning}`);
}

export async function remove(names: readonly string[], options: Options): Promise<void> {
  const client = new WeaveClient();
  await removeAndPrint(
    names,
    options,
    (name) => client.call("DELETE /v1/networks/{name}", { name }),
    (name) => `removed network ${name}`,
    (name) => `network ${name} does not exist; run weave network ls to list networks`,
  );
}

const hostsShownMax = 8;

function hostsText({ hosts }: NetworkView): string {
  return hosts === null ? "all" : abridged(hosts, hostsShownMax, " ") || "-";
}
