/** Builds and runs `exchange.c`, which measures the processor time of traffic between network namespaces. */
import { mkdir, rename } from "node:fs/promises";
import { release } from "node:os";
import { dirname, join } from "node:path";
import { anyStatus, run } from "../../../host/run.ts";

/** The kinds of traffic, by the names that `exchange.c` has for them. `show` converts its nanoseconds to `unit`. */
export const columns = {
  udp: { what: "UDP of 64 bytes", unit: "µs", show: (nanoseconds: number) => nanoseconds / 1e3 },
  roundTrip: { what: "TCP round trip", unit: "µs", show: (nanoseconds: number) => nanoseconds / 1e3 },
  stream: { what: "TCP stream", unit: "s/GB", show: (nanoseconds: number) => nanoseconds },
  connect: { what: "new connections", unit: "a second", show: (nanoseconds: number) => 1e9 / nanoseconds },
} as const;
export type Column = keyof typeof columns;

/** From a client to a server. */
export interface Path {
  /** The files of their network namespaces. */
  readonly client: string;
  readonly server: string;
  /** The IPv4 address to which the client sends. */
  readonly address: string;
  readonly port: number;
}

/** The same traffic without weave and with it. */
export interface Pair<Value> {
  readonly without: Value;
  readonly withWeave: Value;
}

const program = join(import.meta.dirname, "../../../build/bench/exchange");

/** @throws if the kernel would leave the work on packets out of a thread's processor time */
export async function buildExchange(): Promise<void> {
  const configurations = ["/proc/config.gz", `/boot/config-${release()}`];
  const { stdout } = await run("zgrep", ["-hs", "^CONFIG_IRQ_TIME_ACCOUNTING=y", ...configurations], {
    acceptStatus: anyStatus,
  });
  if (stdout !== "")
    throw new Error(
      "cannot measure the processor time of packets: this kernel does not charge soft interrupts to threads. " +
        "Use a kernel without CONFIG_IRQ_TIME_ACCOUNTING",
    );
  await mkdir(dirname(program), { recursive: true });
  // Another run may be executing the program, so a rename replaces it.
  const built = `${program}.${process.pid}`;
  await run("gcc", ["-O2", "-Wall", "-Wextra", "-Werror", "-o", built, join(import.meta.dirname, "exchange.c")]);
  await rename(built, program);
}

/** The program and its arguments. */
export function exchangeCommand(column: Column, rounds: number, paths: readonly Path[]): [string, ...string[]] {
  const words = paths.map(({ client, server, address, port }) => [client, server, address, port].join());
  return [program, column, String(rounds), ...words];
}

/** For each round, the nanoseconds of a datagram, a round trip, a byte or a connection. @throws if a packet is lost */
export async function exchange(column: Column, rounds: number, paths: Pair<Path>): Promise<readonly Pair<number>[]> {
  const [command, ...words] = exchangeCommand(column, rounds, [paths.without, paths.withWeave]);
  const { stdout } = await run(command, words, { timeoutMs: 60_000 + 200 * rounds });
  return stdout
    .trim()
    .split("\n")
    .map((line) => {
      const [without, withWeave] = line.split(" ");
      return { without: Number(without), withWeave: Number(withWeave) };
    });
}
