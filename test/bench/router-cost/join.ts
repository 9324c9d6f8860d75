/** Measures the cost of a join, a restart and `weave status` for each of the other hosts of a full mesh. */
import { setTimeout as sleep } from "node:timers/promises";
import { founder, ManyHosts, type Usage } from "../../lab/support/topologies/many-hosts.ts";
import type { Reading, Situation } from "./situation.ts";

/** The hosts that are members before the first measured join. */
const members = 25;
const joins = 2;
/** The routers have done the work for an event this long after it. */
const aftermathMs = 5_000;
/** Routers delay some writes by up to 30 s, so a join is followed for this long. */
const delayedMs = 32_000;

export const join: Situation = {
  name: "join",
  what: `each of the other hosts, in a full mesh of ${members} that more hosts join`,
  async measure(weave, signal) {
    await using mesh = await ManyHosts.found(`wb${process.pid}-join`, members + joins, weave, signal);
    const pause = (ms: number) => sleep(ms, undefined, { signal });
    const bystanders = mesh.names.slice(1, members);
    await mesh.join(bystanders);
    await mesh.awaitFullMesh([founder, ...bystanders], members);
    await pause(3 * aftermathMs);

    const usageOf = async (play: () => Promise<unknown>) => {
      const read = await mesh.meter(bystanders);
      await play();
      await pause(aftermathMs);
      return read();
    };
    const restart = await usageOf(async () => {
      await mesh.crashRouter(founder);
      await mesh.awaitFullMesh([founder], members);
    });
    const status = await usageOf(() => mesh.weave(founder, "status"));
    // This also lets the routers finish the writes that they have delayed so far.
    const rest = await usageOf(() => pause(delayedMs - aftermathMs));

    const soon: Usage[] = [];
    const later: Usage[] = [];
    for (const [earlier, host] of mesh.names.slice(members).entries()) {
      const read = await mesh.meter(bystanders);
      await mesh.join([host]);
      await mesh.awaitFullMesh([host], members + earlier + 1);
      await pause(aftermathMs);
      for (const usage of read()) soon.push(usage);
      await pause(delayedMs - aftermathMs);
      for (const usage of read()) later.push(usage);
    }
    return {
      ...figuresOf("a join and 5 s", soon),
      ...figuresOf("a join and 32 s", later),
      ...figuresOf("32 s without an event", rest),
      ...figuresOf("a restart and 5 s", restart),
      ...figuresOf("weave status and 5 s", status),
    };
  },
};

/** The mean of all hosts. A median would hide work that only some of them do, such as compacting the heap. */
function figuresOf(event: string, usages: readonly Usage[]): Reading {
  const mean = (figure: keyof Usage) => usages.reduce((sum, usage) => sum + usage[figure], 0) / usages.length;
  return {
    [`${event}: CPU time, ms`]: mean("cpuMs"),
    [`${event}: written, kB`]: mean("writtenBytes") / 1_000,
    [`${event}: received, kB`]: mean("receivedBytes") / 1_000,
  };
}
