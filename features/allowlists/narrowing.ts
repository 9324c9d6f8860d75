/**
 * Decides when the established connections of a container must be checked against its allowlists, and which of them
 * the lists deny (features/allowlists/README.md#ending-denied-connections).
 */
import { allowlistName } from "../../api/allowlists.ts";
import { type Cidr, cidrContains, parseIpv4 } from "../../base/address.ts";
import type { Controller } from "../../base/controller.ts";
import { Revision } from "../../base/input.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { ipProtocols, type TrackedConnection } from "../../host/filter/tracked-connections.ts";
import { type AppliedAllowlist, formatEntry } from "../containers/allowlist.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { FeatureContext } from "../feature.ts";
import { type Check, permits } from "./permissions.ts";
import type { AllowlistsPlatform } from "./platform.ts";

/** A restricted container, with its source addresses and what each of its lists allows. */
interface Checked {
  readonly rows: readonly EndpointRow[];
  readonly addresses: readonly string[];
  readonly checks: readonly Check[];
}

/** By container id. */
type Containers = ReadonlyMap<string, Checked>;

interface Deps extends Pick<FeatureContext, "controllers"> {
  readonly platform: Pick<AllowlistsPlatform, "endConnections">;
  readonly serviceRange: Cidr;
  /** Returns the containers as they were last sent to the kernel. */
  current(): Containers;
  /** Resolves when the kernel enforces the current lists, also between containers. */
  enforced(): Promise<void>;
}

const protocolNames: Readonly<Record<number, "TCP" | "UDP">> = { [ipProtocols.TCP]: "TCP", [ipProtocols.UDP]: "UDP" };

export class Narrowing {
  /** It is applied when no container has a connection left that a written change has denied. */
  readonly controller: Controller;
  readonly #deps: Deps;
  readonly #due = new Revision();
  #written: Containers = new Map();
  /** The ids of the containers whose connections need a check. */
  #stale: ReadonlySet<string> = new Set();

  constructor(deps: Deps) {
    this.#deps = deps;
    this.controller = deps.controllers.add({
      name: "the check that closes connections denied by allowlists",
      warningKind: "policy",
      enforces: ["allowlists"],
      inputs: { due: this.#due },
      apply: () => this.#stale.size > 0 && this.#check(),
    });
  }

  /**
   * Call it after each write of the rules. Comparing the lists only at the time of a check would miss an entry that was
   * added and removed in between. Nothing is stored, so a router checks all containers after its first write.
   */
  noteWritten(containers: Containers): void {
    const listsOf = (container: Checked | undefined) => container?.checks.map(({ list }) => list) ?? [];
    const narrowed = [...containers].flatMap(([id, now]) =>
      isNarrower(listsOf(now), listsOf(this.#written.get(id))) ? id : [],
    );
    this.#written = containers;
    if (narrowed.length === 0) return;
    this.#stale = this.#stale.union(new Set(narrowed));
    this.#due.advance();
  }

  async #check(): Promise<void> {
    const { platform, serviceRange } = this.#deps;
    await this.#deps.enforced();
    const ids = this.#stale;
    this.#stale = new Set();
    const rows = [...ids].flatMap((id) => this.#deps.current().get(id)?.rows ?? []);
    const isServiceAddress = (address: string) => cidrContains(serviceRange, parseIpv4(address) ?? -1);
    // Each slice gets the current permissions, because a DNS response may allow a new connection during the scan.
    const deniedAmong = (slice: readonly TrackedConnection[]) => slice.filter(deniedBy(this.#deps.current()));
    try {
      if (rows.length > 0) await platform.endConnections({ rows, deniedAmong, isServiceAddress });
    } catch (error) {
      this.#stale = this.#stale.union(ids);
      throw error;
    }
  }
}

/**
 * Whether a container has gained a list, or one of its lists has lost an entry. Each list is compared only with its own
 * earlier version, because a network's list allows the network's containers in addition to its entries.
 */
function isNarrower(now: readonly AppliedAllowlist[], before: readonly AppliedAllowlist[]): boolean {
  const textsOf = ({ entries }: AppliedAllowlist) => new Set(entries.map(formatEntry));
  const hasAllOf = (list: AppliedAllowlist, earlier: AppliedAllowlist) =>
    allowlistName(list) === allowlistName(earlier) &&
    (list.entries === earlier.entries || textsOf(list).isSupersetOf(textsOf(earlier)));
  return now.some((list) => !before.some((earlier) => hasAllOf(list, earlier)));
}

/** Returns a test for whether a list denies a connection that one of these containers began. It caches the verdicts. */
function deniedBy(containers: Containers): (connection: TrackedConnection) => boolean {
  const verdicts = new Map<string, boolean>();
  return ({ protocol, client, dialled, server }) =>
    verdicts.getOrInsertComputed(`${client.address} ${protocol} ${dialled.address} ${dialled.port}`, () => {
      if (server.address === linkLocalAddress) return false;
      const name = protocolNames[protocol];
      const service = name && { protocol: name, port: dialled.port };
      const allows = ({ permissions }: Check) => permits(permissions, dialled.address, service);
      // Two containers may share an address for a moment, and the connection may be that of either.
      const senders = [...containers.values()].filter(({ addresses }) => addresses.includes(client.address));
      return senders.length > 0 && !senders.some(({ checks }) => checks.every(allows));
    });
}
