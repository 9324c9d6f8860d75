/**
 * Decides when a container's egress address is hidden, and behind which of its mesh addresses
 * (features/docker/README.md#one-address). egress-nat.ts has the state in the kernel.
 */
import { ipOf } from "../../base/ip.ts";
import { dockerPartOf, sandboxOf } from "../../host/containers/attachment.ts";
import { ipProtocols } from "../../host/filter/tracked-connections.ts";
import type { KernelState } from "../../host/kernel/state.ts";
import { addressesOn, type EndpointRow } from "../containers/endpoint-row.ts";
import { containerInterfaceOf, type Entered, type NamespaceOwner } from "../containers/namespaces.ts";
import type { ContainerOverlay } from "../containers/overlay.ts";
import type { DockerAdapter } from "./adapter.ts";
import { inAddressOrder } from "./address-order.ts";
import { dockersAddresses, egressLinkIn, hasHiddenAddress, hiddenBehind, withoutNat } from "./egress-nat.ts";
import type { EgressPorts } from "./egress-ports.ts";
import type { EgressKernel } from "./platform.ts";

interface Plan {
  /** The container's port on docker_gwbridge. */
  readonly egressPort: string;
  /** The interface whose addresses the programs see. Undefined while the container leaves its last weave network. */
  readonly shown: { readonly port: string; readonly addresses: readonly string[] } | undefined;
  /** Whether a new dockerd is looking for the container's interfaces. */
  readonly isRestoring: boolean;
  readonly hasAllowlist: boolean;
  /** The egress addresses if the container publishes a UDP port, and otherwise empty. */
  readonly udpAddresses: readonly string[];
}

interface Deps extends Pick<ContainerOverlay, "containers" | "endpoints"> {
  readonly adapter: Pick<DockerAdapter, "isUp" | "starts">;
  readonly egressPorts: Pick<EgressPorts, "update">;
  readonly kernel: Pick<EgressKernel, "addressingIn" | "forgetByDestination">;
}

export class OneAddress implements NamespaceOwner<Plan> {
  readonly name = "the NAT that hides Docker's egress address";
  readonly #deps: Deps;
  /** For each port, whether its interface is in the container, if a call from Docker has shown that before its row. */
  readonly #isInside = new Map<string, boolean>();
  /** The sandboxes that ran before the dockerd that is now starting. */
  readonly #restoring = new Set<string | undefined>();

  constructor(deps: Deps) {
    this.#deps = deps;
    const plansChanged = deps.containers.namespaces.declare(this);
    deps.endpoints.watch(({ removed }) => {
      for (const { hostInterface } of removed) this.#isInside.delete(hostInterface);
    });
    deps.adapter.starts.watch(() => {
      this.#restoring.clear();
      void plansChanged();
    });
  }

  /** Call it for Docker's `Join`, which may follow a `Leave` of the same interface. */
  joining({ hostInterface }: EndpointRow): void {
    this.#isInside.delete(hostInterface);
  }

  /**
   * Hides the egress address while Docker waits in `EndpointOperInfo`. Since release 28.1, Docker makes that call after
   * each change of a container's networks, and so before the container's first instruction.
   */
  async connected(row: EndpointRow): Promise<void> {
    const sandbox = dockerPartOf(row)?.sandbox;
    if (sandbox === undefined || row.networkStack !== "plain" || (sandbox.isDnsLate && !row.inside)) return;
    if (!this.#isInside.has(row.hostInterface)) this.#isInside.set(row.hostInterface, true);
    await this.#deps.egressPorts.update();
    await this.#configure(row);
  }

  /**
   * Takes the row's addresses off the egress interface while Docker waits in `Leave`. Afterwards the container may have
   * no row, although it keeps that interface for another driver's network.
   */
  async leaving(row: EndpointRow): Promise<void> {
    this.#isInside.set(row.hostInterface, false);
    await this.#configure(row);
  }

  /**
   * Shows the egress addresses until dockerd has started. Call it when dockerd loads the plugin. With `live-restore`
   * it then finds the interfaces of running containers by their addresses, and would give the name of an interface that
   * it has missed to the next one.
   */
  async showWhileDockerStarts(): Promise<void> {
    if (this.#deps.adapter.isUp) return;
    const rows = this.#deps.endpoints.all().filter((row) => sandboxOf(row) && row.inside);
    for (const row of rows) this.#restoring.add(sandboxOf(row));
    await Promise.all(rows.map((row) => this.#configure(row)));
  }

  plan(rows: readonly EndpointRow[]): Plan | undefined {
    const egress = rows.find(({ egressInterface }) => egressInterface)?.egressInterface;
    if (egress === undefined || !rows.some(({ networkStack }) => networkStack === "plain")) return undefined;
    const arrived = rows.filter((row) => sandboxOf(row) && (row.inside || this.#isInside.has(row.hostInterface)));
    if (arrived.length === 0) return undefined;
    const [first] = inAddressOrder(arrived).filter(({ hostInterface }) => this.#isInside.get(hostInterface) !== false);
    const publishesUdp = rows.some(({ published }) => published?.some(({ protocol }) => protocol === "UDP"));
    return {
      egressPort: egress.port,
      hasAllowlist: this.#deps.containers.allowlists.restricts(rows),
      udpAddresses: publishesUdp ? egress.addresses : [],
      shown: first && { port: first.hostInterface, addresses: addressesOn(first) },
      isRestoring: this.#restoring.has(sandboxOf(arrived[0] as EndpointRow)),
    };
  }

  /** @throws while Docker is still setting up an interface. The write is then retried. */
  async states(plan: Plan | undefined, entered: Entered): Promise<readonly KernelState[]> {
    const { containers, kernel } = this.#deps;
    if (plan === undefined && ![...entered.interfaces.values()].some(({ attachment }) => sandboxOf(attachment)))
      return [];
    // Keep the rules as long as an interface needs them: the router may not have found its port yet.
    if (plan === undefined) return hasHiddenAddress(await kernel.addressingIn(entered.netns)) ? [] : [withoutNat];
    const [inside] = await containers.kernel.interfacesIn(entered.netns, [{ hostInterface: plan.egressPort }]);
    const [index] = await containers.kernel.peerIndexesOf([plan.egressPort]);
    // Docker has removed the interface, and the plan is about to change.
    if (index === undefined) return [];
    // Read the addresses last. Docker adds them before it brings the interface up.
    const addressing = await kernel.addressingIn(entered.netns);
    const link = inside?.isUp ? egressLinkIn(addressing, inside.name, index) : undefined;
    if (link === undefined) throw new Error("its egress interface is down or has no address. Restart the container");
    const { shown, isRestoring } = plan;
    if (shown === undefined) return [{ ...dockersAddresses(link), ...withoutNat }];
    if (isRestoring) return [dockersAddresses(link)];
    const { name } = containerInterfaceOf(entered, shown.port);
    const mesh = addressing.addresses.filter(
      ({ device, address }) => device === name && shown.addresses.includes(ipOf(address)),
    );
    if (!mesh.some(({ address }) => ipOf(address) === shown.addresses[0]))
      throw new Error(`its interface ${name} is missing the address ${shown.addresses[0]}. Restart the container`);
    // An allowlist masquerades DNS queries. When an address is renewed, the kernel forgets the connections that are
    // masqueraded to it, so a query that is under way would lose its response.
    return hiddenBehind(link, mesh, { renewsOriginal: !plan.hasAllowlist });
  }

  /**
   * Deletes the UDP flows that arrived before the NAT, or while it led to another network's address. They would miss
   * the server for as long as their client keeps sending, which a VPN's peer does during the container's whole start.
   */
  async finish(plan: Plan | undefined, { netns }: Entered): Promise<void> {
    if (plan?.shown === undefined || plan.udpAddresses.length === 0) return;
    const { shown, udpAddresses } = plan;
    await this.#deps.kernel.forgetByDestination(
      ({ protocol, address = "", server = "" }) =>
        protocol === ipProtocols.UDP && udpAddresses.includes(address) && !shown.addresses.includes(server),
      netns,
    );
  }

  #configure({ hostInterface: port }: EndpointRow): Promise<void> {
    return this.#deps.containers.lifeCycle.run({ kind: "configure", port });
  }
}
