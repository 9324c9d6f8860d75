/** Plans a host's own part of a mesh file: its exposure, routes, names and published ports. Pure. */
import type { MemberView } from "../../api/members.ts";
import type { HostSettings } from "../../api/mesh-file.ts";
import { usableNetworks } from "../../api/network-limit.ts";
import { cidrContains, parseCidr } from "../../base/address.ts";
import { exposedOwner, externOwner } from "../../features/containers/owners.ts";
import { defaultNetworkName } from "../../features/networks/network.ts";
import { mappingText, portsOverlap, publishedPortsText, readPorts } from "../../features/publish/ports.ts";
import { type Call, call } from "../plan/call.ts";
import { findMember, memberWith, overlapsRange, sameName, serviceOf, shortName, wholeName } from "./mesh.ts";
import type { Path } from "./read.ts";
import type { Host, Port } from "./schema.ts";
import { lacking, type Planning, type Step, type Wait } from "./step.ts";

export interface HostPlanning extends Planning {
  /** The host's name, as the mesh file spells it. */
  readonly name: string;
  readonly host: Host;
  readonly member: MemberView;
}

type Planned = readonly (Step | Wait)[];
type Published = HostSettings["published"][number];

/** Plans the steps that change the host's own settings from `present` to those in the mesh file. */
export function hostSteps(planning: HostPlanning, present: HostSettings): Planned {
  return [exposureSteps, routeSteps, acceptanceSteps, nameSteps, portSteps].flatMap((steps) =>
    steps(planning, present),
  );
}

/** Returns the functions that make the steps of one host. */
export function stepsFor({ name }: HostPlanning) {
  const make = (phase: Step["phase"], action: Step["action"]) => (path: Path, setting: string, request: Call) =>
    ({ phase, action, host: name, setting, path: ["hosts", name, ...path], call: request }) satisfies Step;
  return {
    add: make("open", "add"),
    widen: make("open", "change"),
    narrow: make("close", "change"),
    remove: make("close", "remove"),
  };
}

/**
 * Returns a `Wait` (a change that another host must make first) if the host cannot use the network yet. Returns
 * undefined if the host can, or if the admin's steps of this run create the network.
 */
function waitForNetwork(
  { file, mesh, name, member }: HostPlanning,
  network: string,
  setting: string,
): Wait | undefined {
  const isCreated = memberWith(mesh, mesh.self)?.state === "admin" && Object.hasOwn(file.networks, network);
  const exists = isCreated || mesh.networks.some((known) => known.name === network);
  if (exists && usableNetworks(member)?.includes(network) !== false) return undefined;
  return { waitsFor: null, text: `${name}: ${setting} is pending until ${name} is allowed to use network ${network}` };
}

/** Returns a `Wait` if the full DNS name `whole` still needs an admin's approval, and otherwise undefined. */
function waitForApproval({ mesh, name, member }: HostPlanning, whole: string): Wait | undefined {
  const isApproved = mesh.grants.some(({ kind, host, id }) => kind === "name" && host === member.key && id === whole);
  if (isApproved || member.state === "admin") return undefined;
  const text = `${name}: the name ${shortName(whole, mesh)} is waiting for an admin's approval. After that, run weave apply on ${name} again`;
  return { waitsFor: null, text };
}

function exposureSteps(planning: HostPlanning, { exposed }: HostSettings): Planned {
  const { host, mesh, prune } = planning;
  const { add, remove } = stepsFor(planning);
  const unwanted = exposed.filter(({ network }) => prune && !Object.hasOwn(host.expose, network));
  const hidden = unwanted.map(({ network }) =>
    remove(["expose"], `exposure on ${network}`, call("POST /v1/hide", { network })),
  );
  const wanted = Object.entries(host.expose).flatMap(([network, { from, names: given }]): Planned => {
    const path = ["expose", network];
    const setting = `exposure on ${network}`;
    const present = exposed.find((exposure) => exposure.network === network);
    const wait = waitForNetwork(planning, network, setting);
    if (wait) return [wait];
    const names = given.map((text) => wholeName(text, mesh));
    const closed = lacking(present?.from ?? [], from);
    const opened = lacking(from, present?.from ?? []);
    const expose = (origins: readonly string[]) => call("POST /v1/expose", { network, from: origins });
    const steps: (Step | Wait)[] = [];
    if (closed.length > 0)
      steps.push(remove(path, `${setting} from ${closed.join(", ")}`, expose(lacking(from, opened))));
    if (present === undefined || opened.length > 0)
      steps.push(
        add(path, opened.length > 0 ? `${setting} from ${opened.join(", ")}` : setting, expose(lacking(from, []))),
      );
    for (const name of lacking(present?.names ?? [], names)) {
      const request = call("DELETE /v1/names", { container: exposedOwner, name });
      steps.push(remove(path, `name ${shortName(name, mesh)} on ${network}`, request));
    }
    for (const name of lacking(names, present?.names ?? [])) {
      const step = add(path, `name ${shortName(name, mesh)} on ${network}`, call("POST /v1/expose", { network, name }));
      steps.push((name.startsWith("*") ? waitForApproval(planning, name) : undefined) ?? step);
    }
    return steps;
  });
  return [...hidden, ...wanted];
}

function routeSteps(planning: HostPlanning, { routes }: HostSettings): Planned {
  const { host, mesh, prune } = planning;
  const { add, widen, narrow, remove } = stepsFor(planning);
  const removed = routes
    .filter(({ network }) => prune && !Object.hasOwn(host.routes, network))
    .map(({ network }) => remove(["routes"], `route ${network}`, call("DELETE /v1/routes", { network })));
  const wanted = Object.entries(host.routes).flatMap(([network, { twoWay }]): Planned => {
    const present = routes.find((route) => route.network === network);
    if (overlapsRange(network, mesh) || present?.twoWay === twoWay) return [];
    let setting = `route ${network}`;
    if (twoWay) setting += ", two-way";
    else if (present) setting += ", no longer two-way";
    let make = add;
    if (present !== undefined) make = twoWay ? widen : narrow;
    const step = make(["routes", network], setting, call("PUT /v1/routes", { network, twoWay }));
    const fields = present ? [{ path: "twoWay", before: present.twoWay, after: twoWay }] : [];
    return [waitForNetwork(planning, defaultNetworkName, setting) ?? { ...step, fields }];
  });
  return [...removed, ...wanted];
}

function acceptanceSteps(planning: HostPlanning, { acceptedRoutes }: HostSettings): Planned {
  const { add, remove } = stepsFor(planning);
  const wanted = planning.host.acceptsRoutes;
  const isWithin = (part: string, whole: string) => {
    const inner = parseCidr(part);
    const outer = parseCidr(whole);
    return inner && outer && inner.prefixLength > outer.prefixLength && cidrContains(outer, inner.address);
  };
  // Skip an accepted route that lies within a larger accepted route. Withdrawing the larger route also withdraws all
  // routes within it, and while the larger route stays accepted, the router withdraws none of them.
  const removed = (planning.prune ? lacking(acceptedRoutes, wanted) : []).filter(
    (network) => ![...acceptedRoutes, ...wanted].some((enclosing) => isWithin(network, enclosing)),
  );
  const staying = acceptedRoutes.filter((network) => !removed.some((enclosing) => isWithin(network, enclosing)));
  const path = ["acceptsRoutes"];
  return [
    ...removed.map((network) =>
      remove(path, `acceptance of routes within ${network}`, call("DELETE /v1/routes/accepted", { network })),
    ),
    ...lacking(wanted, staying).map((network) =>
      add(path, `acceptance of routes within ${network}`, call("PUT /v1/routes/accepted", { network })),
    ),
  ];
}

function nameSteps(planning: HostPlanning, { names }: HostSettings): Planned {
  const { host, mesh, prune } = planning;
  const { add, remove } = stepsFor(planning);
  const wanted = new Map(Object.entries(host.names).map(([text, addresses]) => [wholeName(text, mesh), addresses]));
  const settingOf = (name: string, addresses: readonly string[]) =>
    `name ${shortName(name, mesh)} for ${addresses.join(", ")}`;
  const removed = names.flatMap(({ name, addresses: present }) => {
    const addresses = lacking(present, wanted.get(name) ?? (prune ? [] : present));
    if (addresses.length === 0) return [];
    const request = call("DELETE /v1/names", { container: externOwner, name, addresses });
    return remove(["names"], settingOf(name, addresses), request);
  });
  const added = [...wanted].flatMap(([name, given]) => {
    const present = names.flatMap((known) => (known.name === name ? known.addresses : []));
    const addresses = lacking(given, present);
    if (addresses.length === 0) return [];
    const setting = settingOf(name, addresses);
    const step = add(["names", shortName(name, mesh)], setting, call("POST /v1/names", { name, addresses }));
    return waitForNetwork(planning, defaultNetworkName, setting) ?? waitForApproval(planning, name) ?? step;
  });
  return [...removed, ...added];
}

function portText({ name, network, ports, masquerade }: Omit<Published, "host">, host: string | undefined): string {
  const details = [network !== defaultNetworkName && `network ${network}`, masquerade && "masqueraded"];
  return [`published port ${ports} to ${name} on ${host ?? "any host"}`, ...details.filter(Boolean)].join(", ");
}

function portSteps(planning: HostPlanning, { published }: HostSettings): Planned {
  const { host, mesh, prune } = planning;
  const { add, remove } = stepsFor(planning);
  const hostPortsOf = ({ ports }: Published) => readPorts(ports)?.hostPorts;
  const overlapping = ({ ports }: Port) =>
    published.filter((present) => {
      const hostPorts = hostPortsOf(present);
      return hostPorts !== undefined && portsOverlap(hostPorts, ports.hostPorts);
    });
  const kept = new Set<Published>();
  const replaced = new Set<Published>();
  const wanted = host.publish.flatMap((port, at): Planned => {
    const { network, name } = serviceOf(port, mesh);
    const request = { name, network, ports: mappingText(port.ports), masquerade: port.masquerade };
    const setting = portText(request, port.host);
    const target = targetOf(planning, port, setting);
    const same = overlapping(port).find(
      (present) =>
        portText(present, undefined) === portText(request, undefined) &&
        // If the target's name has passed to a new host, the port keeps forwarding to the former host until an admin
        // trusts the new host's key.
        (present.host === target.key ||
          (target.wait && sameName(memberWith(mesh, present.host)?.name ?? "", port.host ?? ""))),
    );
    if (same !== undefined) kept.add(same);
    if (same !== undefined && same.host === target.key) return [];
    const wait = waitForNetwork(planning, network, setting) ?? target.wait;
    if (wait) return [wait];
    for (const present of overlapping(port)) replaced.add(present);
    const binding = typeof target.key === "string" ? { host: target.key } : { mayMove: true };
    return [add(["publish", at], setting, call("PUT /v1/published", { ...request, ...binding, mayBeAbsent: true }))];
  });
  const removed = published.flatMap((present) => {
    const hostPorts = hostPortsOf(present);
    if (hostPorts === undefined || kept.has(present) || !(prune || replaced.has(present))) return [];
    const setting = portText(
      present,
      present.host === null ? undefined : (memberWith(mesh, present.host)?.name ?? present.host),
    );
    return remove(["publish"], setting, call("DELETE /v1/published", { ports: publishedPortsText(hostPorts) }));
  });
  return [...removed, ...wanted];
}

/**
 * Finds the host to which a published port forwards. `key` is its public key, or null if the port may move to any host.
 * If the result has `wait`, the port must not be bound to that key yet.
 */
function targetOf(planning: HostPlanning, { host }: Port, setting: string): { key?: string | null; wait?: Wait } {
  const { file, mesh, name, member } = planning;
  if (host === undefined) return { key: null };
  if (sameName(host, name)) return { key: member.key };
  const identity = findMember(file, mesh, host);
  if (identity.member === undefined)
    return { wait: { waitsFor: host, text: `${name}: ${setting} is pending because ${identity.reason}` } };
  if (identity.isTrusted) return { key: identity.member.key };
  const text = `${name}: ${setting} is pending until an admin trusts ${host} with weave apply --trust ${host}. Then run weave apply on ${name} again`;
  return { key: identity.member.key, wait: { waitsFor: null, text } };
}
