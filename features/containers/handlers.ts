/** The API's handlers for containers, and for addresses without an interface. */

import type { AttachRequest } from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { AnswerOf, Handlers } from "../../api/routes.ts";
import type { Parsed } from "../../api/schema.ts";
import { formatCidr } from "../../base/address.ts";
import { parseAllowedAddress } from "../../host/spoofing/allowed-address.ts";
import type { FeatureContext } from "../feature.ts";
import type { Containers } from "./containers.ts";
import { addressOwner } from "./owners.ts";

interface ContainersOperations extends FeatureContext {
  readonly containers: Pick<Containers, "attach" | "detach" | "list">;
  /** The operations of the DNS feature that the handlers need. */
  readonly dns: {
    /** Returns a warning for each name of a container or of this host that the DNS server ignores. */
    warningsOf(owner: string): readonly string[];
  };
}

type ContainersRoute = Extract<keyof Handlers, `${string} /v1/${"containers" | "addresses"}${string}`>;

export function containersHandlers(operations: ContainersOperations): Pick<Handlers, ContainersRoute> {
  const { containers, request: ask } = operations;
  return {
    "GET /v1/containers": () => containers.list(),
    "POST /v1/containers": (request, signal) => attach(operations, request, signal),
    "DELETE /v1/containers/{container}": (request) =>
      containers.detach(request.container, request.interface, request.network),
    "PUT /v1/addresses/{container}/{interface}": async (of, signal) => {
      const owner = addressOwner(of.container, of.interface);
      const { addresses } = await ask({ kind: "allocate", owner, subnet: undefined }, undefined, signal);
      return { ...of, addresses: addresses.map(formatCidr) };
    },
    "DELETE /v1/addresses/{container}/{interface}": async ({ address, ...owner }) => {
      await ask({ kind: "release", owner: addressOwner(owner.container, owner.interface), address });
      return { done: true };
    },
  };
}

async function attach(
  { dns, containers }: ContainersOperations,
  request: Parsed<typeof AttachRequest>,
  signal: AbortSignal,
): Promise<AnswerOf<"POST /v1/containers">> {
  const wrong = request.allowedAddresses?.find((text) => parseAllowedAddress(text) === undefined);
  if (wrong !== undefined)
    throw apiError(
      "API_REQUEST_INVALID",
      `allowedAddresses must contain IP addresses, address ranges without host bits, or MAC addresses, not ${JSON.stringify(wrong)}`,
      { field: "allowedAddresses" },
    );
  const attached = await containers.attach(request, signal);
  return { ...attached, warnings: [...dns.warningsOf(attached.id), ...attached.warnings] };
}
