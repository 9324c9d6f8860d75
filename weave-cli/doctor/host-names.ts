/** Checks that the host's own programs resolve container names. The mesh works without that, so problems are hints. */
import { lookup } from "node:dns/promises";
import type { WeaveClient } from "../../api/client.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { ipv4Addresses } from "../../host/netlink/address.ts";
import { resolvConf, serversIn } from "../../host/system/resolv-conf.ts";
import { resolvedInstance, resolvedSearches } from "../../host/system/resolved.ts";
import { type Finding, okFinding, unchecked } from "./finding.ts";

/**
 * Returns no findings if the host runs no DNS server or has no address on the mesh.
 * @param mayLookUp false if another check found a failure that could block DNS
 */
export async function hostNamesFindings(client: WeaveClient, mayLookUp: boolean): Promise<readonly Finding[]> {
  const view = await client.call("GET /v1/names").catch(fallBackTo(undefined, "doctor-reports-unchecked-names"));
  const notChecked = (reason: string) => [
    unchecked(
      "host-names",
      `name resolution on the host was not checked, because ${reason}`,
      "run weave doctor again after you have fixed the other findings",
    ),
  ];
  if (view === undefined) return notChecked("the router did not return its DNS names");
  if (view.listening.length === 0 || (await ipv4Addresses(overlayBridge)).length === 0) return [];
  // On a Kubernetes node the router runs in a pod, and cannot configure the node's resolver.
  if (process.env["KUBERNETES_SERVICE_HOST"] !== undefined) return [];
  if (!mayLookUp) return notChecked("another check failed");
  const { domain, names } = view;
  const sample = names.find(
    ({ name, network }) => network === undefined && name.endsWith(`.${domain}`) && !name.startsWith("*"),
  );
  const remedy = await remedyFor(domain, sample?.name);
  if (remedy === undefined) return [okFinding("host-names", "programs on this host can resolve container names")];
  return [{ ...okFinding("host-names", "programs on this host cannot resolve container names"), next: remedy }];
}

/** Returns what to do so that the host resolves the mesh's names, or undefined if it does. `sample` is a known name. */
async function remedyFor(domain: string, sample: string | undefined): Promise<string | undefined> {
  if (serversIn(resolvConf)[0] === linkLocalAddress) return undefined;
  if (resolvedInstance() === undefined)
    return `enable systemd-resolved, or make "nameserver ${linkLocalAddress}" the first line of ${resolvConf}`;
  if (resolvedSearches(domain) === false) return "look for resolved-not-configured in weave logs";
  const isFound = sample === undefined || (await lookup(sample).then(Boolean, () => false));
  return isFound ? undefined : `run ln -sf /run/systemd/resolve/stub-resolv.conf ${resolvConf}`;
}
