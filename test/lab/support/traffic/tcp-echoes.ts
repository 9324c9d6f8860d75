/** A TCP connection between two containers that shows whether it has survived. */
import { type LabProgram, type MeshLab, until } from "../mesh-lab.ts";

const echoServer = `import socket
server = socket.create_server(("", 7000)); print("ready", flush=True)
client, _ = server.accept()
while data := client.recv(99): client.send(data)`;

const echoClient = `import socket, sys, time
server = socket.create_connection((sys.argv[1], 7000))
while server.send(b"x") and server.recv(1): print(time.monotonic(), flush=True); time.sleep(0.1)`;

/** One TCP connection from one host's container to another's. The client prints a line for each echo, and never connects again. */
export async function startEchoes(
  lab: MeshLab,
  from: string,
  to: string,
): Promise<LabProgram & { continues(): Promise<boolean> }> {
  const [server = "", client = ""] = [to, from].map(
    (host) => lab.view().hosts.find(({ name }) => name === host)?.containers[0]?.name,
  );
  await lab.start(server, "python3", "-c", echoServer).printed("ready");
  const echoes = lab.start(client, "python3", "-c", echoClient, lab.address(server));
  const count = () => echoes.stdout().split("\n").length;
  const continues = () => {
    const before = count();
    return until(async () => count() > before + 2, { what: "echoes on the TCP connection" });
  };
  await continues();
  return { ...echoes, continues };
}
