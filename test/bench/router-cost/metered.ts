/** The idle traffic of one reachable host with `--conn-limit 4`, in a mesh whose other hosts have the default flags. */
import { setTimeout as sleep } from "node:timers/promises";
import { underlayInterface } from "../../../weave-cli/lab/underlay.ts";
import { founder, ManyHosts } from "../../lab/support/topologies/many-hosts.ts";
import { megabytesPerDay } from "../at-rest.ts";
import { say } from "../progress.ts";
import type { Situation } from "./situation.ts";

const hosts = Number(process.env["WEAVE_BENCH_METERED_HOSTS"] ?? 10);
const limit = 4;
/** A session with a host that is no neighbour, and its keepalives, end five minutes after its last traffic. */
const settleSeconds = 330;
/** Four intervals of the pings on an idle connection. */
const countedSeconds = 100;

export const metered: Situation = {
  name: "metered",
  what: `one idle host with --conn-limit ${limit} among ${hosts}, extrapolated from ${countedSeconds} s`,
  async measure(weave, signal) {
    await using mesh = await ManyHosts.found(`metered${process.pid}`, hosts, weave, signal);
    const others = mesh.names.slice(0, -1);
    const host = mesh.names.at(-1) as string;
    await mesh.grow([founder], others.slice(1));
    await mesh.awaitFullMesh(others, others.length);
    await mesh.weave(host, "set", `--conn-limit=${limit}`);
    await mesh.join([host]);
    say(`settling for ${settleSeconds} s, then counting for ${countedSeconds} s`);
    const megabytes = await idleMegabytesPerDay(mesh, host, signal);
    const { connections } = await mesh.client(host).call("GET /v1/status");
    return {
      "sent and received, MB a day": megabytes,
      "control connections": connections.filter(({ state }) => state === "established").length,
      "hosts whose container got no answer from its container": (await mesh.unansweredPings(others, [host])).length,
    };
  },
};

/** Waits until the host's paths are idle, and then counts its traffic in both directions, with all headers. */
export async function idleMegabytesPerDay(
  mesh: ManyHosts,
  host: string,
  signal = new AbortController().signal,
): Promise<number> {
  await sleep(1_000 * settleSeconds, undefined, { signal });
  return megabytesPerDay(`/proc/${mesh.routerPid(host)}/ns/net`, [underlayInterface], countedSeconds, signal);
}
