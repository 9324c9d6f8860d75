/** `weave host ...`, for meshes with and without admins. */

import type { RouteView } from "../api/announced-routes.ts";
import { WeaveClient } from "../api/client.ts";
import { WeaveError } from "../base/error.ts";
import { escapeControls } from "../base/printable.ts";
import { type EjectOptions, eject, membersText } from "./members.ts";
import { note, print } from "./output.ts";
import { peer, table } from "./render.ts";
import { rmpeer } from "./rmpeer.ts";

export async function list({ json = false }: { readonly json?: boolean }): Promise<void> {
  const client = new WeaveClient();
  const members = await client.call("GET /v1/members");
  if (members.mesh === "closed") return print({ json }, members, membersText);
  print({ json }, { ...members, hosts: await client.call("GET /v1/hosts") }, ({ mesh, hosts }) => {
    const rows = hosts.map(({ name, id, connected }) => [name, id, connected ? "reachable" : "not reachable"]);
    const who = mesh === "open" ? "reaches it" : "knows its password";
    return `${table([["HOST", "ID", ""], ...rows])}\n\nthis mesh has no admins: every host that ${who} can join`;
  });
}

export async function rename(host: string, name: string, { json = false }: { readonly json?: boolean }): Promise<void> {
  await new WeaveClient().call("POST /v1/members/rename", { peer: host, name });
  print({ json }, { host, name }, () => `${host} is now called ${name}`);
}

export interface RemoveOptions extends EjectOptions {
  readonly force?: boolean;
}

/** @throws API_REQUEST_INVALID for a flag of the other kind of mesh */
export async function remove(hosts: readonly string[], options: RemoveOptions): Promise<void> {
  const client = new WeaveClient();
  const hasAdmins = (await client.call("GET /v1/members")).mesh === "closed";
  if (hasAdmins && options.force === true) throw wrongFlag("force", "is for meshes without admins. Use --now");
  if (!hasAdmins && options.undo === true)
    throw wrongFlag("undo", "is for meshes with admins. To bring the host back, run weave launch there");
  const { routes } = await client.call("GET /v1/routes");
  await (hasAdmins ? eject(hosts, options) : rmpeer(hosts, options));
  if (options.undo !== true) noteLostRoutes(hosts, routes);
}

/** `routes`: from before the removal. */
function noteLostRoutes(hosts: readonly string[], routes: readonly RouteView[]): void {
  const isRemoved = ({ host }: RouteView) => hosts.includes(host.id) || hosts.includes(host.name);
  const approved = routes.filter(({ state }) => state !== "unapproved");
  for (const { network, host, twoWay } of approved.filter(isRemoved)) {
    const other = approved.find((one) => one.network === network && one.state !== "down" && !isRemoved(one));
    const next = other
      ? `The gateway is now ${peer(other.host.id, other.host.name)}`
      : `To keep it, run on another host in that network: weave route add ${network}${twoWay ? " --two-way" : ""}`;
    note(escapeControls(`weave: the route to ${network} goes with ${peer(host.id, host.name)}. ${next}`));
  }
}

function wrongFlag(flag: string, why: string): WeaveError {
  return new WeaveError("API_REQUEST_INVALID", `--${flag} ${why}`, { field: flag });
}
