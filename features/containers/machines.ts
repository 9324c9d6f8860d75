/**
 * Virtual machines that move between the nodes of a cluster (decision 0049). All pods of a machine get the same address and
 * MAC. The kernel and the datapath move the traffic; this file moves the address after it, as `machine-plan.ts` decides.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { AddressRequest } from "../../api/address-notation.ts";
import type { PodObject } from "../../api/policy-types.ts";
import { type Cidr, cidrContains, formatCidr, type Ipv4 } from "../../base/address.ts";
import { parsePeerKey } from "../../base/host-id.ts";
import { low32Bits, parseIp } from "../../base/ip.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { type Attachment, hostInterfaceName, recordTag } from "../../host/attachment.ts";
import type { Task } from "../../host/periodic.ts";
import { oneAtATime } from "../../host/turns.ts";
import type { AddressOwner } from "../../ipam-crdt/ipam-types.ts";
import { rangesOf } from "../../ipam-crdt/range.ts";
import type { FeatureContext } from "../feature.ts";
import { granted, heldBy } from "./address-requests.ts";
import { type MachineClaim, type MachinePod, planMachines } from "./machine-plan.ts";
import {
  listMigrationPorts,
  type MigrationState,
  migrationTable,
  noMigrations,
  setArrived,
  trackLiberally,
} from "./migration-targets.ts";
import { isMachine, machineOwner } from "./owners.ts";

interface VirtualMachinesDeps extends FeatureContext {
  readonly policy: {
    /** Waits for the pod's object; undefined without Kubernetes. @throws POLICY_POD_UNKNOWN */
    podObject(uid: string, signal: AbortSignal): Promise<PodObject | undefined>;
    /** The cluster's pods that belong to a machine; undefined: not known. */
    machinePods(): readonly PodObject[] | undefined;
  };
}

type Interface = Pick<Attachment, "containerId" | "interface">;

const lookEveryMs: Millis = 1_000;
/** While a guest is expected: its source node may be removed next, so the address must follow soon. */
const arrivalEveryMs: Millis = 100;
/** Much less than the minute for which a released address rests. */
const expectEveryMs: Millis = 10_000;

export class VirtualMachines {
  readonly name = "virtual machines";
  readonly tasks: readonly Task[] = [{ everyMs: lookEveryMs, run: () => this.#follow() }];
  readonly #deps: VirtualMachinesDeps;
  readonly #inTurn = oneAtATime();
  /** By the name of the port. */
  readonly #here = new Map<string, Interface & Pick<Attachment, "pod"> & { readonly address: Cidr }>();
  readonly #targets = new Set<string>();
  /** Ports whose guest has moved here. */
  readonly #arrived = new Set<string>();
  /** Claims that are under way, or wait for their repetition. */
  readonly #claiming = new Set<string>();
  readonly #closed = new AbortController();
  /** This host may hold an address of a machine without a pod here. */
  #mayHold = true;
  #offered = "";
  #refusal = "";

  constructor(deps: VirtualMachinesDeps) {
    this.#deps = deps;
  }

  async begin(attached: readonly Attachment[]): Promise<void> {
    for (const one of attached) {
      const [address] = one.addresses;
      if (one.isMachine === true && address !== undefined) this.#here.set(one.hostInterface, { ...one, address });
    }
    for (const port of await listMigrationPorts("targets")) this.#targets.add(port);
    for (const port of await listMigrationPorts("arrived")) this.#arrived.add(port);
    await this.#declare();
    await this.#forgetGonePorts();
  }

  close(): void {
    this.#closed.abort();
  }

  /** The machines' interfaces on this host. */
  interfaces(): readonly AddressOwner[] {
    return Array.from(this.#here.values(), (one) => ({ container: one.containerId, interface: one.interface }));
  }

  /** Undefined: the pod runs no machine that can move. In a routed mesh none can. @throws POLICY_POD_UNKNOWN */
  async podOf(uid: string, signal: AbortSignal): Promise<MachinePod | undefined> {
    const object = await this.#deps.policy.podObject(uid, signal);
    const [pod] = object === undefined ? [] : machinePodOf(object);
    return pod !== undefined && this.#deps.ipam().mode === "routed" ? undefined : pod;
  }

  /**
   * Before the pod's interface is made: returns the machine's address. The port stays silent if another pod has the address.
   * @throws IPAM_ADDRESS_IN_USE if the address that another pod reports is not this machine's, and other errors of allocations
   */
  async admit(
    { pod, subnet, ...name }: Interface & { readonly pod: MachinePod; readonly subnet: Cidr },
    requested: AddressRequest,
    signal: AbortSignal | undefined,
  ): Promise<Cidr> {
    const { request } = this.#deps;
    const owner = machineOwner(pod.machine);
    const [reported] = (this.#deps.policy.machinePods() ?? [])
      .flatMap(machinePodOf)
      .filter(({ machine, tag }) => machine === pod.machine && tag !== pod.tag)
      .flatMap(({ addresses }) => addresses.map(ipv4Of))
      .filter((address) => cidrContains(subnet, address));
    let [address] = await heldBy(request, owner);
    if (address === undefined && reported !== undefined) {
      address = { address: reported, prefixLength: subnet.prefixLength };
      await request({ kind: "claim", owner, address, move: "expect" }, undefined, signal);
    }
    address ??= (await granted(request, owner, requested, signal))[0] as Cidr;
    const port = hostInterfaceName(name.containerId, name.interface);
    this.#here.set(port, { ...name, pod: pod.tag, address });
    this.#mayHold = true;
    if (reported !== undefined) await this.#setState(port, "target");
    return address;
  }

  /** After an interface is gone, or was not made. */
  afterDetach({ containerId, interface: name }: Interface): void {
    this.#here.delete(hostInterfaceName(containerId, name));
  }

  async #follow(): Promise<void> {
    await this.#look();
    while (this.#targets.size > 0) {
      await sleep(arrivalEveryMs, undefined, { ref: false });
      if (this.#closed.signal.aborted) return;
      await this.#look();
    }
  }

  async #look(): Promise<void> {
    await this.#forgetGonePorts();
    if (this.#here.size === 0 && !this.#mayHold) return;
    const arrived = this.#targets.size > 0 ? await listMigrationPorts("arrived") : new Set();
    const { request } = this.#deps;
    const { allocations } = this.#deps.ipam();
    this.#mayHold = this.#here.size + this.#claiming.size > 0 || allocations.some(({ owner }) => isMachine(owner));
    const pods = this.#deps.policy.machinePods();
    if (pods === undefined) return;
    const ports = Array.from(this.#here, ([name, { pod, address }]) => {
      return { name, pod, address, isTarget: this.#targets.has(name), hasArrived: arrived.has(name) };
    });
    const { claims, migrated, offers, releases } = planMachines(pods.flatMap(machinePodOf), ports, allocations);
    for (const claim of claims) void this.#claim(claim);
    await Promise.all(releases.map((owner) => request({ kind: "release", owner, address: undefined })));
    if (JSON.stringify(offers) !== this.#offered) await request({ kind: "offer", offers });
    this.#offered = JSON.stringify(offers);
    for (const port of migrated) await this.#setState(port, "arrived");
  }

  async #claim(claim: MachineClaim): Promise<void> {
    const key = `${claim.move} ${claim.address.address}`;
    if (this.#claiming.has(key)) return;
    this.#claiming.add(key);
    await (claim.move === "take" ? this.#take(claim) : this.#expect(claim));
    this.#claiming.delete(key);
  }

  async #take(claim: MachineClaim): Promise<void> {
    const facts = { container: claim.owner.container, address: formatCidr(claim.address) };
    try {
      await this.#deps.request({ kind: "claim", ...claim }, undefined, this.#closed.signal);
      this.#deps.event(event("info", "machine-arrived", facts));
    } catch (error) {
      const reason = (error as Error).message;
      if (reason !== this.#refusal) this.#deps.event(event("warn", "claim-refused", { ...facts, reason }));
      this.#refusal = reason;
      await sleep(lookEveryMs, undefined, { ref: false });
    }
  }

  /** A refusal is normal: a source's port outlasts its pod's object. */
  async #expect(claim: MachineClaim): Promise<void> {
    await this.#deps.request({ kind: "claim", ...claim }, undefined, this.#closed.signal).catch(() => {});
    await sleep(expectEveryMs, undefined, { ref: false });
  }

  async #forgetGonePorts(): Promise<void> {
    for (const port of new Set([...this.#targets, ...this.#arrived]))
      if (!this.#here.has(port)) await this.#setState(port, "gone");
  }

  #setState(port: string, state: MigrationState): Promise<void> {
    return this.#inTurn(async () => {
      if (state === "target") {
        await trackLiberally();
        this.#targets.add(port);
        await this.#declare();
      }
      await setArrived(port, state === "arrived");
      if (state !== "target") this.#targets.delete(port);
      if (state === "arrived") this.#arrived.add(port);
      else this.#arrived.delete(port);
      await this.#declare();
    });
  }

  #declare(): Promise<void> {
    const gateway = { mac: this.#deps.mac, ranges: rangesOf(this.#deps.ipam()) };
    const isNeeded = this.#targets.size + this.#arrived.size > 0;
    return this.#deps.kernel.set(this.name, {
      tables: [isNeeded ? migrationTable(this.#targets, gateway) : noMigrations],
    });
  }
}

/** A cluster without IPv4 reports only the IPv6 address, which ends with the IPv4 address. */
function ipv4Of(text: string): Ipv4 {
  const ip = parseIp(text);
  return ip === undefined ? 0 : low32Bits(ip);
}

/** The namespace is part of the machine's name, because the author of a pod chooses its owner. */
function machinePodOf({ namespace, uid, addresses, machine }: PodObject): readonly MachinePod[] {
  if (machine === undefined) return [];
  const host = parsePeerKey(machine.routerKey ?? "");
  return [{ machine: `${namespace}/${machine.uid}`, tag: recordTag(uid), host, addresses }];
}
