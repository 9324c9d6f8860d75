/**
 * Whether the host can send containers' packets straight to an address of the underlay, and take them from there: it must be
 * on a segment of ours, and the host's own settings must let them pass. Changes nothing.
 */
import { familyOf, isIp } from "../../base/ip.ts";
import { routeTo } from "../../host/netlink/route.ts";
import { readSysctl } from "../../host/sysctl.ts";

/** How an underlay address is reached. */
export interface Segment {
  /** Undefined: there is no route. */
  readonly device: string | undefined;
  /** This host's address in packets that it sends there. */
  readonly source?: string | undefined;
  /** Why packets of containers cannot be sent or taken there; undefined: they can, directly. */
  readonly why: string | undefined;
}

export async function segmentsOf(addresses: readonly string[]): Promise<ReadonlyMap<string, Segment>> {
  const routes = await Promise.all(
    addresses.map(async (address) => (familyOf(address) === "IPv4" && isIp(address) ? routeTo(address) : undefined)),
  );
  const devices = [...new Set(routes.flatMap((route) => route?.device ?? []))];
  const problems = new Map(
    await Promise.all(devices.map(async (device) => [device, await problemOf(device)] as const)),
  );
  return new Map(
    addresses.map((address, at): [string, Segment] => {
      const { device, gateway, source } = routes[at] ?? {};
      if (device === undefined) return [address, { device, why: `this host has no route to ${address}` }];
      // A tunnel must not lead into the mesh itself.
      if (device.startsWith("weave"))
        return [address, { device: undefined, why: `this host reaches ${address} only through the mesh` }];
      if (gateway !== undefined)
        return [address, { device, source, why: `${address} is on another segment, behind the router ${gateway}` }];
      return [address, { device, source, why: problems.get(device) }];
    }),
  );
}

/** Describes a setting that blocks containers' packets on an interface of the underlay. Reads files only. */
export async function problemOf(device: string): Promise<string | undefined> {
  const setting = async (interfaceName: string, name: string) =>
    Number((await readSysctl(`net/ipv4/conf/${interfaceName}/${name}`)) ?? 0);
  if ((await setting(device, "forwarding")) === 0) {
    return `this host does not forward what arrives on ${device}: sysctl -w net.ipv4.ip_forward=1`;
  }
  // The kernel takes the larger one.
  if (Math.max(await setting("all", "rp_filter"), await setting(device, "rp_filter")) === 1) {
    const remedy = `sysctl -w net.ipv4.conf.${device}.rp_filter=2`;
    return `the strict reverse-path filter of ${device} would drop packets while ways change: ${remedy}`;
  }
  return undefined;
}
