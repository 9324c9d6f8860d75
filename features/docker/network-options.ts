/**
 * Checks the options of `docker network create` and of Compose's `networks:`. An option takes effect, is harmless, or
 * is refused.
 */

import { parseCidr } from "../../base/address.ts";
import { carriesIpv6 } from "../../host/devices/sysctl.ts";
import { addressSpace, ipv6PoolFor } from "./addresses.ts";
import { dockerRefusal, unsupportedInDocker } from "./error.ts";
import { mtuOption } from "./known-networks.ts";
import type { DockerOverlay } from "./plugin.ts";
import type { PluginRequest } from "./plugin-request.ts";

/** The address space of `--ipam-driver null`. */
const noAddressSpace = "null";
/** Matches the texts that Docker reads as the boolean true. */
const yes = /^(1|t|true)$/i;

/**
 * The supported `--opt` (in Compose `driver_opts`) options. `accepts` checks a value, and `instead` is the advice if it
 * is refused.
 */
const driverOptions = new Map<string, { readonly accepts: (value: string) => boolean; readonly instead?: string }>([
  [
    mtuOption,
    { accepts: (value) => /^\d+$/.test(value) && Number(value) >= 576, instead: "Use a value of at least 576" },
  ],
  // Docker itself acts on the next two options.
  ["com.docker.network.enable_ipv4", { accepts: (value) => yes.test(value) }],
  ["com.docker.network.enable_ipv6", { accepts: () => true }],
  // This option is accepted but ignored, because the router names its bridges itself.
  ["com.docker.network.bridge.name", { accepts: () => true }],
  ["com.docker.network.bridge.default_bridge", { accepts: (value) => !yes.test(value) }],
  [
    "com.docker.network.bridge.enable_icc",
    { accepts: (value) => yes.test(value), instead: "Use a network policy to isolate containers from each other" },
  ],
  [
    "com.docker.network.bridge.enable_ip_masquerade",
    {
      accepts: (value) => yes.test(value),
      instead: "For a network without external access, use --internal (`internal: true` in Compose)",
    },
  ],
  [
    "com.docker.network.bridge.host_binding_ipv4",
    { accepts: (value) => value === "0.0.0.0", instead: "Specify the address in each --publish (`ports` in Compose)" },
  ],
  // This option is accepted for compatibility with Weave Net.
  ["works.weave.multicast", { accepts: (value) => value === "" || yes.test(value) }],
]);

/** Handles `CreateNetwork`, which only checks the new network's pools and options. @throws DOCKER_REFUSED */
export function createNetwork(request: PluginRequest, overlay: DockerOverlay): object {
  unlockPool(request, overlay);
  if (overlay.isRouted()) {
    throw dockerRefusal(
      "cannot create a Docker network in a routed mesh (--mode routed). Attach containers with weave attach",
    );
  }
  checkPools(request, overlay);
  const given = request.Options["com.docker.network.generic"];
  for (const [option, value] of Object.entries(given)) {
    const { accepts, instead } = driverOptions.get(option) ?? {};
    if (accepts?.(String(value))) continue;
    const why = `weave does not support ${option}=${String(value)}${instead === undefined ? "" : `. ${instead}`}`;
    throw unsupportedInDocker(why, `--opt ${option}`, `\`${option}\` from \`driver_opts\``);
  }
  if (request.IPv6Data.length > 0 && !carriesIpv6(Math.min(overlay.mtu, Number(given[mtuOption] ?? overlay.mtu))))
    throw unsupportedInDocker("IPv6 requires an MTU of at least 1280", "--ipv6", "`enable_ipv6`");
  return {};
}

/**
 * Releases the lock under which networks are created one at a time (pool-lock.ts). The lock is identified by the pool's
 * subnet. A network without `--subnet` has the pool 0.0.0.0/0, whose id is in the gateway address.
 */
function unlockPool(request: PluginRequest, { pools }: DockerOverlay): void {
  for (const pool of request.IPv4Data) {
    const subnet = pool.Pool;
    pools.end(subnet === "0.0.0.0/0" ? pool.Gateway?.split("/")[0] : subnet);
  }
}

function checkPools(request: PluginRequest, overlay: DockerOverlay): void {
  const [ipv4, ...more] = request.IPv4Data;
  if (ipv4 === undefined)
    throw unsupportedInDocker("IPv4 cannot be disabled on a weave network", "--ipv4=false", "`enable_ipv4`");
  const space = ipv4.AddressSpace;
  if (space === noAddressSpace) return;
  if (space !== addressSpace) {
    throw dockerRefusal(
      "Docker would assign the same addresses on each host. Run `docker network create -d weave --ipam-driver weave NAME`. " +
        "In Compose, add `ipam: { driver: weave }`",
    );
  }
  if (more.length > 0)
    throw unsupportedInDocker(
      "a weave network can have only one IPv4 subnet",
      "the second --subnet",
      "it from `ipam.config`",
    );
  if (Object.keys(ipv4.AuxAddresses).length > 0) {
    const why = "weave cannot reserve individual addresses. To keep them free, use --ip-range (`ip_range` in Compose)";
    throw unsupportedInDocker(why, "--aux-address", "`aux_addresses`");
  }
  const subnet = parseCidr(ipv4.Pool ?? "");
  const due = () => ipv6PoolFor(subnet?.prefixLength ? subnet : undefined, overlay);
  if (request.IPv6Data.every((pool) => pool.Pool === due())) return;
  const why = `the IPv6 subnet of this network ${subnet?.prefixLength ? `must be ${due()}, which is the default` : "is derived from its IPv4 subnet"}`;
  throw unsupportedInDocker(why, "the IPv6 --subnet", "it from `ipam.config`");
}
