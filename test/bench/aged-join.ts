/** `--aged-join`: the CPU time of a join to a mesh that has seen 50 ephemeral hosts a day, against a join to a new mesh. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as sleep, setImmediate as yieldToSignals } from "node:timers/promises";
import { fromHex } from "../../base/bytes.ts";
import { SqliteStore } from "../../base/store.ts";
import { deriveIdentity } from "../../crypto/identity.ts";
import { realCrypto as crypto } from "../../crypto/primitives.ts";
import { MemoryDisk } from "../../ipam-crdt/testing/world.ts";
import { buildLab } from "../../weave-cli/lab/build.ts";
import { labDown } from "../../weave-cli/lab/down.ts";
import { processesOf } from "../../weave-cli/lab/host-process.ts";
import { hostNamed, type Lab } from "../../weave-cli/lab/state.ts";
import { Churn, dayMs } from "../members/churn.ts";
import { inside } from "./lab-networks.ts";
import { cpuSecondsOf } from "./process-usage.ts";
import { say } from "./progress.ts";
import { quantileOf } from "./statistics.ts";

interface Join {
  /** The CPU time of the joining router, from its start until shortly after it has stored all records. */
  readonly cpuSeconds: number;
  /** The admin's records of membership and ring. */
  readonly records: number;
}
type Joins = Record<"fresh" | "aged", Join[]>;

const [freshAdmin, agedAdmin, joiner] = ["h1", "h2", "h3"] as const;
const timeoutMs = 300_000;
/** The time for the work that follows the last record. */
const settleMs = 3_000;

export async function measureAgedJoin(days: number, rounds: number, signal: AbortSignal): Promise<Joins> {
  const name = `wb${process.pid}-age`;
  const joins: Joins = { fresh: [], aged: [] };
  try {
    const lab = await buildLab({ name, hosts: 3, containers: 0, topology: "full", encrypt: true });
    await weave(lab, agedAdmin, "launch");
    await weave(lab, agedAdmin, "stop");
    await ageStore(lab, days, signal);
    for (const admin of [freshAdmin, agedAdmin]) await weave(lab, admin, "launch");
    for (let round = 1; round <= rounds && !signal.aborted; round++) {
      joins.fresh.push(await measureJoin(lab, freshAdmin));
      joins.aged.push(await measureJoin(lab, agedAdmin));
      say(`round ${round} of ${rounds}`);
    }
    return joins;
  } finally {
    await labDown(name);
  }
}

/** Plays the days that end now on a copy of the stopped admin's store, and writes the result back. */
async function ageStore(lab: Lab, days: number, signal: AbortSignal): Promise<void> {
  const { seed } = JSON.parse(readFileSync(stateFile(lab, agedAdmin, "identity.json"), "utf8")) as { seed: string };
  const admin = deriveIdentity(crypto, fromHex(seed) as Uint8Array);
  const real = SqliteStore.open(stateFile(lab, agedAdmin, "weave.db"));
  const store = new MemoryDisk();
  store.write(real.keys("").map((key) => ({ key, value: real.get(key) })));
  const churn = new Churn({ crypto, store, admin, startMs: Date.now() - days * dayMs, vanishing: 0.2 });
  for (let day = 1; day <= days && !signal.aborted; day++) {
    churn.playDay();
    if (day % 100 === 0 || day === days) say(`day ${day}: the store has ${store.values.size} entries`);
    await yieldToSignals();
  }
  real.write([...new Set([...real.keys(""), ...store.keys("")])].map((key) => ({ key, value: store.get(key) })));
  real.close();
}

async function measureJoin(lab: Lab, admin: string): Promise<Join> {
  const { token } = JSON.parse(await weave(lab, admin, "invite", "--json")) as { token: string };
  await weave(lab, joiner, "join", token);
  const deadline = performance.now() + timeoutMs;
  while (!recordsOn(lab, admin).isSubsetOf(recordsOn(lab, joiner))) {
    if (performance.now() > deadline) throw new Error(`${joiner} has not received all records of ${admin}`);
    await sleep(250);
  }
  await sleep(settleMs);
  const routers = await processesOf(hostNamed(lab, joiner), "router");
  const cpuSeconds = cpuSecondsOf(routers.map(({ pid }) => pid));
  await weave(lab, joiner, "reset", "--force");
  return { cpuSeconds, records: recordsOn(lab, admin).size };
}

function recordsOn(lab: Lab, host: string): ReadonlySet<unknown> {
  const database = new DatabaseSync(stateFile(lab, host, "weave.db"), { readOnly: true, timeout: 5_000 });
  const rows = database.prepare("SELECT key FROM state WHERE key LIKE 'member/%' OR key LIKE 'ring/%'").all();
  database.close();
  return new Set(rows.map(({ key }) => key));
}

function stateFile(lab: Lab, host: string, name: string): string {
  return join(hostNamed(lab, host).directory, "state", name);
}

async function weave(lab: Lab, host: string, ...words: string[]): Promise<string> {
  const { status, stdout, stderr } = await inside(lab).exec(host, "weave", ...words);
  if (status !== 0) throw new Error(`weave ${words[0]} failed on ${host}: ${stderr}`);
  return stdout;
}

export function agedJoinText({ fresh, aged }: Joins, days: number): string {
  const median = (joins: readonly Join[]) =>
    quantileOf(
      joins.map(({ cpuSeconds }) => cpuSeconds),
      0.5,
    ) ?? Number.NaN;
  const line = (what: string, joins: readonly Join[]) =>
    `${what.padEnd(20)}${median(joins).toFixed(2)} s of CPU time, ${joins[0]?.records} records`;
  const ratio = `${"ratio".padEnd(20)}${(median(aged) / median(fresh)).toFixed(2)}`;
  return [line("new mesh", fresh), line(`after ${days} days`, aged), ratio].join("\n");
}
