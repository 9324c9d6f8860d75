/**
 * Whether the host can send containers' packets straight to an address of the underlay, and take them from there: it must be
 * on a segment of ours, and the host's own settings must let them pass. Changes nothing.
 */
import { run } from "../../host/run.ts";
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

interface UnderlayRoute {
  readonly dst: string;
  readonly dev: string;
  readonly gateway?: string;
  readonly prefsrc?: string;
}

/** One program for all of them. */
export async function segmentsOf(addresses: readonly string[]): Promise<ReadonlyMap<string, Segment>> {
  if (addresses.length === 0) return new Map();
  const input = addresses.map((address) => `route get ${address}\n`).join("");
  const { stdout } = await run("ip", ["-j", "-4", "-force", "-batch", "-"], { input, acceptStatus: [0, 1, 2] });
  const routes = stdout
    .split("\n")
    .flatMap((line) => (line.startsWith("[") ? (JSON.parse(line) as UnderlayRoute[]) : []));
  const found = new Map(routes.map((route) => [route.dst, route]));
  const devices = [...new Set(routes.map(({ dev }) => dev))];
  const troubles = new Map(
    await Promise.all(devices.map(async (device) => [device, await troubleOf(device)] as const)),
  );
  return new Map(
    addresses.map((address): [string, Segment] => {
      const { dev: device, gateway, prefsrc: source } = found.get(address) ?? {};
      if (device === undefined) return [address, { device, why: `this host has no route to ${address}` }];
      // A tunnel must not lead into the mesh itself.
      if (device.startsWith("weave"))
        return [address, { device: undefined, why: `this host reaches ${address} only through the mesh` }];
      if (gateway !== undefined)
        return [address, { device, source, why: `${address} is on another segment, behind the router ${gateway}` }];
      return [address, { device, source, why: troubles.get(device) }];
    }),
  );
}

/** What of the host's settings is in the way of containers' packets on an interface of the underlay. Reads files only. */
export async function troubleOf(device: string): Promise<string | undefined> {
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
