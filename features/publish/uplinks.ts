/** Keeps the routing of replies (reply-routing.ts) in line with the host's uplinks, and reports where it cannot. */
import { type IpFamily, ipFamilies, isPrivate } from "../../base/ip.ts";
import { isSameJson } from "../../base/json/values.ts";
import type { Kernel, KernelState } from "../../host/kernel/state.ts";
import type { SecondaryUplink, SecondaryUplinks } from "../../host/underlay/secondary-uplinks.ts";
import type { PublishPlatform } from "./platform.ts";
import { type PublishTarget, replyRoutingState, secondaryUplinksMax } from "./reply-routing.ts";

const owner = "uplinks of published ports";

export class PublishedUplinks {
  readonly #kernel: Kernel;
  readonly #platform: Pick<PublishPlatform, "secondaryUplinks">;
  /** The uplinks of each family, and the revision of the host's network at which they were read. */
  #read: { readonly revision: number; readonly all: readonly SecondaryUplinks[] } | undefined;
  #applied: KernelState | undefined;
  #inForce: readonly SecondaryUplink[] = [];
  #problems: Partial<Record<IpFamily, string | undefined>> = {};

  constructor(kernel: Kernel, platform: Pick<PublishPlatform, "secondaryUplinks">) {
    this.#kernel = kernel;
    this.#platform = platform;
  }

  /** The secondary uplinks by which replies leave. Only these may admit clients without a route back through them. */
  get inForce(): readonly SecondaryUplink[] {
    return this.#inForce;
  }

  /** Says at which address the ports of this family do not answer, if any. Completes the sentence "the port ...". */
  problemOf(family: IpFamily): string | undefined {
    return this.#problems[family];
  }

  /**
   * Names an interface with a public address but no gateway. That is only a warning, because the clients for that
   * address may arrive on another interface. Completes the sentence "the port ...".
   */
  get warning(): string | undefined {
    const all = this.#read?.all.flatMap(({ withoutGateway }) => withoutGateway) ?? [];
    const found = all.find(({ address }) => !isPrivate(address));
    return (
      found &&
      `denies internet clients that arrive on ${found.device} (${found.address}), because that interface has no default route (see docs/guides/publish.md#several-uplinks)`
    );
  }

  /**
   * Updates the kernel. The uplinks are read again only if `revision`, that of the host's network, has changed.
   * @throws HOST_NETLINK_REFUSED, HOST_NFTABLES_REFUSED
   */
  async update(targets: readonly PublishTarget[], revision: number): Promise<void> {
    const all = targets.length === 0 ? [] : await this.#uplinksAt(revision);
    const usable = all.flatMap(({ uplinks }) => uplinks.slice(0, secondaryUplinksMax));
    const state = replyRoutingState(usable, targets);
    this.#problems = Object.fromEntries(ipFamilies.map((family, at) => [family, all[at] && obstacleIn(all[at])]));
    try {
      if (!isSameJson(state, this.#applied)) await this.#write(state);
      this.#inForce = usable;
    } catch (error) {
      this.#inForce = [];
      for (const { family, addresses } of usable)
        this.#problems[family] = `is unreachable at ${addresses[0]}: ${(error as Error).message}`;
      throw error;
    }
  }

  async #write(state: KernelState): Promise<void> {
    this.#applied = undefined;
    await this.#kernel.set(owner, state);
    // Give up the claims, or a host with one uplink would list the empty tables after each change of its routes.
    if (state.routes?.length === 0) await this.#kernel.set(owner, {});
    this.#applied = state;
  }

  async #uplinksAt(revision: number): Promise<readonly SecondaryUplinks[]> {
    if (this.#read?.revision !== revision) {
      const all = await Promise.all(ipFamilies.map((family) => this.#platform.secondaryUplinks(family)));
      this.#read = { revision, all };
    }
    return this.#read.all;
  }
}

function obstacleIn({ uplinks, captured }: SecondaryUplinks): string | undefined {
  const surplus = uplinks.slice(secondaryUplinksMax).map(({ addresses, device }) => `${addresses[0]} on ${device}`);
  if (surplus.length > 0)
    return `is unreachable at ${surplus.join(", ")}, because weave routes replies through at most ${secondaryUplinksMax} secondary uplinks. Move these addresses to another uplink`;
  // Skip private addresses, because clients from the internet may never use them.
  const [lost] = captured.filter(({ address }) => !isPrivate(address));
  if (lost === undefined) return undefined;
  return `is unreachable at ${lost.address}, because its replies would leave through ${lost.vpnDevice}. Add a routing rule that sends packets from that address to its own gateway (see docs/guides/publish.md#several-uplinks)`;
}
