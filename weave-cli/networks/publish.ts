/** `weave publish ...`. */

import { WeaveClient } from "../../api/client.ts";
import { invalidField } from "../../api/error.ts";
import type { PublicationView } from "../../api/publish.ts";
import { printEnforced, type WaitOptions } from "../enforcement.ts";
import { note, print } from "../output.ts";
import { removeAndPrint } from "../remove-each.ts";
import { table } from "../render.ts";

interface Options extends WaitOptions {
  readonly network?: string;
  readonly masquerade?: boolean;
  readonly host?: string;
  readonly mayMove?: boolean;
}

export async function add(name: string, ports: string, { json = false, network, masquerade, host, mayMove }: Options) {
  assertContainerFirst("add", name, ports);
  const answer = await new WeaveClient().call("PUT /v1/published", { name, ports, network, masquerade, host, mayMove });
  print({ json }, answer, (publication) => publishedText([publication]));
  if (answer.problem) note(`weave: port ${answer.hostPorts} is not working yet: it ${answer.problem}`);
}

export async function remove(ranges: readonly string[], options: Options): Promise<void> {
  const client = new WeaveClient();
  await removeAndPrint(
    ranges,
    options,
    (ports) => client.call("DELETE /v1/published", { ports }),
    (ports) => `stopped publishing ${ports}`,
    (ports) => `this host does not publish ${ports}; run weave publish ls to list published ports`,
  );
}

export async function list(options: Options): Promise<void> {
  print(options, await new WeaveClient().call("GET /v1/published"), ({ published, approvals }) =>
    [
      published.length > 0 ? publishedText(published) : "This host has no published ports.",
      ...approvals.map(
        (approval) => `${approval.host} may publish ${approval.ports} of ${approval.name} on ${approval.network}.`,
      ),
    ].join("\n"),
  );
}

export async function approve(host: string, name: string, ports: string, { network, ...options }: Options) {
  assertContainerFirst(`approve ${host}`, name, ports);
  const answer = await new WeaveClient().call("PUT /v1/published/approvals", { host, name, ports, network });
  print(options, answer, () => `${host} may publish ${ports} of ${name}`);
}

export async function revoke(host: string, name: string, ports: string, { network, ...options }: Options) {
  assertContainerFirst(`revoke ${host}`, name, ports);
  const client = new WeaveClient();
  const answer = await client.call("DELETE /v1/published/approvals", { host, name, ports, network });
  const text = `${host} is not approved to publish ${ports} of ${name}. A port stays open if ${name} runs on ${host} itself, or if it was published with --masquerade. To close it, run weave publish rm on ${host}`;
  await printEnforced(client, options, { kinds: ["ports"] }, answer, () => text);
}

/** Catches swapped arguments. @throws API_REQUEST_INVALID */
function assertContainerFirst(command: string, name: string, ports: string): void {
  const isPorts = (word: string) => /^\d[\d:-]*(\/\w+)?$/.test(word);
  if (isPorts(name) && !/^\d/.test(ports))
    throw invalidField("name", `the container comes before the port. Run: weave publish ${command} ${ports} ${name}`);
}

function publishedText(published: readonly PublicationView[]): string {
  const rows = published.map((port) => [port.hostPorts, `${port.name}:${port.ports}`, port.host ?? "-", stateOf(port)]);
  const warnings = published.flatMap(({ hostPorts, warning }) => (warning ? `Port ${hostPorts} ${warning}` : []));
  const notes = published.flatMap(({ hostPorts, whyIpv4Only }) =>
    whyIpv4Only ? `Port ${hostPorts} rejects IPv6 clients: ${whyIpv4Only}` : [],
  );
  return [table([["PORT", "CONTAINER", "HOST", "STATE"], ...rows]), ...warnings, ...notes].join("\n");
}

function stateOf({ problem, masquerade, mayMove, whyIpv4Only }: PublicationView): string {
  const details = [masquerade && "masqueraded", mayMove && "may move", whyIpv4Only && "IPv4 only"].filter(Boolean);
  return problem ?? ["active", ...details].join(", ");
}
