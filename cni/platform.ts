/** The host operations that the router's CNI handlers use. */
import { resolveNetnsPath } from "../features/containers/plugin-namespace.ts";
import { routesThrough } from "../host/containers/inside.ts";
import { filterBridgedFrames } from "../host/devices/bridged-frames.ts";
import { listAddresses } from "../host/netlink/address.ts";
import { getLink } from "../host/netlink/link.ts";
import { macLeftByChain } from "./chain-result.ts";

export interface CniPlatform {
  readonly namespaceOf: typeof resolveNetnsPath;
  readonly macLeftByChain: typeof macLeftByChain;
  /** Lets netfilter see bridged frames. */
  filterBridgedFrames(): Promise<unknown>;
  /** Only CHECK uses this and the next two functions. */
  readonly getLink: typeof getLink;
  readonly listAddresses: typeof listAddresses;
  readonly routesThrough: typeof routesThrough;
}

export const realCniPlatform: CniPlatform = {
  namespaceOf: resolveNetnsPath,
  macLeftByChain,
  filterBridgedFrames,
  getLink,
  listAddresses,
  routesThrough,
};
