/** A server, h1, and homes whose NATs forget after 30 s. Each home has one container. */
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { netnsOfName } from "../../../../host/netns.ts";
import { labDown } from "../../../../weave-cli/lab/down.ts";
import { labRun, withMeshDns } from "../../../../weave-cli/lab/exec.ts";
import { createLabClient } from "../../../../weave-cli/lab/host-process.ts";
import type { NatKind } from "../../../../weave-cli/lab/nat.ts";
import { labKill, labStart } from "../../../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../../../weave-cli/lab/state.ts";
import { labUp } from "../../../../weave-cli/lab/up.ts";
import { until } from "../mesh-lab.ts";

export const natTimeoutMs = 30_000;
/** For a busy machine. */
const defaultTimeoutMs = 120_000;
let labsMade = 0;

export type HomesLab = Awaited<ReturnType<typeof homesLab>>;

/** `kinds`: of h2, h3 and so on. */
export async function homesLab(kinds: readonly NatKind[], launchFlags: readonly string[] = []) {
  const name = `t${process.pid}-h${++labsMade}`;
  const nats = Object.fromEntries(kinds.map((kind, at) => [`h${at + 2}`, kind]));
  const mesh = { hosts: kinds.length + 1, containers: 1, topology: "full", encrypt: true, launchFlags } as const;
  await labUp({ name, ...mesh, nats, natTimeoutSeconds: natTimeoutMs / 1_000, timeoutMs: 2 * defaultTimeoutMs });
  const lab = await readLab(name);
  const run = async (member: string, script: string) =>
    labRun(await withMeshDns({ lab: name, member, command: "sh", args: ["-ec", script] }), {
      timeoutMs: defaultTimeoutMs,
    });
  const happens = (what: string, check: () => Promise<boolean>, timeoutMs: number) =>
    until(check, { what, timeoutMs, everyMs: 500 }).catch((error: Error) => {
      if (error.message.includes(`in vain for ${what}`)) return false;
      throw error;
    });
  const contacts = (host: string) => {
    using store = new DatabaseSync(join(hostNamed(lab, host).directory, "state/weave.db"), {
      readOnly: true,
      timeout: 10_000,
    });
    const rows = store
      .prepare("SELECT CAST(value AS TEXT) AS text FROM state WHERE key LIKE 'datapath/contact/%'")
      .all();
    return rows.map(({ text }) => JSON.parse(String(text)) as { host: string; pairKey: string });
  };
  return {
    name,
    contacts,
    /** Waits until the host has stored that it reached a member at this address. Only a direct path causes that. */
    stores: (host: string, address: string) =>
      until(async () => contacts(host).find((contact) => contact.host === address), {
        what: `${host} to store ${address}`,
        timeoutMs: defaultTimeoutMs,
        everyMs: 250,
      }),
    host: (host: string) => hostNamed(lab, host),
    /** @throws if the script fails */
    async sh(member: string, script: string) {
      const { status, stdout, stderr } = await run(member, script);
      if (status !== 0) throw new Error(`${member}: ${script}: ${stdout}${stderr}`);
      return stdout;
    },
    /** Waits until `from` has a direct path to `to`. It causes no traffic. */
    becomesDirect: (from: string, to: string, timeoutMs = defaultTimeoutMs) =>
      happens(
        "a direct path",
        async () => (await createLabClient(hostNamed(lab, from)).call("GET /v1/trace", { to })).path === "sleeve",
        timeoutMs,
      ),
    /** Gives the container of `to` a new name, and waits until that of `from` reaches it by this name. */
    async talk(from: string, to: string, timeoutMs = defaultTimeoutMs) {
      const fresh = `name${Math.round(performance.now())}`;
      const host = hostNamed(lab, to);
      await createLabClient(host).call("POST /v1/containers", {
        container: netnsOfName(host.containers[0]!.netns),
        names: [fresh],
      });
      return happens(
        "an answer",
        async () => (await run(`${from}c1`, `ping -c1 -W1 ${fresh}`)).status === 0,
        timeoutMs,
      );
    },
    off: (host: string) => labKill(name, host, "host"),
    /** A power cut of these homes and their NATs. */
    async reboot(...hosts: string[]) {
      for (const host of hosts) await labKill(name, host, "host");
      await Promise.all(hosts.map((host) => labStart(name, host, { timeoutMs: defaultTimeoutMs })));
    },
    [Symbol.asyncDispose]: async () => {
      await labDown(name);
    },
  };
}
