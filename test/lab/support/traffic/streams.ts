/** Established connections on which only the server sends, so the first packet after a change of the rules is the server's. */
import { fileURLToPath } from "node:url";
import { soon } from "../container-lab.ts";
import { type LabProgram, until } from "../mesh-lab.ts";

/** The words that start streams.py. */
export const streamsProgram = ["python3", fileURLToPath(new URL("./streams.py", import.meta.url))];

/** Returns the arguments of `streams.py receive` for TCP and UDP to each address and port. */
export function streamsTo(addresses: readonly string[], ports: readonly number[]): readonly string[] {
  return ["tcp", "udp"].flatMap((protocol) =>
    addresses.flatMap((address) => ports.map((port) => `${protocol} ${address} ${port}`)),
  );
}

const linesOf = (client: LabProgram) => client.stdout().split("\n").slice(0, -1);

/** Watches a client for ten of its reports, and returns for each stream whether it `flows`, is `silent` or was `reset`. */
async function statesOf(client: LabProgram): Promise<Readonly<Record<string, string>>> {
  const start = linesOf(client).length;
  await until(async () => linesOf(client).length > start + 10, { what: "the client's reports" });
  const [before, after] = [start, -1].map((at) => JSON.parse(linesOf(client).at(at) ?? ""));
  const stateOf = (stream: string) => (after[stream] > before[stream] ? "flows" : "silent");
  return Object.fromEntries(
    Object.keys(after).map((stream) => [stream, after[stream] === "reset" ? "reset" : stateOf(stream)]),
  );
}

/** Waits until the streams to these ports flow, all other TCP streams have been reset, and all other UDP streams are silent. */
export async function expectOnlyPorts(clients: readonly LabProgram[], ports: readonly number[]): Promise<void> {
  const wanted = (stream: string) => {
    if (ports.includes(Number(stream.split(" ")[2]))) return "flows";
    return stream.startsWith("tcp") ? "reset" : "silent";
  };
  const wrongStreams = async () =>
    (await Promise.all(clients.map(statesOf))).flatMap((states, at) =>
      Object.entries(states).flatMap(([stream, state]) =>
        state === wanted(stream) ? [] : `client ${at + 1}, ${stream}: ${state}`,
      ),
    );
  await soon(wrongStreams).toEqual([]);
}
