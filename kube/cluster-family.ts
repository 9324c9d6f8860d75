/** Which IP families a cluster has: those of its Service ranges (decision 0051). */

import { WeaveError } from "../base/error.ts";
import { familyOf, type IpFamily } from "../base/ip.ts";
import type { ApiServer } from "./api-server.ts";
import { listAll } from "./collection.ts";
import type { ServiceCidr } from "./objects.ts";

const path = "/apis/networking.k8s.io/v1/servicecidrs";

/** The only family; undefined for dual stack, and before Kubernetes 1.33, which has no ServiceCIDRs. Throws as `ApiServer`. */
export async function clusterFamily(server: ApiServer): Promise<IpFamily | undefined> {
  try {
    const { items } = await listAll(server, { path, keep: ({ spec }: ServiceCidr) => spec?.cidrs ?? [] });
    const [first, second] = new Set(items.flat().map(familyOf));
    return second === undefined ? first : undefined;
  } catch (error) {
    if (error instanceof WeaveError && error.facts["status"] === 404) return undefined;
    throw error;
  }
}
