/** Finds a path by which this router can enter the network namespace that a plugin names. */
import type { CniRequest } from "../../api/containers.ts";
import { hostError } from "../../host/error.ts";
import { netnsIdentity, netnsIdentityIfAny, ownNetnsIdentity } from "../../host/netns.ts";

/**
 * Returns a path by which the router can enter the container's network namespace. The router may not see the runtime's
 * files, so it prefers the path of the namespace file that the plugin holds open, provided that this path leads the
 * router to the same namespace. Otherwise it returns the runtime's path.
 * @throws HOST_NAMESPACE_INVALID, HOST_CONTAINER_IN_HOST_NETWORK
 */
export async function resolveNetnsPath(
  call: Pick<CniRequest, "netns" | "namespace" | "namespaceIdentity">,
): Promise<string> {
  const { netns, namespace, namespaceIdentity } = call;
  const isOpen =
    namespace !== undefined &&
    namespaceIdentity !== undefined &&
    (await netnsIdentityIfAny(namespace)) === namespaceIdentity;
  const identity = isOpen ? namespaceIdentity : await netnsIdentity(netns);
  if (identity !== ownNetnsIdentity) return isOpen ? namespace : netns;
  throw hostError(
    "HOST_CONTAINER_IN_HOST_NETWORK",
    `CNI_NETNS is ${netns}, which is the host's own network namespace`,
    {
      path: netns,
    },
  );
}
