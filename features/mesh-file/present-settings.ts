/** Reads the settings that a mesh file describes from the features that keep them. */

import type { GrantView, HostSettings, SettingsView } from "../../api/mesh-file.ts";
import { cidrContains, formatCidr, parseCidr, parseIpv4 } from "../../base/address.ts";
import { jsonIn } from "../../base/json/values.ts";
import type { ContainerNames } from "../containers/container-names.ts";
import { exposedOwner, externOwner } from "../containers/owners.ts";
import type { ServedNetworks } from "../discovery/served-networks.ts";
import { approvedName, nameApprovals } from "../dns/approval.ts";
import type { FeatureContext } from "../feature.ts";
import type { Exposure } from "../host-access/exposure.ts";
import type { Networks } from "../networks/host-networks.ts";
import { policyValues } from "../policy/objects/shared-values.ts";
import { trustedKeys } from "../policy/objects/trusted-keys.ts";
import { mappingText, type Publication, publishApprovals } from "../publish/ports.ts";
import { routeApprovals, useApprovals } from "../subnet-routes/approval.ts";
import { destinationText } from "../subnet-routes/destinations.ts";
import type { MeshRoutes } from "../subnet-routes/mesh-routes.ts";

export interface SettingsDeps extends FeatureContext {
  readonly networks: Pick<Networks, "list" | "find" | "usedHere" | "isOfRuntime">;
  readonly exposure: Pick<Exposure, "exposedNetworks">;
  readonly names: Pick<ContainerNames, "of" | "domain">;
  readonly routes: Pick<MeshRoutes, "announcements" | "accepted">;
  readonly discovery: Pick<ServedNetworks, "get">;
  publications(): readonly Publication[];
  allowlists(): SettingsView["allowlists"];
}

export function ownSettings(deps: SettingsDeps): HostSettings {
  const { names, routes, networks } = deps;
  const isOutside = (text: string) => {
    const address = parseIpv4(text);
    return address === undefined || !cidrContains(deps.settings().range, address);
  };
  return {
    exposed: deps.exposure.exposedNetworks().flatMap(({ number, from }) => {
      // A host keeps its `weave expose` setting for a network even while an admin confines it to other networks. The
      // setting takes effect again when the confinement ends. Until then this host may not know the network.
      const network = (networks.usedHere().find((used) => used.number === number) ?? networks.find(number))?.name;
      const given = names.of(exposedOwner).filter(({ given }) => given?.network === number);
      return network === undefined ? [] : { network, from, names: given.map(({ name }) => name) };
    }),
    routes: routes.announcements
      .own()
      .routes.flatMap(({ network, twoWay, services }) =>
        services ? [] : { network: destinationText(network), twoWay },
      ),
    acceptedRoutes: routes.accepted.all().map(formatCidr),
    names: names.of(externOwner).flatMap(({ name, given }) => {
      const addresses = given?.addresses.filter(isOutside) ?? [];
      return addresses.length === 0 ? [] : { name, addresses };
    }),
    published: deps.publications().map((publication) => {
      const { name, network, masquerade, boundTo } = publication;
      return { name, network, ports: mappingText(publication), masquerade, host: boundTo };
    }),
    discovery: Array.from(deps.discovery.get(), ([network, approvals]) => ({
      network,
      approved: approvals.map(({ key }) => key),
    })),
  };
}

/** Collects the mesh's settings as this host may show them. Takes O(shared values). */
export function settingsView(deps: SettingsDeps): SettingsView {
  const { self, values, networks } = deps;
  const isAdmin = deps.isAdmin(self);
  const stored = [...values.all()].flatMap(([name, value]) =>
    value === undefined ? [] : { name, value, by: values.authorOf?.(name) ?? null },
  );
  return {
    self,
    range: formatCidr(deps.settings().range),
    domain: deps.names.domain,
    own: ownSettings(deps),
    networks: networks.list().map(({ name, subnet, ipv6, hosts }) => ({
      name,
      subnet,
      ipv6,
      users: hosts ?? [],
      ofRuntime: networks.isOfRuntime(name),
    })),
    allowlists: isAdmin ? deps.allowlists() : [],
    policies: (isAdmin ? stored : []).flatMap(({ name, value, by }) => {
      const kind = policyValues.find((kind) => kind.keyOf(name));
      // A newer release's object keeps its envelope, so that an exported file is refused rather than applied in part.
      return kind === undefined ? [] : { id: name, content: kind.read(value) ?? jsonIn(value) ?? null, by };
    }),
    grants: stored.flatMap(({ name, value, by }) => {
      const grant = grantIn(name, value, deps.names.domain);
      return grant !== undefined && (isAdmin || grant.host === self) ? { ...grant, by } : [];
    }),
    confinements: deps.members().hosts.map(({ peer, termsBy }) => ({ host: peer, by: termsBy ?? null })),
    trusted: stored.flatMap(({ name, value }) => {
      const key = trustedKeys.keyOf(name);
      const trust = key && trustedKeys.read(value);
      return key && trust ? { key: key.host, name: key.id, ...trust } : [];
    }),
  };
}

const destinationIn = (id: string) => {
  const network = parseCidr(id);
  return network && destinationText(network);
};

/**
 * The kinds of approval. `idOf` converts the id in a shared value's name to the id that the API shows. It returns
 * undefined for an invalid id, which the approval's own feature ignores too.
 */
const grantKinds = [
  { kind: "route", values: routeApprovals, idOf: destinationIn },
  { kind: "route-use", values: useApprovals, idOf: destinationIn },
  { kind: "name", values: nameApprovals, idOf: approvedName },
  { kind: "publish", values: publishApprovals, idOf: (id: string) => id },
] as const;

function grantIn(name: string, value: Uint8Array, domain: string): Omit<GrantView, "by"> | undefined {
  for (const { kind, values, idOf } of grantKinds) {
    const key = values.keyOf(name);
    const id = key && values.read(value) && idOf(key.id);
    if (key && id) return { kind, host: key.host, id, names: kind === "route" ? routeNamesIn(value, domain) : [] };
  }
  return undefined;
}

function routeNamesIn(value: Uint8Array, domain: string): GrantView["names"] {
  return (routeApprovals.read(value)?.names ?? []).map(({ name, address }) => ({ name: `${name}.${domain}`, address }));
}
