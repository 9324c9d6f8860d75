/** The small steps that most journeys take on the hosts of a lab. Status comes from the API, because a command costs 250 ms. */
import { cp, readdir, rm } from "node:fs/promises";
import { join } from "node:path";
import { expect } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { labDirectory } from "../../../weave-cli/lab/state.ts";
import { type MeshLab, until } from "./mesh-lab.ts";

/** `./test/run --full` adds the rare and long steps. */
export const isFull = process.env["WEAVE_TEST_FULL"] === "1";

/** `expect.poll` with time for a busy machine. */
export const eventually = <Value>(read: () => Value, timeout = 60_000) => expect.poll(read, { timeout, interval: 300 });

/** Matches a command that failed with this exit status and message. */
export const failure = (status: number, message: string | RegExp) => ({
  status,
  stderr: typeof message === "string" ? expect.stringContaining(message) : expect.stringMatching(message),
});

/** The address of a host in the underlay, until it moves. */
export const underlayOf = (host: string) => `10.99.0.${host.slice(1)}`;

export function stepsOn(lab: MeshLab) {
  const statusOf = (host: string) => lab.client(host).call("GET /v1/status");
  const stateOf = (host: string) => join(labDirectory(lab.name), host, "state");
  /** `to`: a container or an address. */
  const pings = async (from: string, to: string, ...flags: string[]) =>
    (await lab.exec(from, "ping", "-c1", "-W1", ...flags, /^h\d+c\d+$/.test(to) ? lab.address(to) : to)).status === 0;
  return {
    statusOf,
    /** The host's state directory, as this process sees it. */
    stateOf,
    pings,
    /** The output of `weave WORDS`. @throws if it fails */
    weave: (host: string, ...words: string[]) => lab.ok(host, "weave", ...words),
    /** `weave WORDS`, whatever its exit status. */
    tries: (host: string, ...words: string[]) => lab.exec(host, "weave", ...words),
    /** The output of a script. @throws if it fails */
    sh: (member: string, script: string) => lab.ok(member, "sh", "-ec", script),
    /** Waits for an answer to a ping. */
    reaches: (from: string, to: string, ...flags: string[]) =>
      until(() => pings(from, to, ...flags), { what: `${from} to reach ${to}` }),
    /** Waits for a ping without an answer. */
    loses: (from: string, to: string) => until(async () => !(await pings(from, to)), { what: `${from} to lose ${to}` }),
    /** A token of this admin. */
    invite: async (admin: string, ...flags: string[]) =>
      (await lab.json<{ token: string }>(admin, "invite", ...flags)).token,
    /** The established control connection to a peer, if there is one. */
    connectionOf: async (host: string, peer: string) =>
      (await statusOf(host)).connections.find(({ name, state }) => name === peer && state === "established"),
    /** The members as the host knows them: `h1 admin, h2 member`. */
    membersOn: async (host: string) =>
      (await lab.client(host).call("GET /v1/members")).members.map(({ name, state }) => `${name} ${state}`).join(", "),
    /** Kills the router, and starts another one. */
    restart: async (host: string) => {
      await labKill(lab.name, host, "router");
      await labStart(lab.name, host);
    },
    /** Replaces the content of the state directory, which itself is mounted in the host. Without `copy` it stays empty. */
    replaceState: async (host: string, copy?: string) => {
      for (const name of await readdir(stateOf(host))) await rm(join(stateOf(host), name), { recursive: true });
      if (copy !== undefined) await cp(copy, stateOf(host), { recursive: true });
    },
  };
}
