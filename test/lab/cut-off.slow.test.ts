/**
 * Reproduces faults that cut off containers in Weave Net until a restart, in a plain mesh. Related tests are beside
 * their mechanism: links that stay slow (fast-path.test.ts), wrong MTUs (datapath/native/path-mtu.test.ts), NATs
 * (nat-mesh.test.ts, datapath-nat.test.ts).
 */
import { expect, test } from "vitest";
import type { DatapathView } from "../../api/status.ts";
import { awaitCarried, pathBecomes, peerOf } from "./fast-path-lab.ts";
import { meshLab, trustedUnderlay, until } from "./mesh-lab.ts";
import { sendNumbered } from "./numbered-datagrams.ts";

const lab = meshLab({ hosts: 3, words: [trustedUnderlay] });

const isReady = async (host: string) => (await lab.exec(host, "weave", "status", "--ready")).status === 0;
const passes = async (from: string, to: string, ...words: readonly string[]) =>
  (await lab.exec(from, "ping", "-c1", "-W1", ...words, lab.address(to))).status === 0;

test("a host whose containers are cut off is not called healthy, and its links are fast again once it runs again", async () => {
  const stream = await sendNumbered(lab, "h1c1", "h2c1", { port: 7_001 });
  await awaitCarried(lab, ["h1", "h2"], true);
  expect(await isReady("h2")).toBe(true);
  // Its router lives, and so do its connections.
  const { pid } = await lab.json<DatapathView>("h2", "status", "datapath");
  process.kill(pid as number, "SIGSTOP");
  try {
    await until(async () => !(await isReady("h2")), { what: "h2 to say that it is not ready" });
    await awaitCarried(lab, ["h1", "h2"], false);
    expect(await isReady("h1")).toBe(true);
  } finally {
    process.kill(pid as number, "SIGCONT");
  }
  await awaitCarried(lab, ["h1", "h2"], true);
  await until(() => isReady("h2"), { what: "h2 to be ready" });
  await stream.stop();
});

test("a host whose overlay device was taken out of the bridge puts it back", async () => {
  await lab.ok("h3", "ip", "link", "set", "weave-tap", "nomaster");
  // Known neighbours would use the kernel's own path; ARP needs the device.
  await lab.ok("h3c1", "ip", "neigh", "flush", "all");
  await until(() => passes("h3c1", "h1c1"), { what: "packets to pass again", timeoutMs: 60_000 });
});

/** Sends one datagram that must not be cut, to a group that the other end has joined. */
const multicast = (bytes: number) => `
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.setsockopt(socket.IPPROTO_IP, 10, 2)  # IP_MTU_DISCOVER, always
s.setsockopt(socket.IPPROTO_IP, socket.IP_MULTICAST_TTL, 4)
s.sendto(bytes(${bytes}), ("239.1.2.3", 7005))`;
const member = (address: string) => `
import socket
s = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
s.bind(("", 7005))
s.setsockopt(socket.IPPROTO_IP, socket.IP_ADD_MEMBERSHIP, socket.inet_aton("239.1.2.3") + socket.inet_aton("${address}"))
print("joined", flush=True)
while True: print(len(s.recv(2048)), flush=True)`;

test("one path that is narrower than the others swallows no long packets, multicast neither, and slows no other path down", async () => {
  await pathBecomes(lab, "fast", ["h1", "h2"], ["h1", "h3"]);
  await lab.lab("mtu", "h1", "h2", "1400");
  // As long as containers send, and never in fragments.
  const whole = ["-M", "do", "-s", String(1_376 - 28)];
  await until(() => passes("h1c1", "h2c1", ...whole), { what: "a long packet to pass the narrow path" });
  const listener = lab.start("h2c1", "python3", "-c", member(lab.address("h2c1")));
  await listener.printed("joined");
  await lab.ok("h1c1", "ip", "route", "replace", "239.0.0.0/8", "dev", "ethwe");
  await until(
    async () => {
      await lab.ok("h1c1", "python3", "-c", multicast(1_376 - 28));
      return listener.stdout().includes(String(1_376 - 28));
    },
    { what: "a long multicast datagram to pass the narrow path", everyMs: 500 },
  );
  await listener.stop();
  expect((await peerOf(lab, "h1", "h2"))?.path).toBe("sleeve");
  expect((await peerOf(lab, "h1", "h3"))?.path).toBe("fast");
  await lab.lab("mtu", "h1", "h2", "0");
  const ping = lab.start("h1c1", "ping", "-i0.2", lab.address("h2c1"));
  await pathBecomes(lab, "fast", ["h1", "h2"]);
  await ping.stop();
});
