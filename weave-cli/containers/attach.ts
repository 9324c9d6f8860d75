/** `weave attach [ADDRESS...] CONTAINER` and `weave detach CONTAINER`. */

import { looksLikeAddress, parseAddressRequest } from "../../api/address-notation.ts";
import { WeaveClient } from "../../api/client.ts";
import { invalidField } from "../../api/error.ts";
import { WeaveError } from "../../base/error.ts";
import { ipOf } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { note, print } from "../output.ts";
import { explainingWait } from "./address-wait.ts";

export interface AttachOptions {
  readonly json?: boolean;
  readonly network?: string;
  readonly interface?: string;
  readonly allowAddress?: readonly string[];
  readonly route?: readonly string[];
  /** Labels for network policies, each in the form `app=web`. */
  readonly label?: readonly string[];
  readonly namespace?: string;
  readonly name?: string;
  readonly service?: readonly string[];
  readonly dns?: boolean;
}

/** Attaches a container, and prints its addresses, one per line and without prefix length. */
export async function attach(words: readonly string[], options: AttachOptions): Promise<void> {
  const { addresses, container } = splitWords(words);
  const { namespace, label } = options;
  // Undefined leaves the choice of the DNS name to the router.
  let names: string[] | undefined;
  if (options.dns === false) names = [];
  else if (options.name !== undefined) names = [options.name];
  const client = new WeaveClient();
  const attaching = client.call("POST /v1/containers", {
    container,
    addresses,
    network: options.network,
    interface: options.interface,
    ...(options.service && { services: given(options.service) }),
    ...(options.allowAddress && { allowedAddresses: given(options.allowAddress) }),
    routes: options.route && given(options.route),
    namespace,
    labels: label && Object.fromEntries(given(label).map(splitLabel)),
    names,
  });
  const json = options.json ?? false;
  const attached = await explainingWait(attaching, json);
  print({ json }, attached, (view) => view.addresses.map(ipOf).join("\n"));
  if (json) return;
  for (const warning of attached.warnings) note(`weave: warning: ${warning}`);
  // Print the hints only on a terminal, because scripts read only the addresses.
  if (process.stdout.isTTY) await noteName(attached.id);
}

async function noteName(id: string): Promise<void> {
  const { names, listening } = await new WeaveClient().call("GET /v1/names");
  const name = names.find(({ owner }) => owner === id)?.name;
  if (name !== undefined)
    note(`weave: containers on all hosts can resolve it as ${name}. Try: weave dns lookup ${name}`);
  if (listening.includes(linkLocalAddress))
    note(`weave: the container can resolve mesh names with the DNS server at ${linkLocalAddress}`);
}

/** Drops empty values, so that a flag such as `--route ""` sends an empty list, which clears the earlier setting. */
const given = (values: readonly string[]) => values.filter((text) => text !== "");

function splitLabel(text: string): readonly [string, string] {
  const at = text.indexOf("=");
  if (at > 0) return [text.slice(0, at), text.slice(at + 1)];
  throw invalidField("label", `${text} is not a valid label. Use KEY=VALUE, as in --label app=web`);
}

/**
 * Splits the arguments of `weave attach` into the addresses, which come first, and the container, which is last.
 * @throws ADDRESS_INVALID
 */
function splitWords(words: readonly string[]): {
  readonly addresses: readonly string[];
  readonly container: string;
} {
  const container = words.at(-1) ?? "";
  const addresses = words.slice(0, -1);
  const wrong = addresses.find((text) => parseAddressRequest(text) === undefined);
  if (wrong !== undefined) {
    throw new WeaveError(
      "ADDRESS_INVALID",
      `${wrong} is not a valid address. Use 10.2.1.3/24, net:10.2.1.0/24 or net:default, and put the container last`,
      { address: wrong },
    );
  }
  if (looksLikeAddress(container)) {
    throw new WeaveError("ADDRESS_INVALID", `the container is missing after the address ${container}`, {
      address: container,
    });
  }
  return { addresses, container };
}

export async function detach(
  container: string,
  options: { readonly json?: boolean; readonly interface?: string; readonly network?: string },
): Promise<void> {
  const detached = await new WeaveClient().call("DELETE /v1/containers/{container}", {
    container,
    network: options.network,
    interface: options.interface,
  });
  print(options, detached, (view) => view.released.map(ipOf).join("\n"));
  if (!detached.changed && !options.json)
    note(`weave: ${container} is not attached there; run weave ps to list attached containers`);
}
