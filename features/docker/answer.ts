/**
 * Handles Docker's calls of the plugin `weave` (libnetwork's remote drivers): `POST /NetworkDriver.Join` and the like,
 * with JSON in both directions. Errors go under the key `Err` for the network driver, and `Error` for the address
 * driver.
 */
import { WeaveError } from "../../base/error.ts";
import { read } from "../../base/json/read.ts";
import { isFields } from "../../base/json/values.ts";
import { addressSpace, releaseAddress, releasePool, requestAddress, requestPool } from "./addresses.ts";
import {
  createEndpoint,
  deleteEndpoint,
  endpointInfo,
  joinEndpoint,
  leaveEndpoint,
  serializedByEndpoint,
} from "./endpoints.ts";
import { dockerRefusal } from "./error.ts";
import { createNetwork } from "./network-options.ts";
import type { DockerOverlay } from "./plugin.ts";
import { PluginRequest } from "./plugin-request.ts";

type Answer = (request: PluginRequest, overlay: DockerOverlay, signal: AbortSignal) => object | Promise<object>;

const nothing: Answer = () => ({});
/**
 * The error for a call without a body. Docker sends such a call when it retries after a broken connection (Moby issue
 * 39331).
 */
const emptyRequest = "the weave router was interrupted, and Docker retried the request with an empty body. Try again";

/** The responses to the calls with which Docker loads the plugin. */
export const driverDescription: ReadonlyMap<string, object> = new Map<string, object>([
  ["Plugin.Activate", { Implements: ["NetworkDriver", "IpamDriver"] }],
  // Each Docker keeps its own list of networks, but containers reach those of other hosts.
  ["NetworkDriver.GetCapabilities", { Scope: "local", ConnectivityScope: "global" }],
  ["IpamDriver.GetCapabilities", { RequiresMACAddress: false, RequiresRequestReplay: false }],
  [
    "IpamDriver.GetDefaultAddressSpaces",
    { LocalDefaultAddressSpace: addressSpace, GlobalDefaultAddressSpace: addressSpace },
  ],
]);

/** The handler of each call. Any call may arrive twice or late (features/docker/README.md#repeated-and-late-calls). */
export const answers: Readonly<Record<string, Answer>> = {
  "NetworkDriver.CreateNetwork": createNetwork,
  // Do not delete the mesh's network, because Docker on other hosts may still use it.
  "NetworkDriver.DeleteNetwork": nothing,
  "NetworkDriver.CreateEndpoint": serializedByEndpoint(createEndpoint),
  "NetworkDriver.EndpointOperInfo": endpointInfo,
  "NetworkDriver.Join": serializedByEndpoint(joinEndpoint),
  "NetworkDriver.Leave": leaveEndpoint,
  "NetworkDriver.DeleteEndpoint": serializedByEndpoint(deleteEndpoint),
  "NetworkDriver.ProgramExternalConnectivity": nothing,
  "NetworkDriver.RevokeExternalConnectivity": nothing,
  "NetworkDriver.DiscoverNew": nothing,
  "NetworkDriver.DiscoverDelete": nothing,
  "IpamDriver.RequestPool": requestPool,
  "IpamDriver.ReleasePool": releasePool,
  "IpamDriver.RequestAddress": requestAddress,
  "IpamDriver.ReleaseAddress": releaseAddress,
};

/**
 * Handles one call from Docker. Returns undefined for an unknown call. A `WeaveError` becomes an error response; other
 * errors are thrown.
 */
export async function answerDocker(
  call: string,
  request: unknown,
  overlay: DockerOverlay,
  signal: AbortSignal,
): Promise<object | undefined> {
  const answer = Object.hasOwn(answers, call) ? answers[call] : undefined;
  if (answer === undefined) return driverDescription.get(call);
  if (answer === nothing) return {};
  try {
    if (!isFields(request) || Object.keys(request).length === 0) throw dockerRefusal(emptyRequest);
    return await answer(read(PluginRequest, request), overlay, signal);
  } catch (error) {
    if (error instanceof WeaveError) return { Err: error.message, Error: error.message };
    throw error;
  }
}
