/**
 * The fast path in the kernel, in the form that the mesh's mode needs: VXLAN in a bridged mesh (fast-path.ts), or
 * routes in a routed mesh (routed.ts). A joining host learns the mode when it receives the ring, the shared record of
 * which host owns which addresses. The host has no containers at that point, and switches its mode at most once.
 */

import type { Controller } from "../../base/controller.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Variable } from "../../base/input.ts";
import type { Task } from "../../host/system/periodic.ts";
import { userOfUdpPort } from "../../host/underlay/port-holder.ts";
import type { FastPathKernel } from "../fast-path-types.ts";
import type { FastPathFound } from "./fast-path.ts";
import type { FastPathCounters } from "./fast-path-entries.ts";
import { unroutedText } from "./route-plan.ts";
import { ensureRouted, guardRouted } from "./routed.ts";
import { RoutedShell } from "./routed-path.ts";
import { allowsKernelPath, type KernelPathParts } from "./settings.ts";
import { FastPathShell } from "./vxlan-path.ts";

/** How often the router asks the kernel which paths it uses. */
const pollEveryMs = 10_000;

export class KernelPath {
  readonly name = "kernel path";
  readonly warningKind = "connections";
  readonly tasks: readonly Task[] = [
    { everyMs: pollEveryMs, run: async () => (this.#routed ? undefined : this.vxlan.poll()) },
  ];
  readonly vxlan: FastPathShell;
  readonly #parts: KernelPathParts;
  #routed: RoutedShell | undefined;
  #wanted: FastPathKernel | undefined;
  #isOpen = false;
  readonly #isMeshRouted = new Variable(false);
  readonly #mode: Controller;
  #isEnded = false;

  constructor(parts: KernelPathParts) {
    this.#parts = parts;
    this.vxlan = new FastPathShell(parts);
    this.#mode = parts.controllers.add({
      name: "this host's devices for the routed mesh",
      warningKind: "connections",
      inputs: { isMeshRouted: this.#isMeshRouted },
      apply: ({ isMeshRouted }) => isMeshRouted && !this.#routed && !this.#isEnded && this.#changeOver(),
    });
  }

  get isRouted(): boolean {
    return this.#routed !== undefined;
  }

  start({ isRouted, fastPath }: { readonly isRouted: boolean; readonly fastPath: FastPathFound }): void {
    this.vxlan.start();
    void this.#mode.start();
    if (isRouted) this.#route();
    else this.vxlan.report(fastPath);
    this.#parts.kernel.watch((changed) => (this.#routed ? undefined : this.vxlan.restore(changed)));
  }

  /** Lets the host allocate its own addresses. Call it after attached containers have reclaimed theirs. */
  begin(): void {
    this.#isOpen = true;
    this.#routed?.open();
  }

  /**
   * Switches to routed mode if the address ring, which records the mesh's mode, says that the mesh is routed. A failed
   * switch is retried; until it succeeds, containers reach no other host.
   */
  ringKnown(): void {
    this.#isMeshRouted.set(this.#parts.ownership() !== undefined);
  }

  /** Resolves when the switch to routed mode has finished or failed. A failure is retried. */
  changedOver(): Promise<void> {
    return this.#mode.applied().catch(() => ignoreError("controller-is-retried"));
  }

  async #changeOver(): Promise<void> {
    const { settings } = this.#parts;
    await guardRouted(this.#parts.kernel, settings);
    await this.vxlan.retire();
    await ensureRouted(this.#parts.kernel, settings);
    this.#route();
  }

  #route(): void {
    this.#routed = new RoutedShell(this.#parts);
    this.#routed.begin();
    if (this.#isOpen) this.#routed.open();
    if (this.#wanted) this.#routed.want(this.#wanted);
  }

  want(kernel: FastPathKernel): void {
    this.#wanted = kernel;
    if (this.#routed) this.#routed.want(kernel);
    else this.vxlan.want(kernel);
  }

  warnings(): readonly string[] {
    const ownership = this.#routed && this.#parts.ownership();
    const unrouted = ownership && unroutedText(ownership);
    return [...(unrouted === undefined ? [] : [unrouted]), ...this.#portWarnings()];
  }

  #portWarnings(): readonly string[] {
    const { settings } = this.#parts;
    if (!allowsKernelPath(settings)) return [];
    return [settings.port, ...(this.#routed ? [settings.tunnelPort] : [])].flatMap((port) => {
      const user = userOfUdpPort(port);
      return user === undefined
        ? []
        : `a process owned by user ${user} is using UDP port ${port}, which the fast path needs. Find the process with ss -ulpn and stop it, then restart the router`;
    });
  }

  async end(): Promise<void> {
    this.#isEnded = true;
    await this.changedOver();
    await (this.#routed ? this.#routed.end() : this.vxlan.end());
  }

  async counters(): Promise<FastPathCounters | undefined> {
    if (!this.#routed) return this.vxlan.counters();
    this.#routed.noteStatus();
    return undefined;
  }
}
