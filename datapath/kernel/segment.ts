/**
 * Finds out whether the host can exchange containers' packets with an underlay address by a plain route. The address
 * must be on a directly connected segment, and the host's sysctls must let the packets pass. This file changes nothing.
 */
import { familyOf, isIp } from "../../base/ip.ts";
import { readSysctl } from "../../host/devices/sysctl.ts";
import { routeTo } from "../../host/netlink/route.ts";

/** How an underlay address is reached. */
export interface UnderlaySegment {
  /** The egress interface towards the address. Undefined if there is no usable route. */
  readonly device: string | undefined;
  /** The source address of this host's packets to the address. */
  readonly source?: string | undefined;
  /** Why containers' packets cannot take a plain route to and from the address. Undefined if they can. */
  readonly why: string | undefined;
}

export async function segmentsOf(addresses: readonly string[]): Promise<ReadonlyMap<string, UnderlaySegment>> {
  const routes = await Promise.all(
    addresses.map(async (address) => (familyOf(address) === "IPv4" && isIp(address) ? routeTo(address) : undefined)),
  );
  const devices = [...new Set(routes.flatMap((route) => route?.device ?? []))];
  const problems = new Map(
    await Promise.all(devices.map(async (device) => [device, await underlayProblem(device)] as const)),
  );
  return new Map(
    addresses.map((address, at): [string, UnderlaySegment] => {
      const { device, gateway, source } = routes[at] ?? {};
      if (device === undefined) return [address, { device, why: `this host has no route to ${address}` }];
      // A tunnel must not lead into the mesh itself.
      if (device.startsWith("weave"))
        return [address, { device: undefined, why: `this host reaches ${address} only through the mesh` }];
      if (gateway !== undefined)
        return [address, { device, source, why: `${address} is on another segment, behind gateway ${gateway}` }];
      return [address, { device, source, why: problems.get(device) }];
    }),
  );
}

/** Describes a setting that blocks containers' packets on an interface of the underlay. Reads files only. */
export async function underlayProblem(device: string): Promise<string | undefined> {
  const setting = async (interfaceName: string, name: string) =>
    Number((await readSysctl(`net/ipv4/conf/${interfaceName}/${name}`)) ?? 0);
  if ((await setting(device, "forwarding")) === 0) {
    return `this host does not forward packets that arrive on ${device}; run sysctl -w net.ipv4.ip_forward=1`;
  }
  // The kernel applies the larger of the global and the interface's rp_filter value. 1 is strict mode.
  if (Math.max(await setting("all", "rp_filter"), await setting(device, "rp_filter")) === 1) {
    const remedy = `sysctl -w net.ipv4.conf.${device}.rp_filter=2`;
    return `strict reverse-path filtering on ${device} would drop packets while paths change; run ${remedy}`;
  }
  return undefined;
}
