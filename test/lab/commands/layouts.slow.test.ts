/** The layouts of `weave lab` behave like the networks that they imitate. No router runs: the tests of paths rely on these facts. */
import { expect, test } from "vitest";
import { meshLab, until } from "../support/mesh-lab.ts";

const lab = meshLab({
  hosts: 8,
  bare: {
    layouts: {
      h2: "cloud",
      h3: "cloud",
      h4: "two-cards",
      h5: "two-cards",
      h6: "vagrant",
      h7: "vagrant",
      h8: "two-uplinks",
    },
  },
});

const tellsSource = `import socket
server = socket.create_server(("", 80)); print("ready", flush=True)
while True: client, source = server.accept(); client.send(source[0].encode()); client.close()`;
const pings = async (host: string, ...words: string[]) =>
  (await lab.exec(host, "ping", "-c1", "-W1", ...words)).status === 0;
const expectPing = (host: string, ...words: string[]) =>
  until(() => pings(host, ...words), { what: `${host}: ping ${words.join(" ")}` });

test("a server sees the public address over the internet, and the private address in a private network", async () => {
  await Promise.all(
    ["h1", "h3", "h5", "h7"].map((host) => lab.start(host, "python3", "-c", tellsSource).printed("ready")),
  );
  const cases = [
    ["h2", "198.51.100.1", "198.51.100.2"],
    ["h1", "198.51.100.3", "198.51.100.1"],
    ["h2", "198.51.100.3", "198.51.100.2"],
    ["h2", "172.31.0.3", "172.31.0.2"],
    ["h4", "198.51.100.5", "198.51.100.4"],
    ["h4", "10.0.0.5", "10.0.0.4"],
    ["h6", "198.51.100.1", "198.51.100.6"],
    ["h6", "192.168.56.7", "192.168.56.6"],
    ["h8", "198.51.100.1", "198.51.100.8"],
  ] as const;
  for (const [host, server, source] of cases) {
    expect(await lab.ok(host, "bash", "-c", `cat </dev/tcp/${server}/80`), `${host} to ${server}`).toBe(source);
  }
  const strangers = [pings("h1", "172.31.0.3"), pings("h2", "10.0.0.5"), pings("h6", "198.51.100.7")];
  expect(await Promise.all(strangers)).toEqual([false, false, false]);
});

test("a cut cable keeps its link and route, the host's other cable works, and heal repairs it", async () => {
  const routes = await lab.ok("h8", "ip", "route");
  await Promise.all([lab.lab("cut", "h8", "uplink1"), lab.lab("cut", "h2", "private")]);
  expect(await Promise.all([pings("h8", "h1"), pings("h3", "172.31.0.2")])).toEqual([false, false]);
  expect(await lab.ok("h8", "ip", "route")).toBe(routes);
  await Promise.all([expectPing("h8", "-Ieth1", "h1"), expectPing("h3", "h2")]);
  await Promise.all([lab.lab("heal", "h8", "uplink1"), lab.lab("heal", "h2", "private")]);
  await Promise.all([expectPing("h8", "h1"), expectPing("h3", "172.31.0.2")]);
  await expect(lab.lab("cut", "h1", "uplink2")).rejects.toThrow('h1 has no cable "uplink2"');
});

test("loss between two hosts spares their private network and their paths to a relay", async () => {
  await lab.lab("loss", "h2", "h3", "100%");
  await Promise.all([expectPing("h2", "172.31.0.3"), expectPing("h2", "h1"), expectPing("h3", "h1")]);
  expect(await pings("h2", "h3")).toBe(false);
});
