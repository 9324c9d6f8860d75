/**
 * Runs in a container of one host, and attaches and detaches a network namespace through another host's API. Prints as
 * JSON how many milliseconds after each request this host's DNS server had the change.
 *
 * Arguments: the other host's API socket, the namespace, and the number of rounds.
 */
import { Resolver } from "node:dns/promises";
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../../api/client.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";

const [socket = "", container = "", rounds] = process.argv.slice(2);
const client = new WeaveClient({ socket, timeoutMs: 20_000 });
const resolver = new Resolver({ timeout: 2_000 });
resolver.setServers([linkLocalAddress]);
/** Longer than gossip's pacing, so that one round does not delay the next. */
const pauseMs = 300;

async function timeUntil(name: string, resolves: boolean, change: () => Promise<unknown>): Promise<number> {
  await sleep(pauseMs);
  const startedAt = performance.now();
  const poll = async () => {
    while ((await resolver.resolve4(`${name}.weave.internal`).then(Boolean, () => false)) !== resolves) await sleep(1);
    return performance.now() - startedAt;
  };
  const [ms] = await Promise.all([poll(), change()]);
  return ms;
}

const delays = { added: [] as number[], removed: [] as number[] };
for (let round = 0; round < Number(rounds); round++) {
  const name = `probe${round}`;
  const attach = () => client.call("POST /v1/containers", { container, names: [name] });
  const detach = () => client.call("DELETE /v1/containers/{container}", { container });
  delays.added.push(await timeUntil(name, true, attach));
  delays.removed.push(await timeUntil(name, false, detach));
}
process.stdout.write(JSON.stringify(delays));
