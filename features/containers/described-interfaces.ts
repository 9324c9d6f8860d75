/**
 * Applies a container's description to an interface that its runtime made: labels for policies, floating addresses, routes and
 * names. The port stays closed until that has succeeded (decision 0079).
 */

import { apiError } from "../../api/error.ts";
import { event } from "../../base/machine.ts";
import { changeRecord, interfacesIn, routeThroughHost } from "../../host/attached-interface.ts";
import { type Attachment, encodeAlias, findAttachment, hostInterfaceName, identityOf } from "../../host/attachment.ts";
import type { Container } from "../../host/container.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { AttachHooks, FeatureContext } from "../feature.ts";
import { ClosedPorts } from "./closed-ports.ts";
import { destinationsOf, routesNeedDefaultNetwork } from "./container-routes.ts";
import {
  allDescriptions,
  containerName,
  describe,
  descriptionOf,
  labelledIn,
  type Reported,
  settingsIn,
  storeDescription,
} from "./descriptions.ts";
import { type AddressOwner, isDockers } from "./owners.ts";
import { placeOf } from "./placement.ts";
import { type Settings, settingLabels } from "./settings.ts";

export interface Described {
  readonly attachment: Attachment;
  /** The networks that the container must send to its host through this interface. */
  readonly destinations: readonly string[];
  /** The container has routes, also if they lead through another interface. */
  readonly hasRoutes: boolean;
  readonly warnings: readonly string[];
}

export class DescribedInterfaces {
  readonly #deps: FeatureContext;
  readonly #prepare: AttachHooks["beforeAttach"];
  readonly #closed: ClosedPorts;
  /** By port, a sentence about settings that are not in force. */
  readonly #troubles = new Map<string, string>();
  /** By port, the name of the interface in its container. */
  readonly #names = new Map<string, string>();

  /** `prepare`: brings all rules for an interface into force. */
  constructor(deps: FeatureContext, prepare: AttachHooks["beforeAttach"]) {
    this.#deps = deps;
    this.#prepare = prepare;
    this.#closed = new ClosedPorts(deps.kernel);
  }

  /** Closes the ports of these interfaces. They need not exist yet. */
  close(pending: readonly Pick<Attachment, "containerId" | "interface">[]): Promise<void> {
    return this.#closed.close(pending.map((one) => hostInterfaceName(one.containerId, one.interface)));
  }

  /** Call it after an interface is gone, or was not made. */
  forget(owner: AddressOwner): Promise<void> {
    const port = hostInterfaceName(owner.container, owner.interface);
    this.#troubles.delete(port);
    this.#names.delete(port);
    return this.#closed.open(port);
  }

  nameInside(attachment: Attachment): string {
    return this.#names.get(attachment.hostInterface) ?? attachment.interface;
  }

  warnings(): readonly string[] {
    return [...new Set(this.#troubles.values())];
  }

  /** For a container that Docker starts although its labels are unknown: it may be any of those that have routes. */
  holdRoutes({ hostInterface }: Attachment): Promise<void> {
    const routes = allDescriptions(this.#deps.store).flatMap((one) => settingsIn(one).routes ?? []);
    return this.#closed.hold(hostInterface, routes.flatMap(destinationsOf));
  }

  /**
   * Call it in the turns of the container and of the owner. Without `netns` the container does not run yet: its runtime then adds the routes, and a second
   * call adds the names. `changes` are those of `weave attach`.
   * @throws CONTAINER_UNKNOWN, and the errors of `describe` and of an attach. A closed port then stays closed
   */
  async apply(owner: AddressOwner, container: Reported | Container, changes?: Settings): Promise<Described> {
    const before = await findAttachment({ containerId: owner.container, interface: owner.interface });
    if (before === undefined) throw apiError("CONTAINER_UNKNOWN", `${container.name} is not attached`, { ...owner });
    try {
      return await this.#apply(before, container, changes);
    } catch (error) {
      const state = before.isPending ? "is cut off from the mesh" : "does not have all of its settings";
      if (changes === undefined)
        this.#report(before, `container ${container.name} ${state}: ${(error as Error).message}`);
      // `holdRoutes` blocked the routes of all stored descriptions, because this container could have been any of them.
      // It has no stored description, so it is none of them, and the other containers must not stay blocked.
      if (descriptionOf(this.#deps.store, { containerId: container.id }) === undefined)
        await this.#closed.release(before.hostInterface);
      throw error;
    }
  }

  async #apply(before: Attachment, container: Reported | Container, changes: Settings | undefined): Promise<Described> {
    const { store, hooks, attached } = this.#deps;
    const port = before.hostInterface;
    const description = await describe(store, container, changes);
    const { allowed = before.allowed, routes = [], names = [] } = settingsIn(description);
    const destinations = before.network === defaultNetwork ? routes.flatMap(destinationsOf) : [];
    const hasRoutes = routes.length > 0;
    const attachment: Attachment = {
      ...before,
      ...(isDockers({ container: before.containerId }) && { runtimeId: identityOf({ containerId: container.id }) }),
      isPending: false,
      isInternal: container.isInternal ?? before.isInternal,
      allowed,
      usesRoutes: destinations.length > 0,
    };
    // A description that cannot be recorded must not be stored.
    encodeAlias(attachment);
    const isRunning = "netns" in container;
    // Also if the rest fails, these packets then end at the closed port, and do not take another way.
    if (isRunning && before.isPending) {
      const siblings = await this.#route(before, container, destinations);
      await this.#closed.release(port);
      if (hasRoutes && !siblings.some(({ network }) => network === defaultNetwork))
        throw routesNeedDefaultNetwork(container.name);
    }
    await this.#prepare({ ...attachment, labelled: labelledIn(description), names }, undefined);
    const stored = descriptionOf(store, attachment);
    storeDescription(store, description, await attached());
    const siblings = isRunning ? await this.#route(before, container, destinations) : undefined;
    await changeRecord(attachment);
    await this.#closed.open(port);
    this.#troubles.delete(port);
    if (!isRunning) return { attachment, destinations, hasRoutes, warnings: [] };

    const former = ((stored && settingsIn(stored).names) ?? []).filter((name) => !names.includes(name));
    const hasNames = names.length + former.length > 0;
    const warnings = [
      ...(hasNames ? await hooks.afterAttach(container, attachment, names, { formerAliases: former }) : []),
      ...settingLabels
        .filter((key) => key in (description.fromLabels.ignored ?? {}))
        .map((key) => `its label ${key} has no effect, because its image has the same one`),
    ];
    if (hasRoutes && !siblings?.some(({ network }) => network === defaultNetwork))
      warnings.push("its routes have no effect, because it is not on the network weave");
    if (warnings.length > 0) this.#report(attachment, `container ${container.name}: ${warnings.join("; ")}`);
    return { attachment, destinations, hasRoutes, warnings };
  }

  /** Returns all of the container's interfaces. */
  async #route(before: Attachment, { netns }: Container, destinations: readonly string[]) {
    const all = await interfacesIn(netns);
    const name = all.find((one) => one.attachment.hostInterface === before.hostInterface)?.name;
    if (name === undefined) {
      const container = containerName(this.#deps.store, before);
      throw apiError("CONTAINER_UNKNOWN", `the interface has left ${container}`, { container });
    }
    this.#names.set(before.hostInterface, name);
    const { gateway } = placeOf(this.#deps.ipam(), [], undefined);
    // A Docker that starts gives every container a way out, because the labels are not known yet.
    const mayFallBack = !(before.isPending && isDockers({ container: before.containerId }));
    // Other routes to the host are those of a CNI configuration.
    if (destinations.length > 0 || before.usesRoutes)
      await routeThroughHost({ netns, interface: name, gateway }, destinations, { mayFallBack });
    return all.map((one) => one.attachment);
  }

  #report({ hostInterface: port }: Attachment, reason: string): void {
    if (this.#troubles.get(port) !== reason) this.#deps.event(event("warn", "container-settings-missing", { reason }));
    this.#troubles.set(port, reason);
  }
}
