/**
 * Our interface plugin beside Debian's bridge with host-local, in the same rounds: an ADD alone, and many at once. How a
 * plugin is called is the caller's matter.
 */

/** How long each ADD took, in milliseconds, by round. */
export interface CniTimes {
  /** When nothing else is under way. */
  readonly aloneMs: number[][];
  /** When so many begin together. */
  readonly atOnceMs: number[][];
}

/** May return the duration of the ADD in milliseconds, if the call did more than that. */
export type CniCall = (plugin: string, command: "ADD" | "DEL", container: string) => Promise<unknown>;

const aloneARound = 10;

/** For each plugin, a configuration list with only that plugin, named after it. `leases`: a folder for host-local. */
export function networksWith(leases: string) {
  const same = { isDefaultGateway: true, ipMasq: false };
  const ipam = { type: "host-local", ranges: [[{ subnet: "10.210.0.0/16" }]], dataDir: leases };
  const plugins = [
    { type: "weave-net", ...same },
    { type: "bridge", bridge: "bench0", ...same, ipam },
  ];
  return new Map(plugins.map((plugin) => [plugin.type, { cniVersion: "1.0.0", name: plugin.type, plugins: [plugin] }]));
}

/** By plugin. `containers`: as many as begin together. */
export async function timeAdds(
  plugins: readonly string[],
  containers: readonly string[],
  rounds: number,
  call: CniCall,
): Promise<Readonly<Record<string, CniTimes>>> {
  const times = new Map(plugins.map((plugin): [string, CniTimes] => [plugin, { aloneMs: [], atOnceMs: [] }]));
  const add = async (plugin: string, container: string) => {
    const since = performance.now();
    const own = await call(plugin, "ADD", container);
    return typeof own === "number" ? own : performance.now() - since;
  };
  // The first makes bridge and gateway.
  for (const plugin of plugins) for (const command of ["ADD", "DEL"] as const) await call(plugin, command, "first");
  for (let round = 0; round < rounds; round++) {
    for (const [plugin, { aloneMs, atOnceMs }] of round % 2 === 0 ? times : [...times].toReversed()) {
      const alone: number[] = [];
      for (const container of containers.slice(0, aloneARound)) {
        alone.push(await add(plugin, container));
        await call(plugin, "DEL", container);
      }
      aloneMs.push(alone);
      atOnceMs.push(await Promise.all(containers.map((container) => add(plugin, container))));
      for (const container of containers) await call(plugin, "DEL", container);
    }
  }
  return Object.fromEntries(times);
}
