/** The client of prober.py, which sends all packets of the test and watches all interfaces. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { serverPorts } from "./configuration.ts";
import type { Protocol } from "./shapes.ts";

/** An interface, as `ip -json address` lists it. */
export interface Link {
  readonly ifindex: number;
  readonly ifname: string;
  /** The MAC. */
  readonly address: string;
  /** The index of a veth's other end. */
  readonly link_index?: number;
  readonly master?: string;
  readonly addr_info: readonly { readonly local: string; readonly scope: string }[];
}

/** A place where the marker of a probe has arrived. */
export interface Sighting {
  readonly machine: string;
  /** Empty if the machine's IP stack has accepted the packet, for ICMP or for a port with a server. */
  readonly interface: string;
  /** `error`: quoted in an ICMP error. `reply`: in an echo reply. */
  readonly kind: "packet" | "error" | "reply";
  /** The packet's destination address on the interface. Empty if it has none. */
  readonly destination: string;
}

export interface ProbeRequest {
  /** Eight bytes. A marker is the nonce, and then the probe's number in four bytes. */
  readonly nonce: Buffer;
  readonly connections: readonly (readonly [
    number: number,
    client: string,
    address: string,
    protocol: Protocol,
    port: number,
    isAwaited: boolean,
  ])[];
  readonly frames: readonly (readonly [sender: string, device: string, hex: string])[];
  /** UDP round trips that always work, and that cross the mesh between every two hosts. */
  readonly fences: readonly (readonly [client: string, address: string, port: number])[];
  /** How long an awaited connection is repeated before it counts as lost. */
  readonly timeoutSeconds: number;
}

export class Prober {
  readonly #child = spawn("python3", [join(import.meta.dirname, "prober.py")]);
  readonly #lines = createInterface({ input: this.#child.stdout })[Symbol.asyncIterator]();
  #errors = "";

  constructor() {
    this.#child.stderr.on("data", (text) => {
      this.#errors += text;
    });
    this.#child.stdin.on("error", (error) => {
      this.#errors += error.message;
    });
  }

  /** Watches exactly these network namespaces, given by machine, and runs echo servers in them. Returns their interfaces. */
  setMachines(paths: Readonly<Record<string, string>>): Promise<Readonly<Record<string, readonly Link[]>>> {
    return this.#call("setMachines", paths, serverPorts);
  }

  /** Lets each client ask its DNS server for the A records of a name. */
  async resolve(clients: readonly string[], server: string, name: string): Promise<void> {
    const labels = name.split(".").map((label) => Buffer.from([label.length, ...Buffer.from(label)]).toString("hex"));
    const query = `000101000001000000000000${labels.join("")}0000010001`;
    await this.#call(
      "resolve",
      clients.map((client) => [client, server, query]),
    );
  }

  /** Returns the numbers of the connections that a server has answered, and the sightings by the probes' numbers. */
  async probe({ nonce, connections, frames, fences, timeoutSeconds }: ProbeRequest) {
    type Row = [number, string, string, Sighting["kind"], string];
    const request = [nonce.toString("hex"), connections, frames, fences, timeoutSeconds];
    const result = await this.#call<{ answered: number[]; sightings: Row[] }>("probe", ...request);
    const sightings = new Map<number, Sighting[]>();
    for (const [number, machine, device, kind, destination] of result.sightings)
      sightings.set(number, [...(sightings.get(number) ?? []), { machine, interface: device, kind, destination }]);
    return { answered: new Set(result.answered), sightings };
  }

  stop(): void {
    this.#child.kill();
  }

  async #call<Result>(...request: readonly unknown[]): Promise<Result> {
    this.#child.stdin.write(`${JSON.stringify(request)}\n`);
    const line = await this.#lines.next();
    if (line.done) throw new Error(`prober.py has exited: ${this.#errors}`);
    return JSON.parse(line.value);
  }
}
