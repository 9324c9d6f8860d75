/**
 * The flood filter as routers run it: it knows their sessions and peers, also after a restart and after another program flushed the
 * rules; a host connects during a flood; `weave doctor` reports it, and `weave stop` and `weave reset` remove it.
 */
import { describe, expect, test } from "vitest";
import type { Finding } from "../../../weave-cli/doctor/finding.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { sectionText } from "../support/host/shared-tables.ts";
import { meshLab, until } from "../support/mesh-lab.ts";

const victim = "10.99.0.1";
const forged = "10.99.0.77";
/** With priority, because on a busy machine it would send too slowly to be a flood. */
const flooder = (ports: readonly number[]) => `
import os, socket, time
os.nice(-20)
udp = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
udp.setsockopt(socket.SOL_IP, socket.IP_TRANSPARENT, 1)
udp.bind(("${forged}", 0))
while True:
    for port in [${ports.join()}] * 500: udp.sendto(bytes.fromhex("88b5") * 20, ("${victim}", port))
    time.sleep(0.1)`;

describe.each([
  { mode: "nftables", path: "sleeve" },
  { mode: "nftables", path: "fast" },
  { mode: "xdp", path: "sleeve" },
])("$mode, path $path", ({ mode, path }) => {
  const lab = meshLab({
    hosts: 2,
    open: path === "fast",
    launchers: () => ({}),
    launchFlags: [`--flood-filter=${mode}`],
  });
  const datapath = async () => (await lab.client("h1").call("GET /v1/status")).datapath;
  const dropped = async () => (await datapath()).floodFilter.dropped;
  const hasRules = async (host: string) => (await sectionText(lab, host, "inet", "flood")) !== "";
  // Without -l, ping sends only 100 packets a second after it has lost one.
  const reach = (count: number) => lab.exec("h2c1", "ping", "-fql64", `-c${count}`, "-w100", lab.address("h1c1"));
  const connected = () =>
    until(
      async () =>
        (await lab.exec("h2c1", "ping", "-c1", "-W1", lab.address("h1c1"))).status === 0 &&
        (await datapath()).peers[0]?.path === path,
      {
        what: `the path ${path}`,
      },
    );

  /** Sends more packets than strangers may. */
  async function expectPeerKnown(): Promise<void> {
    await until(() => hasRules("h1"), { what: "the filter's rules" });
    const counters = () =>
      lab.ok("h1", "nft", "list counter inet weave flood.excess; list counter inet weave flood.dropped_flood");
    const before = [await counters(), await dropped()];
    expect((await reach(6_000)).status).toBe(0);
    expect([await counters(), await dropped()]).toEqual(before);
  }

  test("drops a flood, and a peer connects meanwhile", async () => {
    await connected();
    // The guard of h2 lets VXLAN leave only on the fast path, and from a socket only with the EtherType of a probe.
    const flood = lab.start("h2", "python3", "-Sc", flooder([6783, path === "fast" ? 6784 : 6783]));
    await until(async () => (await dropped()) > 0, { what: "dropped packets", everyMs: 500 });
    if (mode === "nftables") expect(await lab.ok("h1", "weave", "logs")).toContain("flood-began");
    await labKill(lab.name, "h2", "router");
    const connections = async () => (await lab.client("h1").call("GET /v1/status")).connections;
    await until(async () => (await connections()).every(({ state }) => state !== "established"), {
      what: "the end of the connection",
    });
    // So a flood of SYNs cannot keep it from connecting again.
    expect(await lab.ok("h1", "nft", "list set inet weave flood.peers")).toContain("10.99.0.2");
    await labStart(lab.name, "h2", { connected: true });
    await connected();
    const { findings } = JSON.parse((await lab.exec("h1", "weave", "doctor", "--json")).stdout) as {
      findings: Finding[];
    };
    const found = findings.filter(({ code }) => code === "flood-filter").map(({ what }) => what);
    expect(found.join()).toContain(mode === "xdp" ? "is running in XDP on eth0" : "is running in nftables");
    await flood.stop();
    await expectPeerKnown();
  });

  test("knows the earlier router's peers while they cannot connect, and returns after a flush", async () => {
    await labKill(lab.name, "h2", "router");
    await labKill(lab.name, "h1", "router");
    await labStart(lab.name, "h1", { connected: false });
    await expectPeerKnown();
    await labStart(lab.name, "h2", { connected: true });
    await lab.ok("h1", "nft", "delete table inet weave");
    await expectPeerKnown();
  });

  test("is gone after weave stop, and after weave reset", async () => {
    await until(() => hasRules("h2"), { what: "the filter's rules" });
    // Then the command must remove the rules itself.
    if (path === "fast") await labKill(lab.name, "h2", "router");
    await lab.ok("h2", "weave", "stop");
    await lab.ok("h1", "weave", "reset", "--force");
    expect([await hasRules("h2"), await hasRules("h1")]).toEqual([false, false]);
    expect(await lab.ok("h1", "ip", "link", "show", "eth0")).not.toContain("xdp");
  });
});
