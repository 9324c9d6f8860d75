/**
 * The controller: the only admin of a cluster's mesh. It admits the keys that agents wrote on their Nodes, and ejects members
 * whose Node is gone. Their addresses return to it as to any admin (ipam-crdt/ring-admin.ts).
 */

import { setTimeout as sleepFor } from "node:timers/promises";
import { formatEndpoint, parseHostPort } from "../../base/address.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { abridged } from "../../base/lists.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { systemRandom } from "../../crypto/primitives.ts";
import { admissionsMax } from "../../mesh/members/statement.ts";
import type { MeshStatus } from "../../mesh/mesh-types.ts";
import { isPresent } from "../../mesh/topology-view.ts";
import { explainView } from "../../router/status/explain-view.ts";
import { follow, listAll } from "../collection.ts";
import { factsOf, type NodeFacts, Nodes } from "../nodes.ts";
import type { Node } from "../objects.ts";
import { firstOf, type MeshView, Targets } from "../targets.ts";
import { type AdminPeer, type AdminPeerOptions, startAdminPeer } from "./admin-peer.ts";
import { publishMesh } from "./keys.ts";
import { ControllerLease } from "./lease.ts";
import { NodeKeeper, type NodeKeeperOptions } from "./node-keeper.ts";
import { Departures, newcomers } from "./roster.ts";

export interface ControllerOptions extends AdminPeerOptions, NodeKeeperOptions {
  /** How long a Node must be gone before its router is ejected. */
  readonly reclaimAfterMs: Millis;
}

const nodesPath = "/api/v1/nodes";
const reconcileEveryMs: Millis = 1_000;
const renewEveryMs: Millis = 2_000;
/** Before founding a ring, wait this long for Nodes without a key. Agents check their Node every 5 s. */
const silenceMs: Millis = 30_000;
const namedMax = 10;

export class Controller {
  readonly #options: ControllerOptions;
  readonly #nodes = new Nodes();
  readonly #lease: ControllerLease;
  readonly #ended = new AbortController();
  #peer: AdminPeer | undefined;
  #dialled = "";
  #waitsFor = "";
  #isFull = false;
  #firstKeyAt: Millis | undefined;

  constructor(options: ControllerOptions) {
    this.#options = options;
    this.#lease = new ControllerLease(options.server, options.namespace, options.now);
  }

  /** Runs until `end`. @throws KUBE_CONFIG_INVALID */
  async run(): Promise<void> {
    const { server } = this.#options;
    const { signal } = this.#ended;
    const surroundings = { sleep: this.#sleep, random: systemRandom, failed: this.#failed };
    const keeper = new NodeKeeper(this.#options, {
      ...surroundings,
      signal,
      mayAct: () => this.#lease.term !== undefined,
      explain: async (about) => {
        if (this.#peer === undefined) throw new WeaveError("PEER_UNKNOWN", "the controller is not in the mesh yet");
        return explainView(this.#peer.status(), about);
      },
    });
    await Promise.all([
      keeper.run(),
      follow(server, { path: nodesPath, keep: (node: Node) => node }, this.#nodes, surroundings, signal),
      this.#govern().finally(() => this.end()),
      this.#keepObjects().finally(() => this.end()),
    ]);
    await this.#lease.release().catch(this.#failed);
  }

  end(): void {
    this.#ended.abort();
  }

  /** Rewrites the ConfigMap too, because `kubectl replace` empties it and no router starts without it. */
  async #keepObjects(): Promise<void> {
    const { server, namespace, keys } = this.#options;
    while (!this.#ended.signal.aborted) {
      await publishMesh(server, namespace, keys)
        .then(() => this.#lease.claim())
        .catch(this.#failed);
      await this.#sleep(renewEveryMs);
    }
  }

  async #govern(): Promise<void> {
    while (!this.#ended.signal.aborted) {
      const { term } = this.#lease;
      const awaited = term ? this.#awaitedAgents() : "the Lease weave-controller";
      if (awaited === undefined) await this.#takePart(() => this.#lease.term === term);
      else this.#wait(awaited);
      await this.#sleep(reconcileEveryMs);
    }
  }

  /** Undefined: it is known whether the cluster has a ring. A Node that was created again does not report its ring at first. */
  #awaitedAgents(): string | undefined {
    const [nodes, now] = [this.#nodes.all(), this.#options.now()];
    const silent = nodes.filter(({ key }) => key === undefined);
    this.#firstKeyAt = silent.length === nodes.length ? undefined : (this.#firstKeyAt ?? now);
    if (this.#firstKeyAt === undefined) return "an agent to write its router's key on its Node";
    const isKnown = silent.length === 0 || nodes.some(({ hasRing }) => hasRing) || now - this.#firstKeyAt >= silenceMs;
    return isKnown ? undefined : `the agents of ${namesOf(silent)}, for up to ${silenceMs / 1_000} s`;
  }

  /** Returns early when it loses the Lease, or when the ring that it waits for is on no Node any more. */
  async #takePart(mayAct: () => boolean): Promise<void> {
    const withRing = () => this.#nodes.all().filter(({ hasRing }) => hasRing);
    const departures = new Departures(this.#options.reclaimAfterMs);
    const targets = new Targets();
    await using peer = startAdminPeer(this.#options, withRing().length === 0, mayAct);
    this.#peer = peer;
    this.#dialled = "";
    this.#waitsFor = "";
    this.#firstKeyAt = undefined;
    while (!this.#ended.signal.aborted) {
      await this.#dial(peer, targets);
      await this.#sleep(reconcileEveryMs);
      if (!mayAct()) return this.#options.report(event("warn", "lease-lost"));
      if (peer.status().ipam.state === "ready") {
        if (!this.#isFull) await this.#admit(peer).catch(this.#admissionFailed);
        await this.#eject(peer, departures).catch(this.#failed);
      } else if (withRing().length > 0)
        this.#wait(
          `the records of a router on ${namesOf(withRing())}. Delete Nodes that are gone for good. If weave was removed from a node: kubectl annotate node NAME weave/mesh-id-`,
        );
      else return;
    }
  }

  /** A new router is dialled after its admission, so that no back-off delays it. */
  async #dial(peer: AdminPeer, choice: Targets): Promise<void> {
    const { members, mesh } = peer.status();
    const known = new Set(members.hosts.map((host) => host.peer));
    const nodes = this.#nodes.all().toSorted((a, b) => Number(b.isReady) - Number(a.isReady));
    const dialled = [
      ...firstOf(nodes.filter(({ hasRing }) => hasRing)),
      ...firstOf(nodes.filter(({ hasRing, key }) => !hasRing && key !== undefined && known.has(key))),
    ];
    const { config, now } = this.#options;
    const targets = choice
      .update(now(), dialled, viewOf(mesh))
      .map((host) => formatEndpoint({ host, port: config.port }));
    if (targets.join() === this.#dialled) return;
    this.#dialled = targets.join();
    await peer.request({ kind: "connect", targets, replace: true });
  }

  async #admit(peer: AdminPeer): Promise<void> {
    for (const host of newcomers(this.#nodes.all(), peer.status().members.hosts)) {
      await peer.request({ kind: "admit", ...host, cluster: "kubernetes" });
      this.#options.report(event("info", "node-admitted", { node: host.name, key: host.peer }));
    }
  }

  /** A full admin must continue to eject. */
  readonly #admissionFailed = (error: unknown): void => {
    if (!(error instanceof WeaveError) || error.code !== "ADMIN_FULL") throw error;
    this.#isFull = true;
    const reason = `the mesh has admitted ${admissionsMax} keys, which is its limit. To add nodes, remove weave and install it again`;
    this.#options.report(event("error", "mesh-full", { reason }));
  };

  async #eject(peer: AdminPeer, departures: Departures): Promise<void> {
    const { now } = this.#options;
    const { members, mesh } = peer.status();
    // Without a connection it cannot see which routers run.
    const isAlone = !mesh.connections.some(({ state }) => state === "established");
    const mayRun = (key: PeerKey) => isAlone || isPresent(mesh.peers.get(key));
    const departed = (nodes: readonly NodeFacts[]) => departures.update(now(), nodes, members.hosts, mayRun);
    if (departed(this.#nodes.all()).length === 0) return;
    // The watch may have missed that a Node returned, and an ejection disconnects all its pods.
    const { items } = await listAll(this.#options.server, { path: nodesPath, keep: factsOf });
    for (const host of departed(items)) {
      await peer.request({ kind: "eject", ...host, releaseSeconds: 0 });
      if (mayRun(host.peer)) departures.brake(now());
      this.#options.report(event("info", "node-ejected", { node: host.name, key: host.peer }));
    }
  }

  #wait(what: string): void {
    if (what !== this.#waitsFor) this.#options.report(event("info", "waiting", { for: what }));
    this.#waitsFor = what;
  }

  readonly #sleep = (ms: Millis) =>
    sleepFor(ms, undefined, { signal: this.#ended.signal }).catch(() => ignoreError("sleep-ended-by-shutdown"));

  /** Reports an error that may pass, and throws all others. */
  readonly #failed = (error: unknown): void => {
    if (!(error instanceof WeaveError) || error.code === "KUBE_CONFIG_INVALID") throw error;
    this.#options.report(event("warn", "request-failed", { code: error.code, reason: error.message }));
  };
}

/** A router never refuses its admin, so a refusal comes from a foreign host and needs no back-off. */
function viewOf({ connections, peers, targets }: MeshStatus): MeshView {
  const hostOf = (endpoint: string) => parseHostPort(endpoint, 1)?.host ?? "";
  const established = connections.filter(({ state }) => state === "established");
  return {
    connected: new Map(established.map(({ peer = "", address }) => [peer, hostOf(address)])),
    reachable: new Set([...peers.values()].filter(({ reachable }) => reachable).map(({ key }) => key)),
    targets: new Set(targets.map(hostOf)),
    refused: new Set(),
  };
}

function namesOf(nodes: readonly NodeFacts[]): string {
  const names = nodes.map(({ name }) => name);
  return abridged(names, namedMax);
}
