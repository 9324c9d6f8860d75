/**
 * Runs in a host of the lab: calls CNI plugins by direct execution, or by cnitool, and prints as JSON how long each ADD
 * took, from the start of the program to its end. `node cni-program.ts PLUGINS_FOLDER ROUNDS AT_ONCE [CNITOOL]`
 */
import { spawn } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { run } from "../../host/run.ts";
import { type CniCall, networksWith, timeAdds } from "./cni-rounds.ts";

async function main([folder = "", rounds = "1", atOnce = "50", cnitool]: readonly string[]): Promise<void> {
  const networks = networksWith(`${folder}/leases`);
  mkdirSync(`${folder}/net.d`);
  for (const [name, network] of networks) writeFileSync(`${folder}/net.d/${name}.conflist`, JSON.stringify(network));
  const namespaceOf = (container: string) => `wb-cni-${process.pid}-${container}`;
  const direct: CniCall = (name, command, container) => {
    const { plugins, ...list } = networks.get(name) ?? { plugins: [] };
    const environment = {
      CNI_COMMAND: command,
      CNI_CONTAINERID: container,
      CNI_NETNS: `/run/netns/${namespaceOf(container)}`,
      CNI_IFNAME: "eth0",
      CNI_PATH: folder,
    };
    return execute([`${folder}/${name}`], environment, JSON.stringify({ ...list, ...plugins[0] }));
  };
  const byTool: CniCall = (name, command, container) => {
    const words = [command.toLowerCase(), name, `/run/netns/${namespaceOf(container)}`];
    return execute([cnitool as string, ...words], { CNI_PATH: folder, NETCONFPATH: `${folder}/net.d` });
  };
  const containers = Array.from({ length: Number(atOnce) }, (_, at) => String(at));
  try {
    for (const container of ["first", ...containers]) await run("ip", ["netns", "add", namespaceOf(container)]);
    const call = cnitool === undefined ? direct : byTool;
    process.stdout.write(JSON.stringify(await timeAdds([...networks.keys()], containers, Number(rounds), call)));
  } finally {
    for (const container of ["first", ...containers])
      await run("ip", ["netns", "del", namespaceOf(container)], { acceptStatus: [0, 1] });
  }
}

/** In our session, as runtimes do: the kernel gives each session its share of the processor, whatever it is about. */
function execute(
  [program = "", ...args]: readonly string[],
  environment: Readonly<Record<string, string>>,
  input = "",
): Promise<void> {
  return new Promise((resolve, reject) => {
    const child = spawn(program, args, { env: { ...process.env, ...environment }, stdio: ["pipe", "pipe", "inherit"] });
    let output = "";
    child.stdout.on("data", (chunk: Buffer) => (output += chunk.toString()));
    child.on("error", reject);
    child.on("close", (status) =>
      status === 0 ? resolve() : reject(new Error(`${program} ${args.join(" ")}: ${output}`)),
    );
    child.stdin.end(input);
  });
}

await main(process.argv.slice(2));
