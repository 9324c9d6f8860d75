/**
 * Checks that gateways answer. A probe is a TCP connection to the gateway's address on the mesh, which the gateway's
 * kernel refuses with a reset (route-guard.ts). So a probe takes the same path as other packets, direct or relayed, and
 * is answered even while the gateway's router is not running.
 */
import { connect } from "node:net";
import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import { type Input, Variable } from "../../base/input.ts";
import { areSameItems } from "../../base/lists.ts";
import type { Millis } from "../../base/time.ts";
import { probePort } from "./route-guard.ts";

export const probeEveryMs: Millis = 500;
/**
 * A gateway counts as down after more than this many unanswered probes, which is 2.5 to 3 s after it failed. The
 * datapath needs about 2 s to replace a dead path. Probes are counted instead of time, so that a stalled router
 * declares no gateway down.
 */
const unansweredMax = 5;
const probeTimeoutMs: Millis = unansweredMax * probeEveryMs;

/** Sends one probe, and calls `answered` if the gateway answers. */
export type SendGatewayProbe = (address: Ipv4, answered: () => void) => void;

export const probeByTcp: SendGatewayProbe = (address, answered) => {
  const socket = connect({ host: formatIpv4(address), port: probePort, timeout: probeTimeoutMs }).unref();
  socket.on("connect", () => socket.destroy());
  socket.on("timeout", () => socket.destroy());
  socket.on("error", ({ code }: NodeJS.ErrnoException) => {
    if (code === "ECONNREFUSED") answered();
  });
};

export class GatewayProbes {
  readonly #down = new Variable<readonly Ipv4[]>([], areSameItems);
  /** The gateways that counted as down in the last round. */
  readonly down: Input<readonly Ipv4[]> = this.#down;
  readonly #send: SendGatewayProbe;
  /** For each gateway's address, the number of probes since its last answer. */
  #unanswered = new Map<Ipv4, number>();

  constructor(send: SendGatewayProbe) {
    this.#send = send;
  }

  /** Whether the gateway at this address counts as up. An address that has not been probed yet counts as up. */
  answers(address: Ipv4): boolean {
    return (this.#unanswered.get(address) ?? 0) <= unansweredMax;
  }

  /**
   * Sends one probe to each of these gateways, and forgets all others. Call it every `probeEveryMs`. A gateway that is
   * down and has left the topology is not probed, because each probe would cause an ARP broadcast.
   */
  send(gateways: ReadonlyMap<Ipv4, { readonly isPresent: boolean }>): void {
    this.#unanswered = new Map(
      [...gateways.keys()].map((address) => [address, (this.#unanswered.get(address) ?? 0) + 1]),
    );
    this.#down.set([...gateways.keys()].filter((address) => !this.answers(address)));
    for (const [address, { isPresent }] of gateways)
      if (isPresent || this.answers(address))
        this.#send(address, () => {
          if (this.#unanswered.has(address)) this.#unanswered.set(address, 0);
        });
  }
}
