/**
 * Checks that gateways answer. A probe is a TCP connection to the gateway's address on the mesh, which the gateway's kernel
 * refuses (features/subnet-routes/route-guard.ts). So it takes the path that packets take, direct or relayed, and needs no router there.
 */
import { connect } from "node:net";
import { formatIpv4, type Ipv4 } from "../../base/address.ts";
import type { Millis } from "../../base/time.ts";
import { probePort } from "./route-guard.ts";

export const probeEveryMs: Millis = 500;
/**
 * A gateway is down 2.5 to 3 s after it failed. The datapath needs about 2 s to replace a dead path. It is a count, so that
 * a stalled router blames no gateway.
 */
const unansweredMax = 5;
const probeTimeoutMs: Millis = unansweredMax * probeEveryMs;

/** Sends one probe, and calls `answered` if the gateway answers. */
export type Probe = (address: Ipv4, answered: () => void) => void;

export const probeByTcp: Probe = (address, answered) => {
  const socket = connect({ host: formatIpv4(address), port: probePort, timeout: probeTimeoutMs }).unref();
  socket.on("connect", () => socket.destroy());
  socket.on("timeout", () => socket.destroy());
  socket.on("error", ({ code }: NodeJS.ErrnoException) => {
    if (code === "ECONNREFUSED") answered();
  });
};

export class Probes {
  readonly #send: Probe;
  /** By address, the probes that were sent since the last answer. */
  #unanswered = new Map<Ipv4, number>();

  constructor(send: Probe) {
    this.#send = send;
  }

  /** True also for an address that was not probed yet. */
  answers(address: Ipv4): boolean {
    return (this.#unanswered.get(address) ?? 0) <= unansweredMax;
  }

  /**
   * Sends one probe to each gateway, and forgets all others. Call it every `probeEveryMs`. A silent gateway that has left
   * the topology gets none, because each would cause an ARP broadcast.
   */
  send(gateways: ReadonlyMap<Ipv4, { readonly isPresent: boolean }>): void {
    this.#unanswered = new Map([...gateways.keys()].map((one) => [one, (this.#unanswered.get(one) ?? 0) + 1]));
    for (const [address, { isPresent }] of gateways)
      if (isPresent || this.answers(address))
        this.#send(address, () => {
          if (this.#unanswered.has(address)) this.#unanswered.set(address, 0);
        });
  }
}
