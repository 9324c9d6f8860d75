/** A user without privileges takes the router's ports while it is away. The user cannot answer there, and `weave status` reports it. */
import { expect, onTestFinished, test } from "vitest";
import { linkLocalAddress } from "../../host/bridge.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 1 });

/** Its arguments are `tcp` or `udp`, an address and a port, with commas between them. */
const withSockets = (body: string) => `
import select, socket, sys
places = {}
for place in sys.argv[1:]:
    protocol, address, port = place.split(",")
    kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
    places[socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)] = (place, (address, int(port)))
${body}`;

const squatter = withSockets(`
for one, (_, at) in places.items():
    one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    one.bind(at)
    if one.type == socket.SOCK_STREAM: one.listen()
print("bound", flush=True)
while True:
    for one in select.select(list(places), [], [])[0]:
        try:
            if one.type == socket.SOCK_STREAM: one.accept()[0].send(b"forged")
            else: one.sendto(b"forged", one.recvfrom(99)[1])
        except OSError: pass`);

const client = withSockets(`
import time
for one, (_, at) in places.items():
    one.setblocking(False)
    one.connect_ex(at)
    if one.type == socket.SOCK_DGRAM: one.send(b"?")
time.sleep(1)
for one, (place, _) in places.items():
    try: one.recv(99) == b"forged" and print(place)
    except OSError: pass`);

async function squat(...places: string[]) {
  const asNobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
  const program = lab.start("h1", ...asNobody, "/usr/bin/python3", "-c", squatter, ...places);
  onTestFinished(() => program.stop());
  await program.printed("bound");
  return program;
}

const forgedAt = async (member: string, places: readonly string[]) =>
  (await lab.ok(member, "python3", "-c", client, ...places)).split("\n").filter(Boolean);
const status = async () => Object.values(await lab.exec("h1", "weave", "status")).join("\n");
const atDns = (port: number) => ["tcp", "udp"].map((protocol) => `${protocol},${linkLocalAddress},${port}`);
const ofMetrics = ["tcp,127.0.0.1,6782", "tcp,::1,6782"];

test("the user cannot answer at any port of a router that is stopped", async () => {
  // The user first forces the map to a random port.
  const first = await squat("tcp,127.0.0.1,6785");
  const { port: map } = new URL((await lab.client("h1").call("POST /v1/map/link")).url);
  await first.stop();
  await lab.ok("h1", "weave", "stop");
  await lab.ok("h1", "sysctl", "-w", "net.ipv4.ip_unprivileged_port_start=0");
  const ofHost = ["tcp,10.99.0.1,6783", "udp,10.99.0.1,6783", ...ofMetrics, `tcp,127.0.0.1,${map}`];
  const other = "tcp,127.0.0.1,7000";
  await squat(...ofHost, other, ...atDns(293), ...atDns(53));
  expect(await forgedAt("h1", [...ofHost, ...atDns(53), other])).toEqual([other]);
  expect(await forgedAt("h1c1", atDns(53))).toEqual([]);

  await lab.ok("h1", "nft", "delete table inet weave_listeners; delete table ip weave_dns");
  expect(await forgedAt("h1", [...ofHost, ...atDns(53)])).toEqual([...ofHost, ...atDns(53)]);
});

test.each(["tcp", "udp"])("the status says that the router cannot start without its %s port", async (protocol) => {
  await squat(`${protocol},127.0.0.1,6783`);
  expect((await lab.exec("h1", "weave", "launch")).status).not.toBe(0);
  expect(await status()).toMatch(new RegExp(`its last start failed: .*${protocol} port 6783`, "i"));
});

test("the status warns of the other ports, and the router takes them when they are free", async () => {
  const program = await squat(...ofMetrics, ...atDns(293), "udp,0.0.0.0,6784");
  await lab.ok("h1", "weave", "launch", "--fast-path=trusted=10.99.0.0/16");
  const warnings = ["metrics are not served", "no DNS server answers", "user 65534 uses UDP port 6784"];
  const warned = async () => {
    const text = (await lab.client("h1").call("GET /v1/status")).router.warnings.join();
    return warnings.filter((warning) => text.includes(warning));
  };
  expect(await warned()).toEqual(warnings);
  expect(await forgedAt("h1", [...ofMetrics, ...atDns(53)])).toEqual([]);
  await program.stop();
  await until(async () => (await warned()).length === 0, { what: "the warnings to end" });
  expect(await lab.ok("h1", "curl", "-sS", "--noproxy", "*", "http://127.0.0.1:6782/metrics")).toContain("weave_ready");
  expect(await lab.ok("h1c1", "dig", "+short", `@${linkLocalAddress}`, "h1c1")).toBe(`${lab.address("h1c1")}\n`);
});
