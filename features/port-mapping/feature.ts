/**
 * The feature behind `--port-mapping`. It keeps a mapping of weave's port on the home router, or reports why there is
 * none (decision 0093).
 */
import { isDeepStrictEqual } from "node:util";
import { portMappingTexts } from "../../api/port-mapping.ts";
import { type Endpoint, formatEndpoint, parseHostPort } from "../../base/address.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { type Input, Variable } from "../../base/input.ts";
import { event } from "../../base/machine.ts";
import { listRoutes, mainTable, routeTo } from "../../host/netlink/route.ts";
import { coalesced } from "../../host/serialize.ts";
import type { ConnectionStatus } from "../../mesh/mesh-types.ts";
import type { Feature, FeatureContext } from "../feature.ts";
import type { GatewayPath } from "./gateway.ts";
import { createMapping, isPublicIpv4, type Mapping, mapBoth, removeMapping } from "./mapping.ts";

/** The store keys of PCP's nonce and of the external port. Both are stored so that a restart gets the same mapping. */
const nonceKey = "port-mapping/nonce";
const portKey = "port-mapping/port";
/** The longest time by which a slow gateway can delay a command or the router's shutdown. */
const waitMsMax = 7_000;

/** The conversations with the home router, and the way to it. */
export interface PortMappingPlatform {
  /** Finds the IPv4 default gateway. @throws an error whose message tells the user the cause */
  defaultGatewayPath(port: number): Promise<GatewayPath>;
  readonly createMapping: typeof createMapping;
  readonly mapBoth: typeof mapBoth;
  readonly removeMapping: typeof removeMapping;
}

export const realPortMappingPlatform: PortMappingPlatform = {
  defaultGatewayPath,
  createMapping,
  mapBoth,
  removeMapping,
};

/**
 * This is a periodic task and not a controller, because the barrier must not wait for the gateway, which may take many
 * seconds or never answer.
 */
export class PortMapping implements Feature {
  readonly name: string = portMappingTexts.name;
  readonly warningKind = "connections";
  /** Renews the mapping far more often than its lease requires, to notice a reboot or a new address of the gateway. */
  readonly tasks = [{ everyMs: 30_000, startsAtOnce: true, run: () => this.#reconcile() }];
  readonly #context: FeatureContext;
  readonly #connections: () => readonly ConnectionStatus[];
  readonly #platform: PortMappingPlatform;
  readonly #external = new Variable<Endpoint | undefined>(undefined, isDeepStrictEqual);
  /** This host's address and port on the outside of the gateway. Undefined while there is no mapping. */
  readonly external: Input<Endpoint | undefined> = this.#external;
  #mapping: Mapping | undefined;
  #failure: string | undefined;
  #hasEnded = false;

  constructor(context: FeatureContext, connections: () => readonly ConnectionStatus[], platform: PortMappingPlatform) {
    this.#context = context;
    this.#connections = connections;
    this.#platform = platform;
  }

  /** Renews the mapping now, and returns its external address and port. Waits at most `waitMsMax` for the gateway. */
  async current(): Promise<Endpoint | undefined> {
    await Promise.race([this.#reconcile(), this.#context.clock.sleep(waitMsMax)]);
    return this.external.get();
  }

  /** Removes the mapping from the gateway, and stops renewing it. */
  async end(): Promise<void> {
    this.#hasEnded = true;
    await this.current();
  }

  statusLine(): string {
    if (!this.#mapping) return this.#failure === undefined ? portMappingTexts.pending : "none";
    const { external, gateway, path } = this.#mapping;
    return `${formatEndpoint(external)}, via ${gateway.protocol} from ${path.gateway}`;
  }

  warnings(): readonly string[] {
    const cause = this.#mapping ? this.#contradiction(this.#mapping) : this.#failure;
    if (cause === undefined) return [];
    return [
      `${portMappingTexts.failed}: ${cause}. Check the home router's settings, or run: weave set --no-port-mapping`,
    ];
  }

  /**
   * Returns why the mapping seems not to work, judging by the connections with hosts on the internet. A host cannot
   * test its own mapping, because many gateways do not forward connections from the LAN to their external address.
   */
  #contradiction({ path, external }: Mapping): string | undefined {
    const { self, peers, port } = this.#context;
    const hostOf = (address: string) => parseHostPort(address, port)?.host ?? "";
    const outside = this.#connections().filter(
      ({ state, address }) => state === "established" && isPublicIpv4(hostOf(address)),
    );
    const links = outside.flatMap(({ peer }) => (peer && peers()?.get(peer)?.connections) ?? []);
    const seen = links
      .filter(({ peer }) => peer === self)
      .map(({ remote }) => hostOf(remote))
      .filter(isPublicIpv4);
    const claim = `gateway ${path.gateway} reports ${formatEndpoint(external)}`;
    if (seen.length > 0 && !seen.includes(external.host))
      return `${claim}, but other hosts see this host at ${seen[0]}`;
    if (outside.length > 0 && outside.every(({ outbound, oneWay }) => outbound && oneWay))
      return `${claim}, but other hosts cannot connect to that address; this host's firewall must also allow port ${port}`;
    return undefined;
  }

  /** Creates or renews the mapping, or removes it after `end`. It never rejects: an error is kept in `#failure`. */
  readonly #reconcile = coalesced(async () => {
    const before = { line: this.statusLine(), failure: this.#failure };
    try {
      if (this.#hasEnded) {
        if (this.#mapping) await this.#platform.removeMapping(this.#mapping);
        this.#mapping = undefined;
        return;
      }
      this.#mapping = await this.#map();
      this.#failure = undefined;
      if (this.statusLine() === before.line) return;
      const { port } = this.#mapping.external;
      this.#context.store.write([{ key: portKey, value: Buffer.from(String(port)), mayWait: true }]);
      this.#context.event(event("info", "port-mapped", { mapping: this.statusLine() }));
    } catch (error) {
      this.#mapping = undefined;
      this.#failure = (error as Error).message;
      if (this.#failure !== before.failure)
        this.#context.event(event("warn", "port-not-mapped", { reason: this.#failure }));
    } finally {
      this.#external.set(this.#mapping?.external);
    }
  });

  async #map(): Promise<Mapping> {
    const { store, random, port } = this.#context;
    const path = await this.#platform.defaultGatewayPath(port);
    const last = this.#mapping;
    if (last?.path.gateway === path.gateway && last.path.local === path.local) {
      // If the renewal fails, discovery starts again below: after a reboot the gateway may have another URL or
      // protocol.
      const renewed = await this.#platform
        .mapBoth(path, last.gateway, last.external.port)
        .catch(fallBackTo(undefined, "port-mapping-is-requested-anew"));
      if (renewed) return renewed;
    }
    const nonce = store.get(nonceKey) ?? random.bytes(12);
    if (!store.get(nonceKey)) store.write([{ key: nonceKey, value: nonce, mayWait: true }]);
    return this.#platform.createMapping(path, nonce, Number(Buffer.from(store.get(portKey) ?? []).toString()) || port);
  }
}

async function defaultGatewayPath(port: number): Promise<GatewayPath> {
  const routes = await listRoutes({ family: "IPv4", table: mainTable, prefixLength: 0 });
  const gateway = routes.toSorted((a, b) => (a.metric ?? 0) - (b.metric ?? 0)).find((route) => route.gateway)?.gateway;
  const local = gateway && (await routeTo(gateway))?.source;
  if (!gateway || !local) throw new Error("this host has no IPv4 default gateway");
  return { gateway, local, port };
}
