/**
 * Plans the admin's part for one host of a mesh file: its confinement (the networks that the host may use), and the
 * approvals that its settings need. Pure.
 */
import type { GrantView } from "../../api/mesh-file.ts";
import { checkedName } from "../../features/containers/dns-name.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import { coversService, publishedPortId, publishedPortsText } from "../../features/publish/ports.ts";
import { type Call, call } from "../plan/call.ts";
import { type HostPlanning, stepsFor } from "./host-steps.ts";
import { type MeshState, overlapsRange, sameName, serviceIn, serviceOf, shortName, wholeName } from "./mesh.ts";
import type { Path } from "./read.ts";
import { lacking, otherAdmin, type Step, type Wait } from "./step.ts";

type Grant = Pick<GrantView, "kind" | "id" | "names">;

interface WantedGrant extends Grant {
  readonly path: Path;
  /**
   * False if the setting works without this approval. Such an approval is still listed, so that `--prune` keeps it if
   * an admin has given it.
   */
  readonly isNeeded: boolean;
}

export function grantSteps(planning: HostPlanning): readonly (Step | Wait)[] {
  return [...confinementSteps(planning), ...approvalSteps(planning)];
}

/**
 * Plans the change of a host's confinement. A change that both removes and adds networks has two steps. The removal
 * runs before any new approval is given, so that the host never has its old networks together with its new approvals.
 */
function confinementSteps(planning: HostPlanning): readonly Step[] {
  const { mesh, member, host } = planning;
  const { widen, narrow } = stepsFor(planning);
  const present = member.networks?.map(({ name }) => name);
  const replaces = present && otherAdmin(mesh, mesh.confinements.find(({ host }) => host === member.key)?.by);
  const confine = (make: typeof widen, networks: readonly string[] | null): Step => {
    const listed = (names: readonly string[] | null | undefined) => (names ? `[${names.join(", ")}]` : "none");
    const request = call("POST /v1/members/confine", { peer: member.key, networks });
    const fields = [{ path: "confinement", before: present ?? "none", after: networks ?? "none" }];
    return { ...make(["confinement"], `confinement ${listed(networks)}`, request), replaces, fields };
  };
  if (host.confinement === undefined) return [];
  if (host.confinement === "none") return present === undefined ? [] : [confine(widen, null)];
  const wanted = lacking(host.confinement, []);
  const existing = present ?? mesh.networks.map(({ name }) => name);
  const kept = wanted.filter((name) => existing.includes(name));
  return [
    ...(present === undefined || kept.length < present.length ? [confine(narrow, kept)] : []),
    ...(kept.length < wanted.length ? [confine(widen, wanted)] : []),
  ];
}

function wantedGrants({ mesh, name, host, member }: HostPlanning): readonly WantedGrant[] {
  const isAdmin = member.state === "admin";
  const grant = (kind: Grant["kind"], id: string, path: Path, isNeeded = true): WantedGrant => ({
    kind,
    id,
    names: [],
    path,
    isNeeded,
  });
  const routes = Object.entries(host.routes).map(([network, { names }]) => ({
    ...grant("route", network, ["routes", network]),
    names: Object.entries(names).flatMap(([text, addresses]) =>
      addresses.map((address) => ({ name: checkedName(text, mesh.domain), address })),
    ),
  }));
  const ports = host.publish.flatMap((port, at) => {
    const isLocal = port.host !== undefined && sameName(port.host, name);
    if (port.masquerade || (isLocal && !isAdmin)) return [];
    return grant("publish", publishedPortId(serviceOf(port, mesh)), ["publish", at], !isLocal);
  });
  return [
    ...routes,
    ...host.usesRoutes.map((network, at) => grant("route-use", network, ["usesRoutes", at])),
    ...Object.entries(host.names).map(([text, addresses]) =>
      grant("name", wholeName(text, mesh), ["names", text], !isAdmin || addresses.length === 0),
    ),
    ...ports,
  ];
}

function approvalSteps(planning: HostPlanning): readonly (Step | Wait)[] {
  const { mesh, name, host, member, prune } = planning;
  const { add, widen, narrow, remove } = stepsFor(planning);
  const wanted = wantedGrants(planning);
  const isSame = (a: Grant, b: Grant) => a.kind === b.kind && a.id === b.id;
  const present = mesh.grants.filter((grant) => grant.host === member.key && isInEffect(grant, mesh));
  const unwanted = present.filter((grant) => prune && !wanted.some((candidate) => isSame(grant, candidate)));
  const staying = present.filter((grant) => !unwanted.includes(grant));
  const removed = unwanted.map((grant) => ({
    ...remove([], grantText(grant, mesh), requestFor("DELETE", grant, member.key)),
    replaces: otherAdmin(mesh, grant.by),
    // The router returns this error if another approval covers the same ports. The removal has still taken effect.
    ...(grant.kind === "publish" && { harmlessError: "PUBLISH_REFUSED" }),
  }));
  const added = wanted.flatMap((grant, at): readonly (Step | Wait)[] => {
    if (!grant.isNeeded || wanted.findIndex((candidate) => candidate.isNeeded && isSame(grant, candidate)) < at)
      return [];
    const stepTo = (make: typeof add, next: Grant) =>
      make(grant.path, grantText(next, mesh), requestFor("PUT", next, member.key));
    const old = staying.find((candidate) => includes(candidate, grant));
    if (old === undefined) {
      const network = grant.kind === "publish" ? serviceIn(grant.id)?.network : undefined;
      const isConfinedFrom =
        network && host.confinement === undefined && member.networks?.every((granted) => granted.name !== network);
      if (!isConfinedFrom) return [stepTo(add, grant)];
      return [
        {
          waitsFor: null,
          text: `${name}: ${grantText(grant, mesh)} is pending until the confinement of ${name} in the file includes ${network}`,
        },
      ];
    }
    const before = namesText(old, mesh);
    const after = namesText(grant, mesh);
    const kept = { ...grant, names: grant.names.filter((entry) => before.includes(nameText(entry, mesh))) };
    return [
      ...(lacking(before, after).length > 0 ? [stepTo(narrow, kept)] : []),
      ...(lacking(after, before).length > 0 ? [stepTo(widen, grant)] : []),
    ].map((step) => ({
      ...step,
      fields: [{ path: "names", before, after: step.phase === "close" ? namesText(kept, mesh) : after }],
      replaces: otherAdmin(mesh, old.by),
    }));
  });
  return [...removed, ...added];
}

/**
 * Whether an approval has any effect. The approval of a published port has no effect if the port's network was removed,
 * and the router cannot withdraw that approval until the network exists again.
 */
export function isInEffect({ kind, id }: Grant, mesh: MeshState): boolean {
  return kind !== "publish" || mesh.networks.some(({ name }) => name === serviceIn(id)?.network);
}

/** Whether the approval `whole` permits what `part` does, apart from a route's names. */
export function includes(whole: Omit<Grant, "names">, part: Omit<Grant, "names">): boolean {
  if (whole.kind !== part.kind) return false;
  if (whole.kind !== "publish") return whole.id === part.id;
  const outer = serviceIn(whole.id);
  const inner = serviceIn(part.id);
  return outer && inner ? coversService(outer, inner) : whole.id === part.id;
}

const nameText = ({ name, address }: Grant["names"][number], mesh: MeshState) => `${shortName(name, mesh)}=${address}`;
const namesText = ({ names }: Grant, mesh: MeshState) => names.map((entry) => nameText(entry, mesh));

export function grantText(grant: Grant, mesh: MeshState): string {
  switch (grant.kind) {
    case "route": {
      const danger = overlapsRange(grant.id, mesh)
        ? " (the host can then impersonate any container in that range)"
        : "";
      return [`approval of the route ${grant.id}${danger}`, ...namesText(grant, mesh)].join(", ");
    }
    case "route-use":
      return `approval to use routes to ${grant.id}`;
    case "name":
      return `approval of the name ${shortName(grant.id, mesh)}`;
    case "publish": {
      const { name, network, ports } = serviceIn(grant.id) ?? {};
      return `approval to publish ${ports && publishedPortsText(ports)} of ${name}${network === defaultNetworkName ? "" : ` on ${network}`}`;
    }
  }
}

/**
 * Returns the API call that gives (PUT) or withdraws (DELETE) an approval.
 * @param host the host's public key. Its name could pass to another host while the steps run.
 */
function requestFor(method: "PUT" | "DELETE", { kind, id, names }: Grant, host: string): Call {
  switch (kind) {
    case "route":
      return method === "PUT"
        ? call("PUT /v1/routes/approvals", { network: id, host, names })
        : call("DELETE /v1/routes/approvals", { network: id, host });
    case "route-use":
      return call(`${method} /v1/routes/approvals`, { network: id, host, use: true });
    case "name":
      return call(`${method} /v1/names/approvals`, { name: id, host });
    case "publish": {
      const [network = "", name = "", ...ports] = id.split("/");
      return call(`${method} /v1/published/approvals`, { host, network, name, ports: ports.join("/") });
    }
  }
}
