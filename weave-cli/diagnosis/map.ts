/** `weave map`: a link to the page that shows the whole mesh. */
import { existsSync } from "node:fs";
import { hostname } from "node:os";
import { WeaveClient } from "../../api/client.ts";
import type { MapLinkView } from "../../api/mesh-map.ts";
import { installation } from "../../host/program.ts";
import { runInForeground } from "../../host/run.ts";
import { cliError } from "../error.ts";
import { print } from "../output.ts";

export async function map({ json = false }: { readonly json?: boolean }): Promise<void> {
  // Build the page before asking for the link, because the link expires soon.
  await buildMap();
  const link = await new WeaveClient().call("POST /v1/map/link");
  print({ json }, link, () => `${linkText(link)}\n${tunnelText(link)}`);
}

export function linkText({ url, seconds }: MapLinkView): string {
  return `${url}\nOpen this link in a browser within ${seconds / 60} minutes. It can be used only once.`;
}

function tunnelText({ url }: MapLinkView): string {
  const { port } = new URL(url);
  const user = process.env["SUDO_USER"] ?? "root";
  return `If the browser is on another machine, first run this on that machine: ssh -N -L ${port}:127.0.0.1:${port} ${user}@${hostname()}`;
}

/**
 * In a git clone, builds the map's web page unless it is up to date. An installed package already includes the page.
 * @throws MAP_NOT_BUILT
 */
export async function buildMap(): Promise<void> {
  if (!existsSync(`${installation}/prepare-clone.sh`)) return;
  if ((await runInForeground(`${installation}/weave`, ["--install", "map"])) === 0) return;
  throw cliError("MAP_NOT_BUILT", "cannot build the map page; see the messages above");
}
