/**
 * Checks that a router's barrier never returns early. It calls the barrier right after some of the changes that the
 * router receives, which is when the router has work to do.
 *
 * - When the barrier returns without failures, the kernel must have every *fact* that followed from the router's inputs
 *   at the call. Later inputs may cancel a fact, but all others must hold, however many changes arrive meanwhile.
 * - If the barrier is then idle, nothing may change in the kernel until the next input.
 */
import { formatCidr } from "../../../base/address.ts";
import type { BarrierResult } from "../../../base/barrier.ts";
import type { Random } from "../../../base/random.ts";
import type { Millis } from "../../../base/time.ts";
import { wholeOf } from "../../../features/policy/compiler/rule-set.ts";
import { announcements } from "../../../features/subnet-routes/announcement.ts";
import { routeApprovals } from "../../../features/subnet-routes/approval.ts";
import { changeKinds } from "../../../router/mesh-changes.ts";
import { chance } from "../draw.ts";
import { approvalsOf, hasPublishedPort, isRoutedSource } from "./access-rules.ts";
import { addressOf, passes, policiesOf } from "./truth.ts";
import type { RouterView, SiteView } from "./views.ts";
import { destinations, publishedPorts } from "./work.ts";

/** What the kernel must do, in words, with the test for it. */
type Facts = Map<string, () => boolean>;

/** A call skips the controllers' pauses, and finds work of which no one was notified. So most changes get none. */
const shareOfChanges = 0.2;
/** Each host receives every host's changes, so in larger meshes the share falls. */
const fullShareHostsMax = 4;
const timeoutMs: Millis = 10_000;
/** Longer than any pause or burst. Later changes may come from deadlines, which the barrier does not wait for. */
const watchedMs: Millis = 900;
/** The retries of a detach, and then one period of the sweep. */
const sweepMsMax: Millis = 30_000;
/** These parts also follow hellos and probes, which the checker does not see. */
const followsPackets = /lan|LAN|route/;

export const isAboutBarrier = (violation: string): boolean => /the barrier of|its barrier was/.test(violation);

export class BarrierChecker {
  readonly #site: SiteView;
  readonly #router: RouterView;
  readonly #random: Random;
  /** For each call that has not returned, the facts that have followed from the inputs ever since it was made. */
  readonly #calls = new Set<Facts>();
  #isCallDue = false;
  #inputs = 0;
  /** The number of inputs and of the core's steps when the facts were last derived. */
  #factsAt = 0;
  /** When the barrier was last found idle, if no input has arrived since. */
  #idleAt: Millis | undefined;
  #sweptBy: Millis = 0;

  constructor(site: SiteView, router: RouterView) {
    this.#site = site;
    this.#router = router;
    this.#random = site.world.random(`barrier ${site.host.index} ${site.host.launches}`);
    router.drive.on(changeKinds, () => this.received());
  }

  /** Call it for each input: a change in the core, a command, or something that a runtime does. */
  received(): void {
    const { world, host } = this.#site;
    this.#idleAt = undefined;
    this.#inputs++;
    this.afterEvent();
    const share = shareOfChanges * Math.min(1, fullShareHostsMax / world.hosts.length) ** 2;
    if (!this.#site.checksBarrier) return;
    if (!this.#router.isReady || this.#isCallDue || !chance(this.#random, share)) return;
    this.#isCallDue = true;
    world.time.after(0, () => this.#router.drive.isAlive && host.run(() => void this.call()));
  }

  /** Call it when the router asks a runtime. */
  polled(): void {
    this.#idleAt = undefined;
  }

  /** Call it when a detach has failed. The network's bridge is then left to a periodic sweep, for which no one waits. */
  expectSweep(): void {
    this.#sweptBy = this.#site.world.time.now + sweepMsMax;
  }

  /** Drops the facts that no longer follow from the inputs. */
  afterEvent(): void {
    if (this.#calls.size === 0 || this.#factsAt === this.#site.host.steps + this.#inputs) return;
    this.#factsAt = this.#site.host.steps + this.#inputs;
    const current = this.#facts();
    for (const facts of this.#calls) for (const fact of facts.keys()) if (!current.has(fact)) facts.delete(fact);
  }

  /** Call it when the router has changed a part of the kernel's state. */
  changed(part: string): void {
    const { world, host } = this.#site;
    const sinceMs = world.time.now - (this.#idleAt ?? Number.NEGATIVE_INFINITY);
    if (["bridges", "table networks"].includes(part) && world.time.now < this.#sweptBy) return;
    if (sinceMs < watchedMs && !followsPackets.test(part))
      this.#violate(
        `${host.name} changes its ${part} without an input, ${sinceMs.toFixed(1)} ms after its barrier was idle`,
      );
  }

  async call(): Promise<BarrierResult> {
    const { world, host } = this.#site;
    const { barrier } = this.#router.context;
    const facts = this.#facts();
    this.#isCallDue = false;
    this.#calls.add(facts);
    const result = await barrier.settled(timeoutMs);
    this.afterEvent();
    this.#calls.delete(facts);
    if (!this.#router.drive.isAlive || result.pending.length + result.failed.length > 0) return result;
    for (const [fact, holds] of facts)
      if (!holds()) this.#violate(`the barrier of ${host.name} returns before its kernel ${fact}`);
    const isIdle = barrier.isIdle();
    world.count(isIdle ? "barrier returned idle" : "barrier returned busy");
    if (isIdle && !this.#site.isBusy) this.#idleAt = world.time.now;
    return result;
  }

  /** Reports only the first violation, so that the rules at rest can still say whether the kernel ever catches up. */
  #violate(rule: string): void {
    const { world } = this.#site;
    if (!world.violations.some(isAboutBarrier)) world.violate(rule);
  }

  #facts(): Facts {
    const { machine } = this.#site;
    const { values, ipam } = this.#router.context;
    const facts: Facts = new Map(this.#site.runtimes?.facts());
    const policies = policiesOf(this.#router);
    const approvals = approvalsOf(this.#router);
    const published = this.#router.features.published();
    const isOwn = (port: number) => published.some(({ hostPorts }) => hostPorts === `${port}/tcp`);
    for (const { attachment, app, name } of machine.containers.values()) {
      const address = addressOf(attachment);
      const isSelected = policies.some(({ to }) => to === app);
      facts.set(
        `${isSelected ? "drops" : "passes"} a stranger's connection to ${address}`,
        () => passes(wholeOf(machine.policyRules.values()), "192.0.2.1", address) !== isSelected,
      );
      // A host needs no approval to publish a port of its own container.
      for (const port of publishedPorts)
        if (!isOwn(port) && !approvals.some((approval) => approval.name === name && approval.port === port))
          facts.set(
            `closes port ${port} of ${address} to the internet`,
            () => !hasPublishedPort(machine, address, port),
          );
    }
    const approved = [...values.all()].flatMap(([name, value]) => {
      const host = announcements.keyOf(name)?.host;
      if (host === undefined) return [];
      const networks: string[] = announcements.read(value)?.routes.map(({ network }) => formatCidr(network)) ?? [];
      return networks.filter((id) => values.get(routeApprovals.nameOf({ host, id })) !== undefined);
    });
    for (const destination of destinations) {
      // A host uses no route before it knows the mesh's range.
      const isApproved = approved.includes(destination) && ipam().range !== undefined;
      facts.set(
        `${isApproved ? "accepts" : "refuses"} sources from ${destination}`,
        () => isRoutedSource(machine, destination) === isApproved,
      );
    }
    return facts;
  }
}
