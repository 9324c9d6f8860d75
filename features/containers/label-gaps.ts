/**
 * Finds the gaps between what a container's labels promise and what weave enforces: a label `weave.egress` that has no
 * effect, and settings through which a restricted container can get around its allowlists. Pure.
 */
import type { RunPaths } from "../../api/paths.ts";
import { matchesDomain } from "../../base/domain-pattern.ts";
import { prefixContains } from "../../base/ip.ts";
import type { ProxySetting } from "../../host/runtimes/proxy-settings.ts";
import type { InspectedContainer } from "../../host/runtimes/runtime-container.ts";
import type { Allowlist } from "./allowlist.ts";
import type { FollowedRuntime } from "./container-spec.ts";

/** An inspected container of Docker or podman, on any network. */
export interface ExaminedContainer extends InspectedContainer {
  /** Whether the container has an interface of its own on a network whose driver is weave. */
  readonly isOnWeave: boolean;
}

/** The container in whose network namespace another container runs. */
export interface NamespaceHolder {
  readonly name: string;
  readonly isRestricted: boolean;
}

/** The end of a warning about a container of which only the labels are known. */
export const unknownNetworkReason =
  "without its own interface on a network that uses the weave driver. Create the container with --network weave";

/** podman's network modes that reach the outside without any of its networks. */
const modesWithoutNetwork = /^(ns:|slirp4netns|pasta)/;

/**
 * Returns where the container's label `weave.egress` has no effect and what to do, as the end of a sentence. Returns
 * undefined if weave enforces the label, or if the container has no network at all.
 */
export function unenforcedReason(container: ExaminedContainer, holder?: NamespaceHolder): string | undefined {
  const { isOnWeave, firstNetwork: mode = "", networkHolder } = container;
  if (holder !== undefined) {
    const { name, isRestricted } = holder;
    const result = isRestricted
      ? `The allowlists of ${name} apply instead`
      : `Neither container is restricted, because ${name} has no allowlist`;
    return `in the network namespace of ${name}. ${result}. Put the label on ${name} or on its network`;
  }
  if (networkHolder !== undefined || modesWithoutNetwork.test(mode)) return unknownNetworkReason;
  if (isOnWeave) return undefined;
  const remedy = "Create the container with --network weave";
  if (mode === "host") return `on the host network. ${remedy}`;
  const networks = container.networks.map(({ network }) => network).filter((network) => network !== "none");
  if (networks.length === 0) return undefined;
  return `on network ${networks.join(" or ")}, which does not use the weave driver. ${remedy}`;
}

/** The usual paths of the sockets through which a program can start containers as root. */
const runtimeSockets = ["/run/docker.sock", "/run/podman/podman.sock", "/run/containerd/containerd.sock"];
const runtimeSocketName = /\/(docker|podman|containerd)\.sock$/;

/** Returns a warning for each setting through which the container can get around `allowlists`, which all apply to it. */
export function bypassWarnings(
  container: InspectedContainer,
  runtime: FollowedRuntime,
  allowlists: readonly Allowlist[],
  paths: Pick<RunPaths, "socket" | "discovery">,
): readonly string[] {
  if (allowlists.length === 0) return [];
  const bypasses = container.mountSources.flatMap((source) => mountBypass(source, paths) ?? []);
  const proxy = container.proxies.find((setting) => allowlists.every((allowlist) => allows(allowlist, setting)));
  if (proxy !== undefined)
    bypasses.push(
      `the allowlist includes its proxy ${proxy.host} (${proxy.variable}), so it can reach every site that the proxy serves. Restrict the sites in the proxy, or remove the proxy from the allowlist`,
    );
  // podman has no resolver inside the container.
  if (runtime === "docker" && container.mayChangeRules)
    bypasses.push(
      "can unblock Docker's resolver and leak data through DNS queries. Recreate it without --privileged and without the NET_ADMIN capability",
    );
  return bypasses.map((bypass) => `container ${container.name} has an egress allowlist, but ${bypass}`);
}

/** A read-only mount is no safer, because it does not prevent connections to a socket. */
function mountBypass(source: string, paths: Pick<RunPaths, "socket" | "discovery">): string | undefined {
  const path = source.replace(/^\/var\/run(?=\/|$)/, "/run").replace(/\/$/, "");
  const isMounted = (socket: string) => socket === path || socket.startsWith(`${path}/`);
  // A discovery socket is also named docker.sock, but it only lists containers.
  const hasSocketName = runtimeSocketName.test(path) && !path.startsWith(`${paths.discovery}/`);
  if (hasSocketName || runtimeSockets.some(isMounted))
    return `mounts ${source}, so it can start unrestricted containers through the runtime's socket. Remove the mount, even if it is read-only`;
  if (isMounted(paths.socket))
    return `mounts ${source}, so it can edit its own allowlist through the router's socket. Remove the mount, even if it is read-only`;
  return undefined;
}

function allows(allowlist: Allowlist, { host, port }: ProxySetting): boolean {
  return allowlist.some((entry) => {
    if (entry.port !== undefined && port !== undefined && entry.port !== port) return false;
    return "name" in entry ? matchesDomain(entry.name, host) : prefixContains(entry.network, host);
  });
}
