/**
 * The life cycle of a container's ports, and the only code that writes rows
 * (features/containers/README.md#the-endpoint-machine). Pure: each function yields effects, and `machine.ts` runs one
 * of them at a time for each container.
 *
 * From `docker run` to the first packet:
 *
 * 1. Docker asks for an interface, and does not say for which container. `attach` creates it with a closed port:
 *    *allocated*, *plugged*.
 * 2. Docker calls `Join`, during which the adapter finds the container's labels. `report` applies them: *enforced*,
 *    *open*.
 * 3. Docker adds a port on docker_gwbridge, which stays blocked until `reportEgress` has taken it through the same
 *    phases.
 * 4. Docker announces the start. A second `report` records where the interface is, and the container's names and
 *    health.
 *
 * podman's labels come only after the start, so it has steps 1 and 4, and step 4 opens the port. CNI and `weave attach`
 * know the labels from the beginning. For them, `attach` creates the veth pair last, when the policies are in force, so
 * the port never has to be blocked: *allocated*, *enforced*, *open*.
 *
 * A change is *proposed* to the features first, and *committed* to the row's file when their rules are in force. A
 * failure and a crash both lead back to the committed rows. Only two things stay after a failure: the facts that a
 * runtime has reported, and the container's routes that lead to its closed port (`routeIntoClosedPort`).
 */
import { isDeepStrictEqual } from "node:util";
import { apiError } from "../../../api/error.ts";
import type { Cidr } from "../../../base/address.ts";
import { ignoreError } from "../../../base/ignored-errors.ts";
import { pushAll } from "../../../base/lists.ts";
import { event } from "../../../base/machine.ts";
import {
  dockerPartOf,
  isClosed,
  type Phase,
  sandboxOf,
  sharedContainerId,
  startsClosed,
} from "../../../host/containers/attachment.ts";
import { portIdentityOf } from "../../../host/containers/port.ts";
import { defaultNetwork } from "../../../host/devices/network-devices.ts";
import { destinationsOf, routesNeedDefaultNetwork } from "../container-routes.ts";
import { effectiveSettings, labelledIn, type Reported } from "../descriptions.ts";
import { asStored, type EndpointRow, rowFacts, withNames } from "../endpoint-row.ts";
import type { Rows } from "../endpoint-table.ts";
import { withLabels } from "../labelled.ts";
import { type AddressOwner, ownerBy, portOf } from "../owners.ts";
import { requestIn } from "../placement.ts";
import { assertPublishable, displayName, recordEntriesOf } from "../record-entry.ts";
import type { ContainerSettings } from "../settings.ts";
import { type Effects, effect, type Steps } from "./effects.ts";
import type {
  Attach,
  ChangeNames,
  Detach,
  Joining,
  Observed,
  ReportEgress,
  ReportRequest,
  Sweep,
  TakeMac,
} from "./requests.ts";

/**
 * Creates an interface, or changes an existing one. A repeated attach completes an interrupted one. After a failure,
 * the newly allocated addresses are released.
 */
export function* attach(rows: Rows, request: Attach): Steps<EndpointRow> {
  const { joining, network, namespace } = request;
  const owner = { container: joining.id, interface: joining.interface };
  const port = portOf(owner);
  // First remove a stale row, because an id that names a network namespace may refer to a new namespace by now.
  yield* sweep(rows, { kind: "sweep", owners: [owner], releasesAddresses: false });
  const existing = rows.get(port);
  // Docker and podman never change an interface, so this is a repeated call. Carrying it out would undo what the labels
  // have added since, such as the container's routes, while the port is open.
  const isInOtherNamespace = namespace !== undefined && existing?.inside?.identity !== namespace.identity;
  if (existing?.network === network.number && startsClosed(joining) && !isInOtherNamespace) return existing;
  const heldBefore = yield* effect("checkAddresses", request, existing);
  const granted: Cidr[] = [];
  try {
    for (const requested of joining.addressRequests)
      pushAll(granted, yield* effect("allocate", owner, requestIn(network, requested), joining.leaseKey));
    yield* effect("checkCaller");
    const key = { containerId: joining.id, interface: joining.interface, hostInterface: port };
    const facts = rowFacts(rows.ofContainer(key)[0] ?? { name: sharedContainerId(key) });
    const row: EndpointRow = {
      ...(existing ?? { ...key, ...facts, phase: "allocated", network: network.number, names: [] }),
      ...(yield* effect("place", joining, distinct([...(existing?.addresses ?? []), ...granted]), existing?.mac)),
      runtime: joining.runtime ?? existing?.runtime,
      inside: namespace && { name: joining.interface, ...namespace },
      allowed: joining.extras?.allowed ?? existing?.allowed,
      ...joining.spec,
      ...withLabels(facts, joining.labelled),
    };
    recordEntriesOf(row).forEach(assertPublishable);
    yield* effect("checkMacs", row);
    yield* effect("admit", row);
    yield* change(rows, [row], existing ? plugAgain(row, joining, existing) : plugNew(row, joining));
    // Configure the container only after the commit, because the interface has its new addresses even if this step
    // fails.
    if (existing?.inside) yield* effect("configure", port);
    return rows.get(port) as EndpointRow;
  } catch (error) {
    // A veth pair that could not be removed keeps its addresses, until a sweep succeeds.
    const kept = [...heldBefore, ...(rows.get(port)?.addresses ?? [])];
    for (const { address } of distinct(granted))
      if (!kept.some((cidr) => cidr.address === address)) yield* cleanUp(effect("release", owner, address));
    throw error;
  }
}

function* plugNew(row: EndpointRow, joining: Joining): Steps<readonly EndpointRow[]> {
  if (startsClosed(row)) yield* effect("updateClosedPorts");
  // Enforce the rules even while the labels are unknown, so that a host unable to do so admits no container.
  yield* effect("enforce", row);
  if (!startsClosed(row)) yield* effect("advance", inPhase("enforced", [row]));
  yield* effect("publish", row);
  const plugged = { ...row, ...(yield* effect("plug", row, joining, undefined)) };
  if (row.inside) yield* effect("configure", row.hostInterface);
  yield* effect("checkCaller");
  return inPhase(startsClosed(row) ? "plugged" : "open", [plugged]);
}

/** Changes an interface that exists. Its port keeps its phase. */
function* plugAgain(row: EndpointRow, joining: Joining, before: EndpointRow): Steps<readonly EndpointRow[]> {
  yield* effect("enforce", row);
  yield* effect("publish", row);
  return [{ ...row, ...(yield* effect("plug", row, joining, before)) }];
}

/**
 * Records the facts that a runtime reports about a container, and applies its labels. If the labels are refused, a
 * closed port stays closed, and an open port keeps its earlier settings.
 */
export function* report(rows: Rows, { ports, container, netns, changes }: ReportRequest): Steps {
  const present = () => presentRows(rows, Object.keys(ports));
  const awaited = present().filter((row) => row.inside === undefined && sandboxOf(row) !== undefined);
  const found = netns && awaited.length > 0 ? yield* effect("findInside", netns, awaited) : undefined;
  const insideOf = (row: EndpointRow) => {
    // Replace the namespace path from podman's plugin, which was valid only while the plugin's process ran.
    if (netns && row.inside && row.runtime?.kind === "podman") return { ...row.inside, netns };
    return row.inside ?? found?.get(row.hostInterface);
  };
  const observed = present().map((row) =>
    withObserved({ ...row, inside: insideOf(row) }, ports[row.hostInterface] ?? {}),
  );
  yield* effect("propose", withSiblings(rows, observed));
  try {
    // Fail if a running container's interface was not found. The container's routes cannot be set then, and its port
    // must not open without them.
    if (netns !== undefined && observed.some(({ inside }) => inside === undefined))
      throw apiError("CONTAINER_UNKNOWN", "the router cannot find the container's interface. Restart the container");
    if (container !== undefined && observed.length > 0) yield* applyLabels(rows, present(), container, changes);
  } finally {
    yield* effect("commit", withSiblings(rows, present()));
  }
}

function* applyLabels(
  rows: Rows,
  before: readonly EndpointRow[],
  container: Reported,
  changes?: ContainerSettings,
): Steps {
  const described = yield* effect("describe", container, changes);
  const wanted = before.map((row) => withDescription(rows, row, container, described));
  const isOpening = wanted.some(isClosed);
  if (!isOpening && changes === undefined && isDeepStrictEqual(wanted.map(asStored), before)) return;
  const running = wanted.filter((row) => isClosed(row) && row.inside);
  for (const row of running) yield* routeIntoClosedPort(rows, row);
  const isOnDefaultNetwork = withSiblings(rows, wanted).some(({ network }) => network === defaultNetwork);
  if (running.length > 0 && effectiveSettings(described.description).routes?.length && !isOnDefaultNetwork)
    throw routesNeedDefaultNetwork(container.name);
  for (const row of wanted) {
    // Check that the row can be published in the host's record. Leave out the DNS names from the runtime, because it
    // is too late to refuse those. The host's record warns if they exceed a limit.
    recordEntriesOf({ ...row, names: withNames(row, "runtime", []) }).forEach(assertPublishable);
    yield* effect("checkLease", row);
    yield* effect("admit", row);
  }
  yield* change(rows, wanted, enforceLabels(wanted));
  // The rows are already committed as open, so if the kernel refuses this change, the reconciler retries it.
  if (isOpening) yield* effect("updateClosedPorts");
}

/**
 * Gives a running container the routes of its labels, even if the labels are then refused. Its packets to those
 * networks are then dropped at the closed port, and do not leave by another interface.
 */
function* routeIntoClosedPort(rows: Rows, { hostInterface: port, routes, inside, runtime }: EndpointRow): Steps {
  if (routes === undefined || inside === undefined) return;
  yield* effect("propose", [{ ...(rows.get(port) as EndpointRow), routes }]);
  yield* effect("configure", port);
  // Drop the container's first packets. They are queued at Docker's egress interface, and would leave by it as soon as
  // it opens.
  if (runtime?.kind === "docker") yield* effect("dropWaitingPackets", inside.netns);
}

function* enforceLabels(wanted: readonly EndpointRow[]): Steps<readonly EndpointRow[]> {
  for (const row of wanted) yield* effect("enforce", row);
  yield* effect("advance", inPhase("enforced", wanted.filter(isClosed)));
  for (const row of wanted) {
    yield* effect("publish", row);
    if (row.inside) yield* effect("configure", row.hostInterface);
    yield* effect("lease", row);
  }
  return inPhase("open", wanted);
}

/**
 * Records the container's port on docker_gwbridge, and enforces its policies there. The caller has blocked that port,
 * and unblocks it when the row shows it as open.
 */
export function* reportEgress(rows: Rows, { port, found }: ReportEgress): Steps {
  const [row] = presentRows(rows, [port]);
  if (row === undefined) return;
  if (found === undefined) return yield* effect("commit", [{ ...row, egressInterface: undefined }]);
  // Nothing to do if the egress port is open already. The row may have inherited it from another row of its container
  // after the caller read the row.
  if (row.egressInterface?.port === found.port && row.egressInterface.phase === "open") return;
  // Keep the egress port blocked until its addresses and the container's labels are known, because policies need both.
  // It also waits until the container has its routes.
  if (found.addresses.length === 0 || row.phase !== "open" || mayLackRoutes(rows, row))
    return yield* effect("commit", [{ ...row, egressInterface: { ...found, addresses: [], phase: "plugged" } }]);
  const withEgress = (phase: Phase) => ({ ...row, egressInterface: { ...found, phase } });
  function* enforceEgress(): Steps<readonly EndpointRow[]> {
    yield* effect("enforce", withEgress("plugged"));
    yield* effect("advance", [withEgress("enforced")]);
    yield* effect("publish", withEgress("enforced"));
    return [withEgress("open")];
  }
  yield* change(rows, [withEgress("plugged")], enforceEgress());
}

/**
 * Whether the container's labels name routes that it may not have, so that their packets would leave by the egress
 * interface. The routes come with the labels of its interface on the network `weave`. Docker's API may answer during
 * the `Join` call of another network and not during that one, whichever comes first.
 */
function mayLackRoutes(rows: Rows, row: EndpointRow): boolean {
  if (!row.description || !effectiveSettings(row.description).routes?.length) return false;
  const onWeave = rows.all().filter((other) => sandboxOf(other) === sandboxOf(row) && other.network === defaultNetwork);
  // A starting container has yet to join `weave`. A running one has left it, and its routes have no effect.
  return onWeave.length === 0 ? row.inside === undefined : onWeave.some(isClosed);
}

/** Records the MAC that the runtime has set on an interface. @throws CONTAINER_UNKNOWN, MAC_TAKEN */
export function* takeMac(rows: Rows, { owner, mac }: TakeMac): Steps {
  const { container, interface: name } = owner;
  const [before] = presentRows(rows, [portOf(owner)]);
  if (before === undefined) throw apiError("CONTAINER_UNKNOWN", `${container} has no interface ${name}`, { container });
  if (before.mac === mac) return;
  const holder = rows.all().find((row) => row.mac === mac && row.network === before.network)?.containerId;
  if (holder !== undefined) {
    const text = `${container} and ${holder} have the same MAC address ${mac}; change one of them`;
    throw apiError("MAC_TAKEN", text, { container, mac });
  }
  const row = { ...before, mac };
  // Enforce the policies again, because they match the container's link-local address, which is derived from its MAC.
  function* enforceMac(): Steps<readonly EndpointRow[]> {
    yield* effect("enforce", row);
    return yield* published([row]);
  }
  yield* effect("checkMacs", row);
  yield* change(rows, [row], enforceMac());
  yield* effect("log", event("info", "mac-changed", { container, interface: name, mac }));
}

export function* changeNames(rows: Rows, { ports, namesFor }: ChangeNames): Steps {
  const wanted = presentRows(rows, ports).map((row) => ({ ...row, names: namesFor(row) }));
  for (const row of wanted) recordEntriesOf(row).forEach(assertPublishable);
  yield* change(rows, wanted, published(wanted));
}

function* published(wanted: readonly EndpointRow[]): Steps<readonly EndpointRow[]> {
  for (const row of wanted) yield* effect("publish", row);
  return wanted;
}

export function* detach(rows: Rows, { owner, keepsAddresses }: Detach): Steps {
  yield* unplug(rows, [owner]);
  if (!keepsAddresses) yield* effect("release", owner);
}

export function* sweep(rows: Rows, { owners, releasesAddresses }: Sweep): Steps {
  const gone: AddressOwner[] = [];
  const stopped: EndpointRow[] = [];
  for (const owner of owners) {
    const row = rows.get(portOf(owner));
    if (row === undefined && !releasesAddresses) continue;
    const location = row?.phase === "leaving" ? "gone" : yield* effect("locatePort", portOf(owner));
    const docker = row && dockerPartOf(row);
    if (location === "gone" || (location === "in the host" && releasesAddresses)) gone.push(owner);
    // Docker has stopped the container and moved its interface back to the host. Keep the row, because Docker may still
    // ask for the interface's removal.
    else if (location === "in the host" && row?.inside && docker)
      stopped.push({ ...row, inside: undefined, runtime: { ...docker, sandbox: undefined } });
  }
  const plugged = gone.filter((owner) => rows.get(portOf(owner)) !== undefined);
  if (plugged.length > 0) yield* unplug(rows, plugged);
  for (const owner of releasesAddresses ? gone : []) {
    yield* effect("release", owner);
    yield* effect("log", event("info", "container-gone", { ...owner }));
  }
  // Write last, so that a full disk does not keep the other containers' rows.
  if (stopped.length > 0) yield* effect("commit", stopped);
}

/**
 * Removes the veth pairs first and then the rows, so that no port outlives its rules. After a failure the rows stay in
 * the phase *leaving*, for the next sweep.
 */
function* unplug(rows: Rows, owners: readonly AddressOwner[]): Steps {
  const leaving = owners.flatMap((owner) => rows.get(portOf(owner)) ?? []);
  yield* effect("advance", inPhase("leaving", leaving));
  yield* effect("unplug", owners);
  yield* effect("remove", owners.map(portOf));
  if (leaving.some(startsClosed)) yield* cleanUp(effect("updateClosedPorts"));
}

/**
 * Proposes `wanted`, runs `steps`, and commits the rows that they return. After a failure new interfaces are gone, and
 * all other rows are as before.
 */
function* change(rows: Rows, wanted: readonly EndpointRow[], steps: Steps<readonly EndpointRow[]>): Steps {
  const proposed = withSiblings(rows, wanted);
  const before = proposed.flatMap(({ hostInterface }) => rows.get(hostInterface) ?? []);
  const newSources = wanted.flatMap((to) => {
    const from = rows.get(to.hostInterface);
    return from && !isDeepStrictEqual(portIdentityOf(from), portIdentityOf(to)) ? { from, to } : [];
  });
  yield* effect("propose", proposed);
  try {
    const done = yield* steps;
    // Let a port use new source addresses only now, when the policies cover them.
    for (const { from, to } of newSources) yield* effect("changePortIdentity", from, to);
    yield* effect("commit", withSiblings(rows, done));
  } catch (error) {
    for (const { from, to } of newSources) yield* cleanUp(effect("changePortIdentity", to, from));
    const added = wanted.filter(({ phase }) => phase === "allocated");
    if (added.length > 0) yield* cleanUp(unplug(rows, added.map(ownerBy)));
    yield* effect("propose", before);
    for (const row of before) yield* cleanUp(effect("publish", row));
    throw error;
  }
}

/**
 * Runs clean-up steps and ignores their errors, so that the caller sees the original failure. Sweeps and the reconciler
 * finish what is left.
 */
function* cleanUp(steps: Steps): Steps {
  try {
    yield* steps;
  } catch {
    ignoreError("clean-up-is-left-to-sweep");
  }
}

/** The rows of these ports, without those that are leaving. */
function presentRows(rows: Rows, ports: readonly string[]): readonly EndpointRow[] {
  return ports.flatMap((port) => rows.get(port) ?? []).filter(({ phase }) => phase !== "leaving");
}

function inPhase(phase: Phase, rows: readonly EndpointRow[]): readonly EndpointRow[] {
  return rows.map((row) => ({ ...row, phase }));
}

/** Returns the changed rows of one container, plus its other rows updated to the same `ContainerFacts`. */
function withSiblings(rows: Rows, changed: readonly EndpointRow[]): readonly EndpointRow[] {
  // Prefer a row with a description, because a Docker row gets its `ContainerFacts` only with the container's labels.
  const source = changed.find(({ description }) => description !== undefined) ?? changed[0];
  if (source === undefined) return [];
  const ports = new Set(changed.map(({ hostInterface }) => hostInterface));
  const siblings = rows.ofContainer(source).filter((row) => !ports.has(row.hostInterface) && row.phase !== "leaving");
  return [...changed, ...siblings.map((row) => ({ ...row, ...rowFacts(source) }))];
}

function withObserved(row: EndpointRow, { runtimeNames, sandbox, rivals, ...facts }: Observed): EndpointRow {
  const docker = dockerPartOf(row);
  return {
    ...row,
    ...facts,
    ...(runtimeNames && { names: withNames(row, "runtime", runtimeNames) }),
    ...(docker && rivals && { runtime: { ...docker, rivals } }),
    ...(docker && sandbox && { runtime: { ...docker, sandbox, rivals: undefined }, inside: undefined }),
  };
}

function withDescription(
  rows: Rows,
  row: EndpointRow,
  container: Reported,
  { description, aliases }: ReturnType<Effects["describe"]>,
): EndpointRow {
  const { allowed = row.allowed, routes = [] } = effectiveSettings(description);
  const docker = dockerPartOf(row);
  const destinations = row.network === defaultNetwork ? routes.flatMap(destinationsOf) : [];
  // Until the container runs, Docker adds the routes itself, from our response to `Join`. Record them in the sandbox.
  const sandbox = docker?.sandbox && {
    ...docker.sandbox,
    routes: [...new Set([...docker.sandbox.routes, ...(row.inside ? [] : destinations)])],
  };
  const siblings = rows.ofContainer({ containerId: container.id });
  // Copy the egress interface into every row of the container's namespace (sandbox), so that policies still apply to
  // that interface whichever network the container leaves.
  const withEgress = siblings.find(
    (sibling) => sibling.egressInterface?.phase === "open" && sandboxOf(sibling) === sandboxOf(row),
  );
  return {
    ...row,
    ...(docker && { runtime: { ...docker, container: container.id, sandbox } }),
    ...(docker?.sandbox && withEgress && { egressInterface: withEgress.egressInterface }),
    // A new interface inherits the container's health, so that connecting another network does not make an unhealthy
    // container look healthy.
    ...(!row.inside && { isUnhealthy: siblings.find(({ inside }) => inside)?.isUnhealthy }),
    name: displayName(container.name),
    description,
    ...withLabels(row, labelledIn(description)),
    isInternal: container.isInternal ?? row.isInternal,
    allowed,
    routes: destinations.length > 0 ? destinations : undefined,
    names: withNames(row, "settings", aliases),
  };
}

function distinct(addresses: readonly Cidr[]): readonly Cidr[] {
  return [...new Map(addresses.map((cidr) => [cidr.address, cidr])).values()];
}
