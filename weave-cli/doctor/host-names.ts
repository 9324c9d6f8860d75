/** Whether the host's own programs find containers by name. The mesh works without that, so a remedy is only a hint. */
import { lookup } from "node:dns/promises";
import type { WeaveClient } from "../../api/client.ts";
import { linkLocalAddress, overlayBridge } from "../../host/bridge.ts";
import { ipv4Addresses } from "../../host/netlink/address.ts";
import { resolvConf, serversIn } from "../../host/resolv-conf.ts";
import { resolvedInstance, resolvedSearches } from "../../host/resolved.ts";
import { type Finding, ok, unchecked } from "./finding.ts";

/** None on a host without a DNS server, or without an address on the mesh. `mayLookUp`: no failure is known that could block DNS. */
export async function hostNamesFindings(client: WeaveClient, mayLookUp: boolean): Promise<readonly Finding[]> {
  const view = await client.call("GET /v1/names").catch(() => undefined);
  const notChecked = (reason: string) => [
    unchecked(
      "host-names",
      `the host's own look-ups were not checked, because ${reason}`,
      "run weave doctor again after you have fixed the other findings",
    ),
  ];
  if (view === undefined) return notChecked("the router did not list the names");
  if (view.listening.length === 0 || (await ipv4Addresses(overlayBridge)).length === 0) return [];
  // A node's router runs in a pod, and cannot configure the node's resolver.
  if (process.env["KUBERNETES_SERVICE_HOST"] !== undefined) return [];
  if (!mayLookUp) return notChecked("another check has failed");
  const { domain, names } = view;
  const sample = names.find(
    ({ name, network }) => network === undefined && name.endsWith(`.${domain}`) && !name.startsWith("*"),
  );
  const remedy = await remedyFor(domain, sample?.name);
  if (remedy === undefined) return [ok("host-names", "programs on this host find containers by name")];
  return [{ ...ok("host-names", "programs on this host do not find containers by name"), next: remedy }];
}

/** Undefined: none is needed. `sample`: a name that exists. */
async function remedyFor(domain: string, sample: string | undefined): Promise<string | undefined> {
  if (serversIn(resolvConf)[0] === linkLocalAddress) return undefined;
  if (resolvedInstance() === undefined)
    return `run systemd-resolved, or make "nameserver ${linkLocalAddress}" the first line of ${resolvConf}`;
  if (resolvedSearches(domain) === false) return "look for resolved-not-configured in weave logs";
  const isFound = sample === undefined || (await lookup(sample).then(Boolean, () => false));
  return isFound ? undefined : `run ln -sf /run/systemd/resolve/stub-resolv.conf ${resolvConf}`;
}
