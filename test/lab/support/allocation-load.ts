/**
 * Allocations through the API of several hosts at once, and a ledger of the holder of
 * each address according to their answers. A call that gets no answer is repeated until it gets one, as a container
 * runtime does, so that routers may be killed under it. An answer that contradicts the ledger is a violation: two
 * holders of one address, an owner with another address than before, or one given again too soon.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { WeaveClient } from "../../../api/client.ts";
import type { WeaveError } from "../../../base/error.ts";
import type { MeshLab } from "./mesh-lab.ts";
import { eventually } from "./steps.ts";

interface Holder {
  readonly host: string;
  readonly container: string;
}

const interfaceName = "eth0";
/** A freed address is quarantined for 60 s; some less, for clocks that start at different moments. */
const quarantineMs = 55_000;
/** The errors of a call to a router that was killed or is stopping. */
const unanswered = /^API_(UNREACHABLE|TIMEOUT|ROUTER_ENDING|TOO_MANY_REQUESTS)$/;

export class AllocationLoad {
  readonly violations: string[] = [];
  /** By host: how many allocations were answered. */
  readonly answers = new Map<string, number>();
  readonly #held = new Map<string, Holder>();
  readonly #freedAt = new Map<string, number>();
  readonly #clients: ReadonlyMap<string, WeaveClient>;
  readonly #workers: Promise<void>[] = [];
  #isEnding = false;

  /** `pauseMs`: the pause of each host between two allocations. Every third time it gives its oldest address back. */
  constructor(clients: ReadonlyMap<string, WeaveClient>, pauseMs: number) {
    this.#clients = clients;
    for (const [host, client] of clients) this.#workers.push(this.#work(host, client, pauseMs));
  }

  /** Waits for the calls under way, and starts no others. */
  async end(): Promise<void> {
    this.#isEnding = true;
    await Promise.all(this.#workers);
  }

  /** Checks that a router still lists all its earlier allocations. Other calls may run meanwhile. */
  async check(host: string): Promise<void> {
    const before = new Map(this.#held);
    const client = this.#clients.get(host) as WeaveClient;
    const listed = new Map(
      (await answered(() => client.call("GET /v1/containers"))).map((one) => [one.id, one.addresses]),
    );
    for (const [address, holder] of before) {
      if (holder.host !== host || this.#held.get(address) !== holder) continue;
      const said = listed.get(`api:${holder.container}`)?.map(withoutPrefix);
      if (said?.length === 1 && said[0] === address) continue;
      this.violations.push(`${host} gave ${address} to ${holder.container} and now lists ${said?.join(", ")}`);
    }
  }

  async #work(host: string, client: WeaveClient, pauseMs: number): Promise<void> {
    const own: { readonly address: string; readonly container: string }[] = [];
    for (let number = 1; !this.#isEnding; number++) {
      const container = `${host}-${number}`;
      try {
        const { addresses } = await answered(() =>
          client.call("PUT /v1/addresses/{container}/{interface}", { container, interface: interfaceName }),
        );
        const [address = ""] = addresses.map(withoutPrefix);
        if (addresses.length !== 1) this.violations.push(`${host} gave ${container} ${addresses.length} addresses`);
        this.#record(address, { host, container });
        own.push({ address, container });
        const oldest = number % 3 === 0 ? own.shift() : undefined;
        if (oldest !== undefined) {
          this.#held.delete(oldest.address);
          await answered(() =>
            client.call("DELETE /v1/addresses/{container}/{interface}", {
              container: oldest.container,
              interface: interfaceName,
            }),
          );
          this.#freedAt.set(oldest.address, performance.now());
        }
      } catch (error) {
        this.violations.push(`${host} answered ${container} with ${(error as Error).message}`);
        return;
      }
      await sleep(pauseMs);
    }
  }

  #record(address: string, holder: Holder): void {
    this.answers.set(holder.host, (this.answers.get(holder.host) ?? 0) + 1);
    const other = this.#held.get(address);
    if (other !== undefined) {
      const both = `${other.container} of ${other.host} and ${holder.container} of ${holder.host}`;
      this.violations.push(`${address} was given twice: to ${both}`);
    }
    const agoMs = performance.now() - (this.#freedAt.get(address) ?? Number.NEGATIVE_INFINITY);
    if (agoMs < quarantineMs)
      this.violations.push(`${address} was given again ${Math.round(agoMs)} ms after it was freed`);
    this.#held.set(address, holder);
  }
}

/** Repeats a call until a router answers it. Another error than "no answer" is an answer. */
async function answered<Answer>(call: () => Promise<Answer>, timeoutMs = 60_000): Promise<Answer> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    try {
      return await call();
    } catch (error) {
      if (!unanswered.test((error as WeaveError).code) || performance.now() > deadline) throw error;
      await sleep(20);
    }
  }
}

/** Waits until the hosts show the same owners of the whole range, without a dispute. */
export async function expectOneRing(lab: MeshLab, hosts: readonly string[]): Promise<void> {
  const ringOf = async (host: string) => {
    const { owners, disputed, meshId } = (await lab.client(host).call("GET /v1/status")).ipam;
    expect(disputed).toEqual([]);
    expect(owners.reduce((sum, { share }) => sum + share, 0)).toBeCloseTo(1, 9);
    return [meshId, ...owners.map(({ id, addresses }) => `${id} ${addresses}`).toSorted()].join();
  };
  await eventually(async () => new Set(await Promise.all(hosts.map(ringOf))).size).toBe(1);
}

export function withoutPrefix(address: string): string {
  return address.split("/")[0] as string;
}
