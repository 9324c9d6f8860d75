/**
 * Listeners of multicast groups come and go, processes restart, and containers try to cut each other off. Then real programs find each
 * other. h1 and h3 have no direct path, and h2 relays no unicast.
 */
import { describe, expect, onTestFinished, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import {
  awaitListeners,
  awaitUnheard,
  countUnderlay,
  joinMany,
  listen,
  startStream,
} from "../support/traffic/multicast-programs.ts";
import { unpacked } from "../support/unpacked.ts";

const lab = containerLab({ hosts: 3, ipv6: true, containers: 2, topology: "line", words: ["--flag=--relay=off"] });
const { sh } = lab;

test.each([
  { protocol: "IGMPv3", group: "239.1.0.3", setting: "net.ipv4.conf.ethwe.force_igmp_version=0" },
  { protocol: "IGMPv2", group: "239.1.0.2", setting: "net.ipv4.conf.ethwe.force_igmp_version=2" },
  { protocol: "MLDv2", group: "ff05::1:2", setting: "net.ipv6.conf.ethwe.force_mld_version=0" },
  { protocol: "MLDv1", group: "ff05::1:1", setting: "net.ipv6.conf.ethwe.force_mld_version=1" },
])("$protocol: a host gets a stream until its last listener leaves", async ({ group, setting }) => {
  for (const container of ["h2c1", "h2c2"]) await lab.ok(container, "sysctl", setting);
  const stream = startStream(lab, "h1c1", group);
  await awaitUnheard(lab, "h1c1");
  const counters = [await countUnderlay(lab, "h2"), await countUnderlay(lab, "h3")];
  const stays = await listen(lab, "h2c1", group);
  await (await listen(lab, "h2c2", group)).stop();
  // For longer than the queries after a leave take.
  await stays.receives(350);
  await stays.stop();
  await awaitUnheard(lab, "h1c1");
  await stream.stop();
  expect((await Promise.all(counters.map((counted) => counted()))).map(Boolean)).toEqual([true, false]);
  for (const container of ["h2c1", "h2c2"]) await lab.ok(container, "sysctl", setting.replace(/\d$/, "0"));
});

test("only the containers that joined get the frames, also behind a policy that allows nothing, and the status shows them", async () => {
  const group = "239.1.1.1";
  const counting = `type filter hook ingress device ethwe priority 0; ip daddr ${group} meta l4proto udp counter`;
  await sh("h2c2", `nft 'table netdev seen { chain in { ${counting}; }; }'`);
  await lab.apply(
    networkPolicy("default/closed", { ...selecting("h3", "weave.host"), policyTypes: ["Ingress", "Egress"] }),
  );
  await soon(() => lab.pings("h3c1", lab.address("h2c1"))).toBe(false);
  const stream = startStream(lab, "h1c1", group);
  await awaitUnheard(lab, "h1c1");
  const listeners = await Promise.all([listen(lab, "h2c1", group), listen(lab, "h3c1", group)]);
  await soon(() => sh("h1", "weave status multicast")).toMatch(
    /^weave +239\.1\.1\.1 +\d+ kbit\/s +- +h[23], h[23] +-$/m,
  );
  await soon(() => sh("h2", "weave status multicast")).toMatch(
    /^weave +239\.1\.1\.1 .* kbit\/s +h[23], h[23] +\S*h2c1$/m,
  );
  expect(await sh("h2c2", "nft list table netdev seen")).toContain("packets 0 ");
  await Promise.all([...[stream, ...listeners].map((program) => program.stop()), sh("h1", "weave policy rm closed")]);
});

test("a stream continues while routers are away, and a new datapath process finds the listeners", async () => {
  const group = "239.1.1.2";
  const stream = startStream(lab, "h1c1", group);
  await awaitUnheard(lab, "h1c1");
  const counted = await countUnderlay(lab, "h3");
  const listener = await listen(lab, "h2c1", group);
  for (const host of ["h1", "h2"]) {
    await labKill(lab.name, host, "router");
    await listener.receives(50);
    await labStart(lab.name, host);
    await listener.receives(50);
  }
  expect(await counted()).toBe(0);
  await labKill(lab.name, "h2", "datapath");
  // For longer than a new process takes all groups.
  await listener.receives(350);
  await awaitListeners(lab, "h1", group, ["h2"]);
  await Promise.all([stream.stop(), listener.stop()]);
});

/** Frames that would make a bridge forget a group after 0.2 s, or take the sender for the MLD querier. Listeners ignore them. */
const forgedQueries = `import socket, struct, sys
s = socket.socket(socket.AF_PACKET, socket.SOCK_RAW); s.bind(("ethwe", 0)); mac = s.getsockname()[4]
def summed(data, at, before=b""):
  total = sum(struct.unpack(">%dH" % (len(before + data) // 2), before + data)) % 0xffff
  return data[:at] + struct.pack(">H", 0xffff - total) + data[at + 2:]
def igmp(kind, offset):
  ip = struct.pack(">BBHHHBBH", 0x45, 0, 28, 0, offset, 1, 2, 0) + socket.inet_aton(sys.argv[1]) + socket.inet_aton("224.0.0.99")
  message = summed(bytes([kind, 1, 0, 0]) + socket.inet_aton(sys.argv[2]), 2)
  s.send(bytes.fromhex("01005e000063") + mac + b"\\x08\\x00" + summed(ip, 10) + message)
def mld(following, hiding):
  ends = socket.inet_pton(socket.AF_INET6, "fe80::%02x%02x:%02xff:fe%02x:%02x%02x" % (mac[0] ^ 2, *mac[1:])) + socket.inet_pton(socket.AF_INET6, "ff02::1")
  query = summed(bytes([130, 0, 0, 0, 0, 1]) + bytes(22), 2, ends + struct.pack(">II", 28, 58))
  rest = bytes([following, 0, 5, 2, 0, 0, 1, 0]) + hiding + query
  s.send(bytes.fromhex("333300000001") + mac + b"\\x86\\xdd" + struct.pack(">IHBB", 6 << 28, len(rest), 0, 1) + ends + rest)
igmp(0x11, 0); igmp(0x11, 1); mld(58, b""); mld(51, bytes([58, 2]) + bytes(14))
igmp(0x17, 0)`;

test("a container cannot send queries, and its forged leave ends no membership", async () => {
  const group = "239.1.1.3";
  const stream = startStream(lab, "h1c1", group);
  const listener = await listen(lab, "h2c1", group);
  const drops = async () => (await lab.client("h2").call("GET /v1/status")).datapath.drops;
  const before = await drops();
  await lab.ok("h2c2", "python3", "-c", forgedQueries, lab.address("h2c2"), group);
  await listener.receives(350);
  const after = await drops();
  // The query behind an Authentication Header is dropped for its headers, before its type is read.
  expect(["spoofed", "ip_options"].map((reason) => (after[reason] ?? 0) - (before[reason] ?? 0))).toEqual([3, 1]);
  await Promise.all([stream.stop(), listener.stop()]);
});

test("a container that joins more groups than bridge and router hold cuts no listener off", async () => {
  const group = "239.1.1.4";
  const hoarder = joinMany(lab, "h2c2", "239.2.0.0", 5_000);
  await awaitListeners(lab, "h1", group, [], ["h2"]);
  const stream = startStream(lab, "h1c1", group);
  await listen(lab, "h2c1", group);
  expect(await lab.ok("h1", "weave", "status", "multicast")).toMatch(
    /receive traffic for all groups.*: h2 \(network weave\)/,
  );
  await Promise.all([stream.stop(), hoarder.stop()]);
});

describe("real programs find those of their own network, and hear no other", () => {
  const avahi = `PATH=${unpacked}/usr/sbin:${unpacked}/usr/bin:$PATH
    mount --bind ${lab.directory}/passwd /etc/passwd; mount --bind ${lab.directory}/group /etc/group; mount -t tmpfs tmpfs /run
    export DBUS_SYSTEM_BUS_ADDRESS=unix:path=/run/bus
    dbus-daemon --session --fork --address=$DBUS_SYSTEM_BUS_ADDRESS
    avahi-daemon --no-drop-root --no-chroot --no-rlimits --file=${unpacked}/etc/avahi/avahi-daemon.conf &
    avahi-publish --no-fail --service $0 _robot._tcp 9 >&2 &
    exec stdbuf -oL avahi-browse --no-fail --parsable --resolve _robot._tcp`;
  const pairs = { h1c1: "h2c1", h2c1: "h1c1", h1c2: "h2c2", h2c2: "h1c2" };

  test("the second containers move to another network", async () => {
    await lab.file("passwd", "root:x:0:0::/:\navahi:x:0:0::/:\n");
    await lab.file("group", "root:x:0:\navahi:x:0:\n");
    for (const host of ["h1", "h2"]) {
      const path = lab.pathOf(`${host}c2`);
      await sh(host, `weave network add robots; weave detach ${path}; weave attach --network robots ${path}`);
    }
  });

  test.each([
    ["avahi (mDNS)", avahi, ";IPv4;NAME;_robot._tcp;local;"],
    // Lines with the round trips to a participant, so data has passed as well.
    ["Cyclone DDS, which ROS 2 uses", "exec stdbuf -oL ddsperf ping 2Hz", " NAME:\\d+ size \\d+ mean "],
  ])("%s", async (_, script, found) => {
    const isolated = ["unshare", "--uts", "--mount", "--pid", "--kill-child", "sh", "-ec", `hostname $0; ${script}`];
    const all = Object.entries(pairs).map(([one, other]) => ({
      one,
      other,
      program: lab.start(one, ...isolated, one),
    }));
    onTestFinished(async () => {
      await Promise.all(all.map(({ program }) => program.stop("SIGKILL")));
    });
    for (const { other, program } of all) await program.printed(new RegExp(found.replace("NAME", other)), 120_000);
    for (const { one, other, program } of all)
      expect(new Set(program.stdout().match(/h\dc\d/g)).add(one)).toEqual(new Set([one, other]));
  });
});
