/**
 * `weave connect` and `weave forget` change the targets that the router keeps connecting to. `weave bootstrap` stops
 * waiting for them.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import { parseConfigFile } from "../../api/config-file.ts";
import { findHost } from "../../api/host-lookup.ts";
import { configFile } from "../../api/launch-options.ts";
import type { ConnectionView, StatusView } from "../../api/status.ts";
import { formatTarget, parseTarget } from "../../base/dial-target.ts";
import { WeaveError } from "../../base/error.ts";
import { cliError } from "../error.ts";
import { note, print } from "../output.ts";
import { allOrNothing } from "../remove-each.ts";
import { readSettings, storeSettings, withChanges } from "../service/stored-settings.ts";
import { failureText } from "../status/connection-problems.ts";

const firstAttemptMs = 5_000;
const pollMs = 100;
const joinAdvice = `This mesh uses invitations, so a host needs a token to join it:
  on an admin of the mesh to keep:  weave invite
  on each host in the other mesh:   weave reset --force, then weave join TOKEN`;

export async function connect(
  peers: readonly string[],
  options: { readonly json?: boolean; readonly replace?: boolean },
): Promise<void> {
  const began = performance.now();
  const client = new WeaveClient();
  const before = options.replace === true ? (await client.call("GET /v1/status")).targets : [];
  const done = await client.call("POST /v1/connect", { targets: peers, replace: options.replace ?? false });
  if (options.replace === true) keepStoredPeers((peer) => peers.includes(peer));
  const connected = await awaitFirstAttempts(peers, began);
  const removed = before.map(({ target }) => target).filter((target) => !peers.includes(target));
  print(options, done, () =>
    [...connected.map((target) => `connected to ${target}`), ...removed.map(removalText)].join("\n"),
  );
}

const removalText = (target: string) => `removed target ${target}`;

/** Runs `weave bootstrap`, which founds the mesh without waiting for the hosts that have not answered. */
export async function bootstrap({ json = false }: { readonly json?: boolean }): Promise<void> {
  const client = new WeaveClient();
  // A host that already has an address ring waits only if it is an admin from `weave prepare`, which gets its own text.
  const hasRing = (await client.call("GET /v1/status")).ipam.range !== null;
  const text = hasRing
    ? "this admin has stopped waiting. If the mesh has run before, check its members with weave host ls and its invitations with weave invite ls"
    : "bootstrapped the mesh; the missing hosts will join it when they connect";
  print({ json }, await client.call("POST /v1/found"), ({ changed }) =>
    changed ? text : "the mesh is already bootstrapped",
  );
}

/**
 * Waits for the router's first attempt to connect to each target, and returns the targets that are connected.
 * A host that does not answer may be launched later, so only a refusal that the user must resolve is an error.
 * @param began the value of `performance.now()` before the router received the targets
 * @throws CONNECT_REFUSED
 */
async function awaitFirstAttempts(targets: readonly string[], began: number): Promise<readonly string[]> {
  const client = new WeaveClient();
  for (let hasNoted = false; ; await sleep(pollMs)) {
    const status = await client.call("GET /v1/status");
    const waitedMs = performance.now() - began;
    const open = status.targets.filter(
      ({ target, state }) => targets.includes(target) && !["established", "already connected"].includes(state),
    );
    const rows = open.map(({ target }) => status.connections.find(({ remote }) => remote === target));
    const ended = rows.filter(
      (row): row is ConnectionView => (row?.reasonAgeMs ?? Number.POSITIVE_INFINITY) <= waitedMs,
    );
    if (ended.length === open.length || waitedMs > firstAttemptMs + 4 * status.router.roundTripMs) {
      const refused = ended.filter(({ state, reasonCode }) => state === "failed" && reasonCode !== "self");
      if (refused.length > 0) throw refusal(refused, status);
      const silent = open.filter((_, at) => rows[at]?.state !== "not-needed" && rows[at]?.reasonCode !== "self");
      for (const { target } of silent) note(`weave: ${target} is not connected yet; the router will keep trying`);
      return targets.filter((target) => !open.some((pending) => pending.target === target));
    }
    if (waitedMs > 1_000 && !hasNoted) note(`weave: connecting to ${open.map(({ target }) => target).join(", ")}`);
    hasNoted = waitedMs > 1_000;
  }
}

function refusal(refused: readonly ConnectionView[], { router, ipam }: StatusView): WeaveError {
  const remotes = refused.map(({ remote }) => remote).join(" ");
  const isOtherKey = refused.some(({ reasonCode }) => reasonCode === "wrong-password");
  const lines = [
    ...refused.map((connection) => failureText({ ...connection, reasonAgeMs: null })),
    ...(isOtherKey && router.admission === "invitation" ? [joinAdvice] : []),
    ...ipam.otherMeshes.map(({ advice }) => `To merge the two meshes: ${advice}`),
    `The router will keep trying until you run: weave forget ${remotes}`,
  ];
  return cliError("CONNECT_REFUSED", lines.join("\n"), { targets: remotes });
}

export async function forget(peers: readonly string[], options: { readonly json?: boolean }): Promise<void> {
  const client = new WeaveClient();
  const status = await client.call("GET /v1/status");
  const targets = await allOrNothing(peers, () => peers.flatMap((peer) => targetsOf(peer, status)));
  const done = await client.call("POST /v1/forget", { targets });
  keepStoredPeers((peer) => !targets.includes(peer));
  print(options, done, ({ changed }) =>
    changed
      ? targets.map(removalText).join("\n")
      : `this host is not configured to connect to ${peers.join(" ")}; run weave status targets to list its targets`,
  );
}

/**
 * Removes the peers that fail `isKept` from weave.conf. Otherwise the router would dial them again at its next start.
 * @throws SETUP_NOT_POSSIBLE
 */
function keepStoredPeers(isKept: (peer: string) => boolean): void {
  const text = readSettings();
  const { targets } = parseConfigFile(text, configFile);
  if (targets.every(isKept)) return;
  storeSettings(withChanges(text, new Map([["peers", targets.filter(isKept).join(" ") || undefined]])));
}

/**
 * Returns the targets that `peer` stands for. `peer` is either a target as it was given to `weave launch` or
 * `weave connect`, or the name or id of a host, which stands for all targets that lead to that host.
 * @throws PEER_UNKNOWN, PEER_AMBIGUOUS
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
  const withPort = (place: string) => {
    const endpoint = parseTarget(place, router.port);
    return endpoint && formatTarget(endpoint);
  };
  if (known.includes(peer)) return known.filter((target) => withPort(target) === withPort(peer));
  const host = findHost(peer, peers);
  const isMeant = ({ id }: { readonly id: string | null }) => id === host?.id;
  const places = [
    // `weave doctor` prints addresses with their port, even if the target was given without a port.
    withPort(peer),
    ...connections
      .filter((connection) => connection.outbound && isMeant(connection))
      .map(({ remote }) => withPort(remote)),
    ...peers.filter(isMeant).map(({ underlay }) => underlay ?? undefined),
  ];
  const found = known.filter((target) => places.includes(withPort(target)));
  if (found.length > 0) return found;
  const authors = sharedAddresses.filter(({ target }) => target === withPort(peer)).map(({ sharedBy }) => sharedBy);
  if (authors.includes(null)) return [peer];
  if (authors.length > 0)
    throw new WeaveError("PEER_UNKNOWN", `${peer} was added on ${authors[0]}. Run this command there`, { peer });
  // If `peer` is a known host or an address but matches no target, its target was removed already, which is no error.
  // An unknown name, or an address that lacks the port of its target, is probably a typing mistake.
  if (host !== undefined || (/[.:]/.test(peer) && !known.some((target) => target.includes(`${peer}:`)))) return [];
  throw new WeaveError("PEER_UNKNOWN", `no host or target is named ${peer}; see weave status targets`, { peer });
}
