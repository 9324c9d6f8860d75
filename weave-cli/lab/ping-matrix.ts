/**
 * Sends a ping from every container of a lab to every other, over the overlay. Only a few run at a time, so that the
 * result does not depend on the machine's processors.
 */

import { netnsOfName } from "../../host/netns.ts";
import { run } from "../../host/run.ts";
import { atMost } from "../../host/serialize.ts";
import type { LabView } from "./list.ts";

export interface PingResult {
  readonly from: string;
  readonly to: string;
  /** The round-trip time. Undefined if the ping was not answered. */
  readonly rttMs: number | undefined;
}

export interface PingOptions {
  /** How long an answer may take; 2 s when absent. */
  readonly waitMs?: number;
  /** Whether to ping the containers' IPv6 addresses instead of their IPv4 addresses. */
  readonly ipv6?: boolean;
}

const pingsAtOnce = 4;
/** Allows for a second ARP request: the first may be lost while hosts connect, and the kernel repeats it after 1 s. */
const defaultWaitMs = 2_000;

/** A result for each ordered pair of containers that have an address, ordered by from, then to. */
export async function pingMatrix(lab: LabView, options: PingOptions = {}): Promise<readonly PingResult[]> {
  const containers = lab.hosts.flatMap((host) => host.containers);
  const pairs = containers.flatMap((from) =>
    containers.flatMap((to) => {
      const address = (options.ipv6 === true ? to.ipv6 : to.addresses)[0];
      return from.name === to.name || address === undefined ? [] : [{ from, to, address }];
    }),
  );
  const limited = atMost(pingsAtOnce);
  return Promise.all(
    pairs.map(async ({ from, to, address }) => {
      const rttMs = await limited(() => ping(netnsOfName(from.netns), address, options.waitMs ?? defaultWaitMs));
      return { from: from.name, to: to.name, rttMs };
    }),
  );
}

/**
 * Sends one ping from a network namespace. Returns the round-trip time in milliseconds, or undefined without answer.
 */
export async function ping(netns: string, address: string, waitMs: number): Promise<number | undefined> {
  const args = ["-n", "-c", "1", "-W", String(waitMs / 1000), address];
  const { status, stdout } = await run("ping", args, { netns, acceptStatus: [0, 1, 2], timeoutMs: waitMs + 5_000 });
  const rtt = /time=([\d.]+) ms/.exec(stdout)?.[1];
  return status === 0 && rtt !== undefined ? Number(rtt) : undefined;
}
