/**
 * Two LANs, each bridged by two hosts. Streams run in one direction to devices that never send, which is the hardest case for a takeover,
 * and broadcasts show every loop by their copies. The test prints how long each fault interrupted the streams.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { beforeAll, expect, test } from "vitest";
import { type LabProgram, meshLab, until } from "../support/mesh-lab.ts";
import { arrivals, type Device, flows, lanLab } from "../support/topologies/lan-lab.ts";

const lab = meshLab({ hosts: 4, containers: 0 });
const lans = lanLab(lab);
const hostsOf = { a: ["h1", "h2"], b: ["h3", "h4"] };
const everybody = "ff:ff:ff:ff:ff:ff";
const sites = {} as Record<"a" | "b", { sender: Device; receiver: Device; watch: LabProgram }>;
let streams: LabProgram[] = [];
/** A device of LAN a that listens to a group of LAN b. */
let listener: LabProgram;

beforeAll(async () => {
  for (const [lan, first] of [["a", 1] as const, ["b", 3] as const]) {
    for (const host of hostsOf[lan]) await lans.plug(host, lan);
    const sender = await lans.device(lan, `192.168.5.${first}`);
    const receiver = await lans.device(lan, `192.168.5.${first + 1}`);
    sites[lan] = { sender, receiver, watch: await receiver.frames("watch") };
  }
  for (const lan of ["a", "b"] as const) await sites[lan].sender.frames("stream", everybody, `all-${lan}`, "46");
  listener = await (await lans.device("a", "192.168.5.5")).frames("watch-group", "239.1.2.3");
  await sites.b.sender.frames("stream-group", "239.1.2.3", "group");
  // All four at once.
  const bridge = (host: string) => lab.client(host).call("PUT /v1/lan-ports/{port}", { port: "lan0" });
  await Promise.all([...hostsOf.a, ...hostsOf.b].map(bridge));
  await Promise.all([lans.settled(...hostsOf.a), lans.settled(...hostsOf.b)]);
});

const pairs = [["a", "b"] as const, ["b", "a"] as const];

/** Broadcasts that went round after this time. One that waited in a queue during a takeover may arrive twice. */
function looped(since = 0): number {
  const copies = [sites.a, sites.b].flatMap(({ watch }) =>
    ["all-a", "all-b"].flatMap((stream) => {
      const seen = arrivals(watch, stream).filter(({ at }) => at >= since);
      return [...Map.groupBy(seen, ({ number }) => number).values()];
    }),
  );
  return copies.filter(({ length }) => length > 2).length;
}

const watched = () =>
  [
    [sites.b.watch, "one-a"],
    [sites.a.watch, "one-b"],
    [listener, "group"],
  ] as const;
const allFlow = () => Promise.all(watched().map(([watch, stream]) => flows(watch, stream)));

/** `fault` returns when a port forwards again. */
async function measure(what: string, fault: () => Promise<unknown>): Promise<void> {
  await allFlow();
  const since = Date.now();
  await fault();
  await allFlow();
  const gaps = watched().map(([watch, stream]) => {
    const times = arrivals(watch, stream).map(({ at }) => at);
    return Math.max(...times.map((at, index) => (at < since ? 0 : at - (times[index - 1] ?? at))));
  });
  console.log(
    `${what}: no frames for ${gaps[0]} ms from a to b, ${gaps[1]} ms from b to a, and ${gaps[2]} ms to a group`,
  );
}

test("devices of two LANs share one Ethernet with an MTU of 1,500", async () => {
  for (const [from, to] of pairs) {
    const { sender } = sites[from];
    const { receiver, watch } = sites[to];
    await flows(watch, `all-${from}`);
    await until(() => sender.pings(receiver.address, "-Mdo", "-s1472"), { what: "a full-size ping" });
    streams = [...streams, await sender.frames("stream", receiver.mac, `one-${from}`, "1500")];
  }
  await allFlow();
  expect(looped()).toBe(0);
  const [forwarder, standby] = await lans.settled(...hostsOf.a);
  expect(await lab.ok(standby, "weave", "lan", "ls")).toMatch(
    new RegExp(`lan0 +weave +local +standby +${forwarder}:lan0 \\(forwarding\\)`),
  );
});

/** The address that a real client gets; undefined: none. */
async function lease(client: Device): Promise<string | undefined> {
  const { stderr, stdout } = await client.run(
    "busybox",
    ..."udhcpc -i eth0 -f -q -n -t 3 -T 1 -s /bin/true".split(" "),
  );
  return /lease of (\S+) obtained/.exec(stdout + stderr)?.[1];
}

test("each LAN keeps its DHCP server, unless both share DHCP", async () => {
  const serve = (device: Device, pool: number) =>
    device.start(
      ...`dnsmasq --no-daemon --conf-file=/dev/null --port=0 --no-ping --leasefile-ro --dhcp-range=192.168.5.${pool},192.168.5.${pool + 9}`.split(
        " ",
      ),
    );
  const clients = { a: await lans.device("a", "192.168.9.1"), b: await lans.device("b", "192.168.9.2") };
  const leased = (lan: "a" | "b") => until(() => lease(clients[lan]), { what: `a lease in LAN ${lan}` });
  const share = async (hosts: readonly string[], shareDhcp: boolean) => {
    for (const host of hosts) await lab.client(host).call("PUT /v1/lan-ports/{port}", { port: "lan0", shareDhcp });
  };
  const servers = [serve(sites.a.sender, 100), serve(sites.b.sender, 200)] as const;
  expect(await leased("a")).toMatch(/\.10\d$/);
  expect(await leased("b")).toMatch(/\.20\d$/);
  expect(servers[0].stderr()).toContain(clients.a.mac);
  expect(servers[0].stderr()).not.toContain(clients.b.mac);
  expect(servers[1].stderr()).not.toContain(clients.a.mac);

  await servers[1].stop();
  await share(hostsOf.a, true);
  expect(await lease(clients.b)).toBeUndefined();
  await share(hostsOf.b, true);
  expect(await leased("b")).toMatch(/\.10\d$/);
  await servers[0].stop();
});

test.for(["router", "datapath"] as const)("a host whose %s hangs hands its LAN over, without a loop", async (role) => {
  const [forwarder, standby] = await lans.settled(...hostsOf.b);
  await measure(`${role} stopped`, async () => {
    await lans.signal(forwarder, role, "SIGSTOP");
    await lans.reaches(standby, "forwarding");
  });
  await lans.signal(forwarder, role, "SIGCONT");
  await lans.settled(...hostsOf.b);
  await allFlow();
  expect(looped()).toBe(0);
});

test("a host that loses the mesh hands its LAN over", async () => {
  const [forwarder, standby] = await lans.settled(...hostsOf.a);
  const cut =
    "add table netdev cut; add chain netdev cut in { type filter hook ingress device eth0 priority 0; policy drop; }";
  await measure("uplink lost", async () => {
    await lab.ok(forwarder, "nft", cut);
    await lans.reaches(standby, "forwarding");
  });
  await lab.ok(forwarder, "nft", "delete table netdev cut");
  await lans.settled(...hostsOf.a);
  expect(looped()).toBe(0);
});

test("the other host takes over from one that loses power, which stands by after its reboot", async () => {
  const [forwarder, standby] = await lans.settled(...hostsOf.a);
  await measure("host killed", async () => {
    await lab.lab("kill", forwarder, "--host");
    await lans.reaches(standby, "forwarding");
  });
  await lab.lab("start", forwarder);
  expect(await lans.ports(forwarder)).toMatchObject([{ state: "unusable", reason: "the interface is missing" }]);
  await lans.plug(forwarder, "a");
  await lans.settled(...hostsOf.a);
  await allFlow();
  expect(looped()).toBe(0);
});

test("a cable between the two LANs makes a loop only until the next hello", async () => {
  for (const stream of streams) await stream.stop();
  const since = Date.now();
  await lans.join("a", "b");
  await lans.settled(...hostsOf.a, ...hostsOf.b);
  // Frames that were in the loop may still wait in a queue.
  const quietSince = await until(
    async () => {
      const from = Date.now();
      await sleep(500);
      return looped(from) === 0 && from;
    },
    { what: "the loop to end" },
  );
  await Promise.all(pairs.map(([from, to]) => flows(sites[to].watch, `all-${from}`)));
  expect(looped(quietSince)).toBe(0);
  let lastedMs = 0;
  while (looped(since + lastedMs) > 0) lastedMs += 50;
  console.log(`LANs joined: ${looped(since)} broadcasts looped, within ${lastedMs} ms`);

  await lans.inSwitches(["link del dev join"]);
  await Promise.all([lans.settled(...hostsOf.a), lans.settled(...hostsOf.b)]);
  await until(() => sites.a.sender.pings(sites.b.receiver.address), { what: "a ping between the LANs" });
});
