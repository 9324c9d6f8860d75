/**
 * Reports whether this host's network works: to kubelet by the presence of the CNI configuration, and to the scheduler
 * by the node's condition. A runtime also needs the configuration to stop containers, so the file stays while any
 * container is on the mesh. In that case the condition alone keeps new pods away.
 *
 * The network works only if the host itself reaches pods, too: the API server calls webhooks from nodes that have no
 * pod, and load balancers use the NodePort of any node. So the host gets its addresses on the mesh first.
 */

import { existsSync, mkdirSync, watch } from "node:fs";
import { whyNotReadyForPods } from "../api/readiness.ts";
import { ipOf } from "../base/ip.ts";
import { areSameItems } from "../base/lists.ts";
import type { Millis } from "../base/time.ts";
import { hasAttachments } from "../host/containers/attachment.ts";
import {
  type CniDirectories,
  earlierNetworks,
  networkFile,
  placeNetwork,
  putNetworkAside,
  setNetworkFamily,
  weaveNetsFiles,
} from "../host/runtimes/cni-files.ts";
import { unwritable } from "./error.ts";
import { networkConditionOf, networkReasons, removedCondition } from "./network-condition.ts";
import { meshAddresses, meshAddressesMax } from "./nodes.ts";
import { onlyFamily, rangeRefusal, serviceRanges } from "./service-ranges.ts";
import type { Parts, Progress } from "./surroundings.ts";
import { ControllerVerdict } from "./verdict.ts";

/**
 * How long the network must work before the agent clears the controller's "router not ready" condition. The router may
 * crash again, and kubelet probes it only every 5 s.
 */
const provenAfterMs: Millis = 10_000;

export class NodeNetwork {
  readonly #parts: Parts;
  readonly #directories: CniDirectories;
  readonly #pluginProblem: () => string;
  readonly #verdict = new ControllerVerdict();
  #works: boolean | undefined;
  /** The host's own addresses on the mesh. Undefined if it has none yet. */
  #addresses: readonly string[] | undefined;
  /** The cluster's Service ranges. Undefined until they have been read. */
  #services: readonly string[] | undefined;
  /** Why the router's range conflicts with the Service ranges; "" if it does not. Undefined until they are compared. */
  #refusal: string | undefined;
  #problem = "";
  #earlier = "";
  #hasWatchFailed = false;
  /** Since when the network has worked although the controller still reports that the router is not ready. */
  #reportedUnreadySince: Millis | undefined;

  /** `pluginProblem` returns why the CNI plugins are not installed, or "" if they are. */
  constructor(parts: Parts, directories: CniDirectories, pluginProblem = () => "") {
    this.#parts = parts;
    this.#directories = directories;
    this.#pluginProblem = pluginProblem;
  }

  /**
   * Replaces the CNI configuration that Weave Net left behind. Call it before the router serves requests, or pods would
   * start with the old configuration.
   * @returns why pods cannot use the CNI files, or "" if they can
   */
  async prepareFiles(): Promise<string> {
    const problem = this.#pluginProblem();
    if (problem !== "" || weaveNetsFiles(this.#directories).length === 0) return problem;
    return this.#place(networkFile(this.#directories));
  }

  /**
   * Calls `changed` when the CNI configuration folder changes. If the watch fails, as on a node that has used up its
   * inotify instances, `reconcile` always returns "waiting", so that the agent polls instead.
   */
  watchFiles(changed: () => void, signal: AbortSignal): void {
    const failed = ({ message }: Error) => {
      this.#parts.say("warn", "cni-folder-not-watched", { reason: message });
      this.#hasWatchFailed = true;
      changed();
    };
    try {
      mkdirSync(this.#directories.confDir, { recursive: true, mode: 0o755 });
      watch(this.#directories.confDir, { signal }, changed).on("error", failed);
    } catch (error) {
      failed(error as Error);
    }
  }

  async reconcile(): Promise<Progress> {
    const file = networkFile(this.#directories);
    const fileProblem = await this.prepareFiles();
    const knowsServices = this.#services !== undefined;
    this.#problem = (await this.#problemNow()) || fileProblem;
    // Wait for the Service ranges, or the first pods would get addresses of an IP family that the cluster lacks.
    if (!knowsServices && !existsSync(file)) this.#problem ||= "the cluster's ServiceCIDRs are not known yet";
    const works = this.#verdict.update(this.#parts.now(), this.#problem === "");
    this.#tellEarlier(file);
    const isThere = existsSync(file);
    const unplaced = works === true && !isThere ? await this.#place(file) : "";
    this.#problem ||= unplaced;
    this.#works = works && unplaced === "";
    if (works === false && isThere && !hasAttachments()) {
      putNetworkAside(this.#directories);
      this.#parts.say("warn", "cni-configuration-put-aside", { reason: this.#problem });
    }
    return this.#works === true && this.#problem === "" && !this.#hasWatchFailed ? "settled" : "waiting";
  }

  /** Reads the Service ranges. A cluster can gain a range, and with it an IP family, while it runs. */
  async reconcileServices(): Promise<void> {
    this.#services = await serviceRanges(this.#parts.server);
    if (this.#refusal === "") this.#refusal = undefined;
    this.#writeFamily();
  }

  #writeFamily(): void {
    if (this.#services === undefined) return;
    const family = onlyFamily(this.#services);
    if (setNetworkFamily(this.#directories, family))
      this.#parts.say("info", "ip-family-changed", { family: family ?? "both" });
  }

  /**
   * Warns of CNI configurations that take precedence over weave's, because pods created with them are not on the mesh.
   * The warning is repeated only if the list of those files changes.
   */
  #tellEarlier(file: string): void {
    const earlier = earlierNetworks(this.#directories).join(" ");
    if (earlier !== "" && earlier !== this.#earlier)
      this.#parts.say("warn", "cni-configuration-not-first", { earlier, file });
    this.#earlier = earlier;
  }

  /** Writes the CNI configuration. Returns why that failed, or "" on success. */
  async #place(file: string): Promise<string> {
    try {
      const { missing } = await placeNetwork(this.#directories, onlyFamily(this.#services ?? []));
      this.#writeFamily();
      this.#parts.say("info", "cni-configuration-placed", { file });
      if (missing.includes("portmap"))
        this.#parts.say("warn", "host-ports-ignored", {
          reason: `install the portmap CNI plugin, then delete ${file}`,
        });
      return "";
    } catch (error) {
      return unwritable(this.#directories.confDir, error).message;
    }
  }

  /** Returns why packets cannot flow now, or "" if they can. On success it also updates the host's mesh addresses. */
  async #problemNow(): Promise<string> {
    const { router } = this.#parts;
    try {
      if (this.#refusal !== "") {
        const status = await router.call("GET /v1/status");
        this.#refusal = rangeRefusal(this.#parts, this.#services ?? [], status);
        if (this.#refusal !== "") return this.#refusal;
      }
      const problem = whyNotReadyForPods(await router.call("GET /v1/ready"));
      if (problem === "") this.#addresses = (await router.call("POST /v1/gateway")).addresses;
      return problem;
    } catch (error) {
      return (error as Error).message;
    }
  }

  /**
   * Marks the Node's network as removed, and clears the Node's addresses on the mesh. The chart's uninstall hook waits
   * until they are cleared. The agent calls this in place of `tell` once `helm uninstall` has begun.
   */
  async tellRemoved(): Promise<Progress> {
    const { server, node, nodes, say } = this.#parts;
    const known = nodes.get(node);
    if (known === undefined || (known.network?.reason === networkReasons.removed && known.mesh.length === 0))
      return "settled";
    await server.call("PATCH", `/api/v1/nodes/${node}/status`, {
      metadata: { annotations: { [meshAddresses]: null } },
      status: { conditions: [removedCondition()] },
    });
    say("info", "node-condition-set", { networkUnavailable: "True", reason: "weave is being uninstalled" });
    return "settled";
  }

  /** Writes the current state to the Node object, and corrects changes by other writers. */
  async tell(): Promise<Progress> {
    const { server, node, nodes, now, say } = this.#parts;
    const known = nodes.get(node);
    if (this.#works === undefined || known === undefined) return "settled";
    const isReportedUnready = this.#works && known.network?.reason === networkReasons.routerNotReady;
    this.#reportedUnreadySince = isReportedUnready ? (this.#reportedUnreadySince ?? now()) : undefined;
    if (this.#reportedUnreadySince !== undefined && now() - this.#reportedUnreadySince < provenAfterMs)
      return "waiting";
    const status = this.#works ? "False" : "True";
    let reason: string = networkReasons.down;
    if (this.#works) reason = networkReasons.works;
    else if (this.#refusal) reason = networkReasons.rangeRefused;
    const own = this.#addresses?.map(ipOf);
    const mesh = own?.slice(0, meshAddressesMax) ?? known.mesh;
    const isSaid = known.network?.status === status && known.network.reason === reason;
    if (isSaid && areSameItems(known.mesh, mesh)) return "settled";
    if (own !== undefined && own.length > meshAddressesMax)
      say("warn", "node-addresses-omitted", {
        reason: `policies on other nodes recognize only ${meshAddressesMax} of this node's ${own.length} addresses on the mesh. Remove some with weave hide`,
      });
    const message = this.#works ? "the pod network is working" : this.#problem;
    await server.call("PATCH", `/api/v1/nodes/${node}/status`, {
      metadata: { annotations: { [meshAddresses]: mesh.join() } },
      status: { conditions: [networkConditionOf(status, reason, message)] },
    });
    this.#reportedUnreadySince = undefined;
    if (!isSaid) say("info", "node-condition-set", { networkUnavailable: status, reason: message });
    return "settled";
  }
}
