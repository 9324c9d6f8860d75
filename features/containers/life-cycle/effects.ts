/**
 * The effects (I/O operations) that the endpoint machine asks its shell (shell.ts) to carry out. An effect is plain
 * data, and its result or its error comes back as an input. Pure.
 */
import type { AddressRequest } from "../../../api/address-notation.ts";
import type { Cidr, Ipv4 } from "../../../base/address.ts";
import type { EventOutput } from "../../../base/machine.ts";
import type { PortLocation } from "../container-kernel.ts";
import type { FollowedRuntime } from "../container-spec.ts";
import type { ContainerDescription, Reported } from "../descriptions.ts";
import type { EndpointRow, RowName } from "../endpoint-row.ts";
import type { AddressOwner } from "../owners.ts";
import type { ContainerSettings } from "../settings.ts";
import type { Attach, Joining } from "./requests.ts";

/** Each effect with its arguments and its result. */
export interface Effects {
  /**
   * Puts rows into the endpoint table, so that the features derive their rules from them. The rows are not written to
   * disk.
   */
  propose(rows: readonly EndpointRow[]): void;
  /** Like `propose`, but the features are not notified. Use it for a change of phase that opens no port. */
  advance(rows: readonly EndpointRow[]): void;
  /** Writes rows to their files, and then to the table. */
  commit(rows: readonly EndpointRow[]): void;
  remove(ports: readonly string[]): void;

  /**
   * Refuses addresses of another network, and claims the addresses of the interface's `existing` row in IPAM. Returns
   * all addresses that the interface then holds.
   */
  checkAddresses(request: Attach, existing: EndpointRow | undefined): readonly Cidr[];
  /** Allocates addresses, and returns when the allocation is durable. A repeated request gets the same addresses. */
  allocate(owner: AddressOwner, request: AddressRequest, leaseKey: string | undefined): readonly Cidr[];
  /** Releases one address of the owner, or all of them if `address` is absent. */
  release(owner: AddressOwner, address?: Ipv4): void;
  /** Derives the interface's IPv6 addresses and its MAC from the IPv4 addresses that it holds. */
  place(joining: Joining, held: readonly Cidr[], mac?: string): Pick<EndpointRow, "addresses" | "ipv6" | "mac">;
  /** Refuses a row with a MAC that is derived from another container's address. */
  checkMacs(row: EndpointRow): void;

  /**
   * Reads the container's settings from its labels or from the store. `aliases` holds the DNS names in these settings.
   */
  describe(
    container: Reported,
    changes?: ContainerSettings,
  ): { description: ContainerDescription; aliases: readonly RowName[] };
  /** Refuses a row whose address is still reserved for a container with other labels. */
  checkLease(row: EndpointRow): void;
  /** Stores the container, and leases its addresses to it. */
  lease(row: EndpointRow): void;

  /** Lets each feature refuse a row, or reserve resources for it, before the row enters the endpoint table. */
  admit(row: EndpointRow): void;
  /** Returns when the rules of all features are in force for a row that the table has. */
  enforce(row: EndpointRow): void;
  /** Returns when the row's entry in the host's record is durable. */
  publish(row: EndpointRow): void;
  /** Makes the kernel block the traffic of exactly those ports whose rows are closed (`isClosed`). */
  updateClosedPorts(): void;

  /** Creates the veth pair, or repairs it. `before` is the row as it was before this request. */
  plug(
    row: EndpointRow,
    joining: Joining,
    before: EndpointRow | undefined,
  ): Pick<EndpointRow, "hostMac" | "isUngated" | "lacksChecksumGuard">;
  /** Removes veth pairs, with a single change of the nftables rules. It is not an error if a pair is gone already. */
  unplug(owners: readonly AddressOwner[]): void;
  /** Changes the source addresses that a port may use. */
  changePortIdentity(before: EndpointRow, after: EndpointRow): void;
  locatePort(port: string): PortLocation;
  /**
   * Finds those of the rows' interfaces that have moved into their container, and returns them keyed by port. `netns`
   * is the network namespace of the container's first process.
   */
  findInside(netns: string, rows: readonly EndpointRow[]): ReadonlyMap<string, EndpointRow["inside"]>;
  /**
   * Writes the features' declared state into the namespace of the port's container. It throws only if state that
   * protects the container is missing.
   */
  configure(port: string): JobOutcome;
  /** Discards the packets that wait in the container's kernel for a neighbour's MAC. */
  dropWaitingPackets(netns: string): void;

  /** Inspects a container in its runtime once, and applies the result. */
  refresh(runtime: FollowedRuntime, id: string): JobOutcome;
  /** Fails if the request's caller has gone away, because nobody would then learn of the new interface. */
  checkCaller(): void;
  log(event: EventOutput): void;
}

/** The outcome of one attempt at a `Job`. The machine repeats a job until `isDone` is true. */
export interface JobOutcome {
  readonly isDone: boolean;
  /** Why the attempt failed, as a sentence for `weave status`. */
  readonly problem?: string | undefined;
}

export interface LifeCycleEffect<Name extends keyof Effects = keyof Effects> {
  readonly name: Name;
  readonly args: Parameters<Effects[Name]>;
}

/** A sequence of effects. The machine resumes it with the result of each, or throws the effect's error into it. */
export type Steps<Result = void> = Generator<LifeCycleEffect, Result, unknown>;

export function* effect<Name extends keyof Effects>(
  name: Name,
  ...args: Parameters<Effects[Name]>
): Steps<ReturnType<Effects[Name]>> {
  return (yield { name, args }) as ReturnType<Effects[Name]>;
}
