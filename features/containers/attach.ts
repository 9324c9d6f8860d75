/**
 * Attaching containers: addresses from address management first (durable before anything is visible), then the host's
 * interfaces. Both halves may be repeated, so that an attach interrupted anywhere is completed by the next one. A
 * failed attach releases its addresses. One attach or detach of a container at a time.
 *
 * At launch the addresses found on containers' interfaces are claimed before new ones are assigned (adoption.ts). The
 * address of a container that is gone is released after `goneAfterMs`, unless another owner keeps it (`addressOwner`,
 * the API's callers).
 */

import type { AddressRequest } from "../../api/address-notation.ts";
import type {
  AttachRequest as ApiAttachRequest,
  AttachedView,
  ContainerView,
  DetachedView,
} from "../../api/containers.ts";
import { apiError } from "../../api/error.ts";
import type { LabelChange } from "../../api/policy-types.ts";
import { formatCidr } from "../../base/address.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type AttachExtras, attachContainer, detachContainers } from "../../host/attach.ts";
import {
  type Attachment,
  assertRoomForAddresses,
  findAttachment,
  identityOf,
  isInContainer,
  isRuntimeId,
  listAttached,
} from "../../host/attachment.ts";
import { type Container, resolveContainer } from "../../host/container.ts";
import type { KernelChanges } from "../../host/kernel/watch.ts";
import { getLink } from "../../host/netlink/link.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import { assertProtected } from "../../host/protections.ts";
import { atMost, queuesByName, sharedTurns } from "../../host/turns.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import type { AttachHooks, Feature, FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { defaultNetworkName, type Network } from "../networks/network.ts";
import { addressesFor, addressRequestsOf, distinct, giveBack, heldBy, longestOf } from "./address-requests.ts";
import { adoptionOf, claimBorne } from "./adoption.ts";
import { changesOf, interfaceToChange, networkMeant } from "./attach-request.ts";
import { idOf, notAttached } from "./container-id.ts";
import { assertOwnMacs, macFor, takeMac } from "./container-mac.ts";
import { routesOf } from "./container-routes.ts";
import { viewOf, viewOfHeld } from "./container-view.ts";
import { type Described, DescribedInterfaces } from "./described-interfaces.ts";
import {
  changeOfLabels,
  describe,
  descriptionOf,
  forgetDescription,
  labelledIn,
  type Reported,
  settingsIn,
  storeDescription,
} from "./descriptions.ts";
import { routingWarnings } from "./floating.ts";
import { hostOwner, hostsPrefix, isDockers, isHostExposed, isKept, ownerBy } from "./owners.ts";
import { assertOutsideOthers, assertSameNetwork, interfaceFor, ipv6For, placeOf, requestIn } from "./placement.ts";
import type { Settings } from "./settings.ts";

export interface AttachDeps extends FeatureContext {
  readonly networks: Networks;
}

/** A container to be attached, whose id and network namespace are known. */
export interface Joining {
  readonly id: string;
  /** Path of its network namespace. */
  readonly netns: string;
  readonly interface: string;
  /** The name of a network that exists; the default network when absent. */
  readonly network?: string | undefined;
  readonly addressRequests: readonly AddressRequest[];
  /** With prefix length. Default: the mesh's IPv6 addresses for its IPv4 addresses. */
  readonly ipv6?: readonly string[] | undefined;
  /** The router's when absent. */
  readonly mtu?: number | undefined;
  readonly extras?: AttachExtras & {
    readonly mac?: string | undefined;
    /** For NetworkPolicy. A Kubernetes pod gets its labels from the API server. */
    readonly labelled?: LabelChange | undefined;
  };
}

export interface AttachOptions {
  readonly mtu: number;
  /** The bridge's. */
  readonly mac: string;
}

export interface Containers extends Feature {
  attach(request: ApiAttachRequest, signal?: AbortSignal): Promise<AttachedView>;
  /** The same for callers that know the container's id and namespace. */
  join(joining: Joining, signal?: AbortSignal): Promise<Attachment>;
  /**
   * Applies the labels of a container to one of its interfaces, and opens a port that `isPending` closed.
   * @throws as `DescribedInterfaces.apply`
   */
  describe(owner: AddressOwner, container: Reported | Container, changes?: Settings): Promise<Described>;
  /** Docker starts the container of this closed port before it reports its labels. */
  holdRoutes(attachment: Attachment): Promise<void>;
  detach(container: string, interfaceName: string | undefined, network?: string): Promise<DetachedView>;
  /** Its runtime gave it another MAC, which must not be another container's here. @throws CONTAINER_UNKNOWN, MAC_TAKEN */
  takeMac(owner: AddressOwner, mac: string): Promise<void>;
  /** Removes one interface of a container, with its addresses. A missing interface is not an error. */
  leave(owner: AddressOwner): Promise<void>;
  /** The same, and the addresses stay the owner's. */
  unplug(owner: AddressOwner): Promise<void>;
  /** Releases the addresses of a container that has no interface any more. */
  releaseIfGone(owner: AddressOwner): Promise<void>;
  list(): Promise<readonly ContainerView[]>;
  /**
   * Repeats refused claims, adds IPv6 addresses to containers that are older than
   * the ring, and releases the addresses of containers that are gone. Reads the kernel only when it changed.
   */
  sweep(changed: Pick<KernelChanges, "interfaces">): Promise<void>;
}

/** A container that restarts within this time gets its address back. */
export const goneAfterMs: Millis = 60_000;
const sweepEveryMs: Millis = 20_000;
/** Containers that are attached or detached at a time: more only make each other, and the router, wait. */
const changesAtOnce = 6;
/** Each release is a request, and the router accepts 1,024 at a time. */
const releasesAtOnce = 256;
/** On a host where containers leave all the time, a sweep must still end. */
const readsMax = 5;

export function containersOf(deps: AttachDeps, options: AttachOptions): Containers {
  const oneAtATime = queuesByName();
  /** By the container's id, because its interfaces share one description. Always taken before `oneAtATime`. */
  const byDescription = queuesByName();
  const inKernel = atMost(changesAtOnce);
  const missingSince = new Map<string, Millis>();
  const adoption = adoptionOf(deps);
  /** The IPv6 addresses that we last tried to give to each attached owner. */
  const ipv6Tried = new Map<string, string>();
  /** The attachments at the last reading of the kernel. */
  let swept: readonly Attachment[] = [];
  /** Interfaces taken away so far. */
  let departures = 0;

  /** Attached while there was no ring, or under another mesh's prefix. Tried once; a container may be gone meanwhile. */
  async function giveIpv6(attachment: Attachment, prefix: Uint8Array | undefined): Promise<void> {
    const { containerId, interface: name, addresses, ipv6 } = attachment;
    const due = ipv6For(prefix, addresses).join();
    const owner = { container: containerId, interface: name };
    // The CNI configuration decides which addresses it gets.
    if (attachment.tag !== undefined) return;
    if (due === "" || due === ipv6.join() || ipv6Tried.get(nameOf(owner)) === due) return;
    ipv6Tried.set(nameOf(owner), due);
    await oneAtATime(containerId, async () => {
      const { netns } = await resolveContainer(containerId);
      const now = (await listAttached()).find((one) => isOf(one, owner));
      const mtu = (await getLink(name, netns))?.mtu ?? options.mtu;
      if (now === undefined) return;
      const request = { ...now, netns, ipv6: ipv6For(prefix, now.addresses), mtu };
      // Policies must apply to the new addresses first.
      await prepare(request, undefined);
      await attachContainer(request);
      deps.event(event("info", "ipv6-given", { container: containerId, interface: name }));
    }).catch((error: Error) => {
      deps.event(event("info", "ipv6-not-given", { container: containerId, interface: name, reason: error.message }));
    });
  }

  /** Before an interface is created: the host's devices fit the mesh's mode, and all rules for the container are in force. */
  const prepare: AttachHooks["beforeAttach"] = async (container, signal) => {
    await deps.datapath.changedOver();
    await deps.hooks.beforeAttach(container, signal);
    assertProtected();
  };

  const described = new DescribedInterfaces(deps, prepare);

  function join(joining: Joining, signal?: AbortSignal): Promise<Attachment> {
    return deps.networks.during(joining.network ?? defaultNetworkName, (network) => joinTo(network, joining, signal));
  }

  async function joinTo(network: Network, joining: Joining, signal: AbortSignal | undefined): Promise<Attachment> {
    const { id, netns } = joining;
    const addressRequests = joining.addressRequests.map((requested) => requestIn(network, requested));
    const owner: AddressOwner = { container: id, interface: joining.interface };
    const isAbandoned = () => signal?.aborted === true;
    return oneAtATime(id, async () => {
      const known = await heldBy(deps.request, owner);
      // Most containers are new, so avoid asking the kernel about them.
      const isKnown = known.length > 0 || swept.some((one) => isOf(one, owner));
      const name = { containerId: id, interface: owner.interface };
      const existing = isKnown ? await findAttachment(name) : undefined;
      if (existing !== undefined) assertSameNetwork(existing, network);
      else for (const requested of addressRequests) assertOutsideOthers(network, requested, deps.networks.usedHere());
      if (existing !== undefined) await claimBorne(deps, owner, existing.addresses, signal);
      const before = existing === undefined ? known : await heldBy(deps.request, owner);
      const present = distinct([...(existing?.addresses ?? []), ...before]);
      assertRoomForAddresses(
        owner.container,
        owner.interface,
        [...present.map(formatCidr), ...longestOf(addressRequests, present, network.subnet)],
        joining.extras?.allowed ?? existing?.allowed,
        network.number,
      );
      const wanted = await addressesFor(deps.request, { owner, before }, addressRequests, signal);
      try {
        // A caller that went away would never learn of the attachment.
        if (isAbandoned()) throw apiError("API_TIMEOUT", "the caller went away");
        const addresses = distinct([...(existing?.addresses ?? []), ...wanted]);
        const request = {
          tag: existing?.tag,
          masquerade: existing?.masquerade,
          usesRoutes: existing?.usesRoutes,
          isPending: existing?.isPending,
          ...joining.extras,
          allowed: joining.extras?.allowed ?? existing?.allowed,
          // Chosen here, because the container's link-local address follows from it.
          mac: joining.extras?.mac ?? existing?.mac ?? macFor(deps.ipam(), addresses),
          netns,
          ...name,
          mtu: joining.mtu ?? options.mtu,
          network: network.number,
          ...placeOf(deps.ipam(), addresses, joining.ipv6),
        };
        assertOwnMacs(deps.ipam(), request);
        if (request.isPending) await described.close([name]);
        await prepare(request, signal);
        const attachment = await inKernel(() => attachContainer(request));
        // Clean up within the container's turn, because the next operation belongs to another caller.
        if (isAbandoned() && existing === undefined) {
          await remove(owner);
          throw apiError("API_TIMEOUT", "the caller went away");
        }
        return attachment;
      } catch (error) {
        if (existing === undefined) deps.hooks.afterDetach(name);
        if (existing === undefined)
          await described.forget(owner).catch(() => ignoreError("cleanup-after-failed-attach"));
        await giveBack(
          deps.request,
          owner,
          wanted.filter((cidr) => !before.some((kept) => kept.address === cidr.address)),
        );
        throw error;
      }
    });
  }

  /** Call it in the containers' turns, like the next two functions. */
  async function unplugAll(owners: readonly AddressOwner[]): Promise<void> {
    for (const owner of owners) adoption.forget(owner);
    const gone = owners.map((owner) => ({ containerId: owner.container, interface: owner.interface }));
    await inKernel(() => detachContainers(gone));
    // Without a wait in between, so that each feature computes its rules once.
    for (const one of gone) deps.hooks.afterDetach(one);
    for (const owner of owners) {
      await described.forget(owner);
      // Only a runtime's id means the same container later.
      if (!isRuntimeId(owner.container)) forgetDescription(deps.store, owner.container);
    }
    departures++;
    const names = new Set(owners.map(nameOf));
    swept = swept.filter((one) => !names.has(nameOf(ownerBy(one))));
  }

  async function unplug(owner: AddressOwner): Promise<void> {
    await unplugAll([owner]);
    await deps.networks.prune();
  }

  async function remove(owner: AddressOwner): Promise<void> {
    await unplug(owner);
    await deps.request({ kind: "release", owner, address: undefined });
  }

  /** Each waits for `releaseMissing` in its container's turn. */
  const missing: AddressOwner[] = [];
  /** One run for many, because a change of the rules takes time for each container. The networks' own sweep prunes. */
  const releaseMissing = sharedTurns(async () => {
    const gone: AddressOwner[] = [];
    for (const owner of missing.splice(0))
      if (!(await isInContainer(owner.container, owner.interface))) gone.push(owner);
    if (gone.length === 0) return;
    await unplugAll(gone);
    await Promise.all(gone.map((owner) => deps.request({ kind: "release", owner, address: undefined })));
    for (const owner of gone)
      deps.event(event("info", "container-gone", { container: owner.container, interface: owner.interface }));
  });

  /** Makes an interface of `weave attach`, or changes one. */
  async function attachInterface(
    container: Container,
    network: Network,
    request: ApiAttachRequest,
    signal?: AbortSignal,
  ) {
    const { id, netns } = container;
    const changes = changesOf(request);
    const description = container.labels && (await describe(deps.store, container, changes));
    const settings = description ? settingsIn(description) : changes;
    const routes = network.number === defaultNetwork ? settings.routes : undefined;
    const labelled = description
      ? labelledIn(description)
      : changeOfLabels(request.container.split("/").at(-1) ?? "", changes);
    const extras = { labelled, allowed: settings.allowed, ...routesOf({ routes }) };
    const name = request.interface ?? interfaceFor(network);
    const addressRequests = addressRequestsOf(request.addresses ?? []);
    const joining = { id, netns, interface: name, network: network.name, addressRequests, mtu: request.mtu, extras };
    const attachment = await join(joining, signal);
    if (description) storeDescription(deps.store, description, await listAttached());
    const labelNames = request.names === undefined ? (settings.names ?? []) : [];
    const warnings = [
      ...(await deps.hooks.afterAttach(container, attachment, request.names)),
      ...(labelNames.length === 0
        ? []
        : await deps.hooks.afterAttach(container, attachment, labelNames, { formerAliases: [] })),
    ];
    return { attachment, warnings };
  }

  /**
   * Reads the containers' interfaces into `swept`. If a container leaves during the read, the list may still contain it, and
   * the sweep would claim its address again. So the read is repeated in that case.
   */
  async function readAttachments(): Promise<void> {
    for (let attempt = 0; attempt < readsMax; attempt++) {
      const departuresBefore = departures;
      swept = await listAttached();
      if (departures === departuresBefore) return;
    }
  }

  function view(attachment: Attachment): ContainerView {
    const description = descriptionOf(deps.store, attachment);
    return {
      ...viewOf(attachment, deps.networks),
      ...(description && { id: description.id, name: description.name }),
      interface: described.nameInside(attachment),
    };
  }

  const containers: Containers = {
    name: "containers",
    tasks: [{ everyMs: sweepEveryMs, run: (changed) => containers.sweep(changed) }],

    async attach(request, signal) {
      const container = await resolveContainer(request.container);
      const network = await networkMeant(deps.networks, container, request);
      // Refuses routes that are wrong, or on a separate network.
      routesOf({ ...request, network: network.name });
      const existing = await interfaceToChange(deps.store, container, network, request);
      const { attachment, warnings } = await (existing === undefined
        ? byDescription(container.id, () => attachInterface(container, network, request, signal))
        : containers.describe(ownerBy(existing.attachment), existing.container, changesOf(request)));
      return { ...view(attachment), warnings: [...warnings, ...routingWarnings(attachment, deps.ipam())] };
    },

    join,
    describe: (owner, container, changes) =>
      byDescription(container.id, () => oneAtATime(owner.container, () => described.apply(owner, container, changes))),
    holdRoutes: (attachment) => described.holdRoutes(attachment),

    async detach(text, interfaceName, networkName) {
      const network = networkName === undefined ? undefined : deps.networks.get(networkName);
      const id = text.startsWith(hostsPrefix) ? text : await idOf(text, await listAttached(), deps.ipam());
      if (id.startsWith(hostsPrefix)) {
        const reason = `${id} is this host, not a container; weave hide removes its addresses`;
        throw apiError("EXPOSE_REFUSED", reason, { container: id });
      }
      return oneAtATime(id, async () => {
        // Read in our turn: an attach may have been under way when we were asked.
        const own = (await listAttached()).filter((one) => one.containerId === id);
        const isOnNetwork = (name: string) => {
          const found = own.find((one) => one.interface === name);
          return network === undefined || (found ? found.network === network.number : name === interfaceFor(network));
        };
        const isMeant = (container: string, name: string) =>
          container === id && (interfaceName === undefined || name === interfaceName) && isOnNetwork(name);
        const interfaces = own.map((one) => one.interface).filter((name) => isMeant(id, name));
        const owned = deps.ipam().allocations.filter(({ owner }) => isMeant(owner.container, owner.interface));
        const names = new Set([...interfaces, ...owned.map(({ owner }) => owner.interface)]);
        for (const name of names) await remove({ container: id, interface: name });
        if (names.size === 0) throw notAttached(text, interfaceName, networkName);
        if (!(await listAttached()).some((one) => identityOf(one) === identityOf({ containerId: id })))
          forgetDescription(deps.store, id);
        const released = owned.flatMap(({ addresses }) => addresses.map(formatCidr));
        return { id, interface: [...names].join(","), released };
      });
    },

    takeMac: (owner, mac) => oneAtATime(owner.container, () => takeMac({ ...deps, prepare }, owner, mac)),
    leave: (owner) => oneAtATime(owner.container, () => remove(owner)),
    unplug: (owner) => oneAtATime(owner.container, () => unplug(owner)),
    releaseIfGone: (owner) =>
      oneAtATime(owner.container, () => {
        missing.push(owner);
        return releaseMissing();
      }),

    async list() {
      const attached = await listAttached();
      const gone = deps.ipam().allocations.filter(({ owner }) => !attached.some((one) => isOf(one, owner)));
      const listed = gone.filter(({ owner }) => owner.container !== hostOwner.container || isHostExposed(deps.store));
      return [...attached.map(view), ...listed.map((one) => viewOfHeld(one, options.mac, deps.networks))];
    },

    async begin(attached) {
      swept = attached;
      adoption.reconcile(attached);
      const pending = attached.filter(({ isPending }) => isPending);
      await described.close(pending);
      for (const one of pending) if (isDockers(ownerBy(one))) await described.holdRoutes(one);
    },

    warnings: () => [...adoption.warnings(), ...described.warnings()],

    async sweep(changed) {
      if (changed.interfaces) await readAttachments();
      const attached = swept;
      adoption.reconcile(attached);
      const here = new Set(attached.map((one) => nameOf({ container: one.containerId, interface: one.interface })));
      for (const name of ipv6Tried.keys()) if (!here.has(name)) ipv6Tried.delete(name);
      const { ipv6Prefix, mode } = deps.ipam();
      if (mode === "bridged") for (const attachment of attached) await giveIpv6(attachment, ipv6Prefix);
      const now = deps.clock.now();
      const owners = deps.ipam().allocations.map(({ owner }) => owner);
      // An interface that Docker brought back while no router was there is not in its container.
      const inside = new Set(attached.filter(({ waits }) => !waits).map((one) => nameOf(ownerBy(one))));
      const gone = owners.filter((owner) => !isKept(owner) && !inside.has(nameOf(owner)));
      const names = new Set(gone.map(nameOf));
      for (const name of missingSince.keys()) if (!names.has(name)) missingSince.delete(name);
      for (const name of names) if (!missingSince.has(name)) missingSince.set(name, now);
      const due = gone.filter((owner) => now - (missingSince.get(nameOf(owner)) ?? now) >= goneAfterMs);
      while (due.length > 0)
        await Promise.all(due.splice(0, releasesAtOnce).map((owner) => containers.releaseIfGone(owner)));
    },
  };
  return containers;
}

function isOf(attachment: Attachment, owner: AddressOwner): boolean {
  return attachment.containerId === owner.container && attachment.interface === owner.interface;
}

function nameOf(owner: AddressOwner): string {
  return `${owner.container}\0${owner.interface}`;
}
