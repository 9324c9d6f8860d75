/**
 * Makes the router dial the other nodes. The agent stores the targets that it added on disk, and removes only those, so
 * that targets from other sources stay.
 */

import { join } from "node:path";
import type { StatusView } from "../api/status.ts";
import { parseHostPort } from "../base/address.ts";
import { parseJson } from "../base/json/values.ts";
import { placeFile } from "../host/files/place-file.ts";
import { readText } from "../host/files/text-file.ts";
import type { Parts, Progress } from "./surroundings.ts";
import { dialledBy, type MeshView, Targets } from "./targets.ts";

export class Dialling {
  readonly #parts: Parts;
  readonly #file: string;
  readonly #targets = new Targets();
  #ours: readonly string[];

  constructor(parts: Parts) {
    this.#parts = parts;
    this.#file = join(parts.stateDirectory, "kube-targets.json");
    this.#ours = readTargets(this.#file);
  }

  async reconcile(): Promise<Progress> {
    const { router, nodes, node, now } = this.#parts;
    if (!nodes.isKnown) return "settled";
    const view = viewOf(await router.call("GET /v1/status"));
    const time = now();
    const wanted = this.#targets.update(time, dialledBy(node, nodes.all()), view, nodes.get(node)?.underlay);
    const missing = wanted.filter((address) => !view.targets.has(address));
    const left = this.#ours.filter((address) => !wanted.includes(address));
    if (missing.length === 0 && left.length === 0) return this.#targets.isWaiting(time) ? "waiting" : "settled";
    this.#remember([...new Set([...this.#ours, ...missing])]);
    // Send one request for each address. The router refuses a whole request if one address is inside the mesh's range.
    const results = await Promise.allSettled(
      missing.map((target) => router.call("POST /v1/connect", { targets: [target] })),
    );
    if (left.length > 0) await router.call("POST /v1/forget", { targets: left });
    this.#remember(this.#ours.filter((address) => !left.includes(address)));
    for (const result of results) if (result.status === "rejected") throw result.reason;
    this.#parts.say("info", "targets-changed", { connected: missing.join(" "), forgotten: left.join(" ") });
    return "waiting";
  }

  #remember(targets: readonly string[]): void {
    this.#ours = targets;
    placeFile(this.#file, 0o600, JSON.stringify(targets));
  }
}

function viewOf({ peers, connections, targets }: StatusView): MeshView {
  const reachable = peers.filter((peer) => peer.reachable);
  const established = connections.filter(({ state }) => state === "established");
  const remotes = new Map(established.map(({ id, remote }) => [id, parseHostPort(remote, 1)?.host ?? ""]));
  return {
    connected: new Map(reachable.flatMap(({ id, key }) => (remotes.has(id) ? [[key, remotes.get(id) ?? ""]] : []))),
    reachable: new Set(reachable.map(({ key }) => key)),
    // Leave out the targets at which an ejected router answered, so that they are added again: a new Node may have the
    // same address.
    targets: new Set(targets.filter(({ state }) => state !== "removed").map(({ target }) => target)),
    refused: new Set(targets.filter(({ state }) => state === "failed").map(({ target }) => target)),
  };
}

function readTargets(file: string): readonly string[] {
  const read = parseJson(readText(file) ?? "");
  return Array.isArray(read) ? read.filter((target) => typeof target === "string") : [];
}
