/**
 * The controller's writes to Nodes. They require the Lease, but not a working mesh, because routers may be waiting for
 * these writes.
 */
import type { ExplainView } from "../../api/diagnosis.ts";
import { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { abridged, areSameItems } from "../../base/lists.ts";
import { type EventOutput, event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { ApiServer } from "../api-server.ts";
import { type Collection, type CollectionDeps, follow } from "../collection.ts";
import { Mirror } from "../mirror.ts";
import { networkConditionOf, networkReasons } from "../network-condition.ts";
import { type NodeFacts, nodeFacts, nodeIpsOf, siteAddresses } from "../nodes.ts";
import type { KubeObject, KubePod, Node } from "../objects.ts";
import { addressChange, claimedAddresses, isStale, type NodeChange } from "./node-addresses.ts";
import { UnreadyRouters } from "./unready-routers.ts";

export interface NodeKeeperOptions {
  readonly server: ApiServer;
  readonly namespace: string;
  /**
   * The label selector of the routers' pods. Undefined if another plugin is the pod network, and so owns the condition
   * `NetworkUnavailable` of the Nodes.
   */
  readonly routers?: string | undefined;
  /** Public addresses by node name. Undefined if the cluster is in one site, where Nodes keep their addresses. */
  readonly sites?: ReadonlyMap<string, string> | undefined;
  /** A monotonic clock. */
  readonly now: () => Millis;
  readonly report: (event: EventOutput) => void;
}

export interface NodeKeeperDeps extends CollectionDeps {
  readonly mayAct: () => boolean;
  /** Asks a router who owns an address, or which peer has a key (`GET /v1/ipam/explain`). */
  readonly explain: (about: string) => Promise<ExplainView>;
  readonly signal: AbortSignal;
}

const reconcileEveryMs: Millis = 1_000;

export class NodeKeeper {
  readonly #options: NodeKeeperOptions;
  readonly #deps: NodeKeeperDeps;
  readonly #unready = new UnreadyRouters();
  #warnings: readonly string[] = [];

  constructor(options: NodeKeeperOptions, deps: NodeKeeperDeps) {
    this.#options = options;
    this.#deps = deps;
  }

  /** Runs until the signal aborts. */
  async run(): Promise<void> {
    const { namespace, routers, sites } = this.#options;
    if (!routers && !sites) return;
    const nodes = this.#follow<Node>({ path: "/api/v1/nodes" });
    const jobs: (() => Promise<void>)[] = [];
    if (routers) {
      const query = { labelSelector: routers };
      const pods = this.#follow<KubePod>({ path: `/api/v1/namespaces/${namespace}/pods`, query });
      jobs.push(() => this.#markUnready(nodes() ?? [], pods()));
    }
    if (sites) {
      const pods = this.#follow<KubePod>({ path: "/api/v1/pods", query: { fieldSelector: "spec.hostNetwork=true" } });
      jobs.push(() => this.#writeAddresses(nodes(), sites).then(() => this.#deleteStale(pods() ?? [])));
    }
    // Each job has its own loop, because the job that writes addresses may be blocked by a router that hangs.
    await Promise.all(
      jobs.map(async (job) => {
        while (!this.#deps.signal.aborted) await job().then(() => this.#deps.sleep(reconcileEveryMs));
      }),
    );
  }

  /**
   * Sets `NetworkUnavailable` on Nodes whose router is not ready. Kubernetes turns the condition into a taint, which
   * evicts no pod. The node's agent resets the condition when it runs again.
   */
  async #markUnready(nodes: readonly Node[], routers: readonly KubePod[] | undefined): Promise<void> {
    if (routers === undefined) return;
    for (const node of this.#unready.update(this.#options.now(), nodes, routers)) {
      const message = `the weave router on this node is not ready. Run kubectl describe on its pod in namespace ${this.#options.namespace}`;
      const status = { conditions: [networkConditionOf("True", networkReasons.routerNotReady, message)] };
      await this.#patch(node, { subresource: "/status", patch: { status } }, "router-not-ready");
    }
  }

  async #writeAddresses(nodes: readonly Node[] | undefined, sites: ReadonlyMap<string, string>): Promise<void> {
    if (nodes === undefined) return;
    const names = nodes.map(({ metadata }) => metadata.name).toSorted();
    const warnings = [...sites.keys()]
      .filter((name) => !names.includes(name))
      .map(
        (name) => `the chart's sites value refers to ${name}, which is not a Node. The Nodes are ${abridged(names, 8)}`,
      );
    const byKey = Map.groupBy(nodes.map(nodeFacts), ({ key }) => key);
    for (const node of nodes) {
      const { name, key } = nodeFacts(node);
      if (siteAddresses(node).length === 0) {
        warnings.push(`start the kubelet on ${name} with --cloud-provider=external and --node-ip`);
        continue;
      }
      const present = nodeIpsOf(node);
      const claimed = claimedAddresses(node);
      const isNew = key !== undefined && claimed.length > 0 && !areSameItems(claimed, present);
      const unverifiedReason = isNew ? await this.#unverifiedReason(key, claimed, byKey.get(key) ?? []) : "";
      if (unverifiedReason !== "") warnings.push(`${name} is waiting for its address: ${unverifiedReason}`);
      const change = addressChange(node, isNew && unverifiedReason === "" ? claimed : present, sites.get(name));
      if (change) await this.#patch(node, change, change.patch.spec ? "node-initialized" : "node-addresses-set");
    }
    for (const reason of warnings)
      if (!this.#warnings.includes(reason)) this.#options.report(event("warn", "node-addresses-not-set", { reason }));
    this.#warnings = warnings;
  }

  /**
   * Verifies that the router with this key owns the addresses, because a node can write any key and any address on its
   * Node. Returns the reason for doubt, or "" if the addresses are verified.
   */
  async #unverifiedReason(key: PeerKey, addresses: readonly string[], withKey: readonly NodeFacts[]): Promise<string> {
    const names = withKey.map(({ name }) => name);
    if (names.length > 1) return `Nodes ${names.join(", ")} refer to the same router. Delete the one that is wrong`;
    try {
      const { peer } = await this.#deps.explain(key);
      for (const address of addresses) {
        const claims = (await this.#deps.explain(address)).address?.claims ?? [];
        if (claims.length === 0 || claims.some(({ id }) => id !== peer?.id))
          return `its router does not own ${address}`;
      }
      return "";
    } catch (error) {
      if (!(error instanceof WeaveError)) throw error;
      return error.message;
    }
  }

  /**
   * Deletes the pods that have an outdated address. Weave's own pods are spared: replacing a datapath pod would
   * interrupt the node's traffic, and their addresses do not matter, because no Service leads to them.
   */
  async #deleteStale(pods: readonly KubePod[]): Promise<void> {
    for (const { namespace, name, uid } of pods.filter(isStale).map(({ metadata }) => metadata)) {
      if (namespace === this.#options.namespace) continue;
      const deleted = event("info", "stale-pod-deleted", { pod: `${namespace}/${name}` });
      await this.#write("DELETE", `/api/v1/namespaces/${namespace}/pods/${name}`, { preconditions: { uid } }, deleted);
    }
  }

  /** Patches the Node and logs the event `what`. The API server refuses if the Node has changed since it was read. */
  async #patch({ metadata: { name, resourceVersion } }: Node, change: NodeChange, what: string): Promise<void> {
    const body = { ...change.patch, metadata: { ...change.patch.metadata, resourceVersion } };
    await this.#write("PATCH", `/api/v1/nodes/${name}${change.subresource}`, body, event("info", what, { node: name }));
  }

  /** Sends one write, if this controller holds the Lease. An API error is not thrown: the next round tries again. */
  async #write(method: "PATCH" | "DELETE", path: string, body: object, done: EventOutput): Promise<void> {
    if (!this.#deps.mayAct()) return;
    try {
      await this.#options.server.call(method, path, body);
      this.#options.report(done);
    } catch (error) {
      if (!(error instanceof WeaveError)) throw error;
      if (error.code !== "KUBE_CONFLICT") this.#deps.failed(error);
    }
  }

  /** Starts a watch. Returns a function that gives the current objects, or undefined before the first list. */
  #follow<T extends KubeObject>(collection: Omit<Collection<T, T>, "keep">): () => readonly T[] | undefined {
    const objects = new Mirror<T>();
    const keep = (object: T) => ({ name: object.metadata.uid ?? object.metadata.name, object });
    void follow(this.#options.server, { ...collection, keep }, objects, this.#deps, this.#deps.signal);
    return () => (objects.isKnown ? objects.all() : undefined);
  }
}
