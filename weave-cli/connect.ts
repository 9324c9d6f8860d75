/** `weave connect`: changes the targets that the router keeps connecting to. */
import { WeaveClient } from "../api/client.ts";
import { parseConfigFile } from "../api/config-file.ts";
import { configFile } from "../api/launch-options.ts";
import type { StatusView } from "../api/status.ts";
import { formatTarget, parseTarget } from "../base/dial-target.ts";
import { WeaveError } from "../base/error.ts";
import { print } from "./output.ts";
import { readSettings, storeSettings, withChanges } from "./stored-settings.ts";

export async function connect(
  peers: readonly string[],
  options: { readonly json?: boolean; readonly replace?: boolean; readonly remove?: boolean },
): Promise<void> {
  if (options.remove === true) return forget(peers, options);
  const done = await new WeaveClient().call("POST /v1/connect", { targets: peers, replace: options.replace ?? false });
  if (options.replace === true) keepStoredPeers((peer) => peers.includes(peer));
  print({ json: options.json ?? false }, done, () => "");
}

async function forget(peers: readonly string[], options: { readonly json?: boolean }): Promise<void> {
  const client = new WeaveClient();
  const status = await client.call("GET /v1/status");
  const targets = peers.flatMap((peer) => targetsOf(peer, status));
  const done = await client.call("POST /v1/forget", { targets });
  keepStoredPeers((peer) => !targets.includes(peer));
  print({ json: options.json ?? false }, done, () => "");
}

/** Removes the other peers from weave.conf, or they would return at the next start. @throws SETUP_NOT_POSSIBLE */
function keepStoredPeers(isKept: (peer: string) => boolean): void {
  const text = readSettings();
  const { targets } = parseConfigFile(text, configFile);
  if (targets.every(isKept)) return;
  storeSettings(withChanges(text, new Map([["peers", targets.filter(isKept).join(" ") || undefined]])));
}

/**
 * The target as it was given to launch or connect; or, by a host's name or id, all targets that lead to it.
 * @throws PEER_UNKNOWN
 */
export function targetsOf(
  peer: string,
  {
    router,
    targets,
    connections,
    peers,
    sharedAddresses = [],
  }: Pick<StatusView, "targets" | "connections" | "peers"> & {
    readonly sharedAddresses?: StatusView["sharedAddresses"];
    readonly router: Pick<StatusView["router"], "port">;
  },
): readonly string[] {
  const known = targets.map(({ target }) => target);
  if (known.includes(peer)) return [peer];
  const isMeant = ({ id, name }: { readonly id: string | null; readonly name: string | null }) =>
    peer === id || peer === name;
  const withPort = (place: string) => {
    const endpoint = parseTarget(place, router.port);
    return endpoint && formatTarget(endpoint);
  };
  const places = [
    // `weave doctor` names places with their port.
    withPort(peer),
    ...connections.filter((one) => one.outbound && isMeant(one)).map(({ remote }) => withPort(remote)),
    ...peers.filter(isMeant).map(({ underlay }) => underlay ?? undefined),
  ];
  const found = known.filter((target) => places.includes(withPort(target)));
  if (found.length > 0) return found;
  const authors = sharedAddresses.filter(({ target }) => target === withPort(peer)).map(({ sharedBy }) => sharedBy);
  if (authors.includes(null)) return [peer];
  if (authors.length > 0)
    throw new WeaveError("PEER_UNKNOWN", `${peer} was given on ${authors[0]}. Run this command there`, { peer });
  throw new WeaveError(
    "PEER_UNKNOWN",
    `this host does not connect to ${peer}; weave status targets lists its targets`,
    {
      peer,
    },
  );
}
