/**
 * `weave doctor` in an encrypted mesh of 4 hosts with running routers: the path between two hosts, or a host's part in
 * the mesh, is broken, found by its code, and repaired.
 */
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { tokenFile } from "../../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { expectHealth, problemCodesAt } from "../support/doctor-ground.ts";
import { meshLab, until, weave } from "../support/mesh-lab.ts";

const lab = meshLab({ hosts: 4 });
const shell = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);

/** Waits until a host finds these problems, and perhaps their consequences. */
const finds = (host: string, ...problems: readonly string[]) =>
  until(
    async () => {
      const found = await problemCodesAt(lab, host);
      return problems.every((problem) => found.includes(problem)) && found;
    },
    { what: `${host} to find ${problems.join(" and ")}` },
  );
const isWell = (host: string) =>
  until(async () => (await problemCodesAt(lab, host)).length === 0, { what: `${host} to be well` });

test("a mesh is healthy once its recovery phrase is off the disk", async () => {
  expect(await problemCodesAt(lab, "h1")).toEqual(["warn router"]);
  await shell("h1", "rm /var/lib/weave/recovery-phrase");
  await expectHealth(lab);
});

// Each has a pair of hosts of its own.
describe.concurrent("between two hosts", () => {
  test("a narrow path, then UDP that is blocked", async ({ expect }) => {
    await lab.lab("mtu", "h1", "h2", "1400");
    expect(await finds("h1", "warn path-mtu")).toEqual(["warn path-mtu"]);
    await lab.lab("mtu", "h1", "h2", "0");
    await isWell("h1");

    await dropAt("h1", "ip saddr 10.99.0.2 udp dport 6783");
    await dropAt("h1", "ip6 saddr fd99::2 udp dport 6783");
    expect(await finds("h2", "warn udp")).toEqual(["warn udp"]);
    expect(await finds("h1", "warn udp")).toEqual(["fail firewall-udp-input", "warn udp"]);
    await shell("h1", "nft delete table inet site");
    await isWell("h1");
  });

  test("TCP that passes one way, then a strict reverse path filter where answers leave by another interface", async ({
    expect,
    onTestFinished,
  }) => {
    // A failure here must not fail the later tests.
    onTestFinished(async () => {
      await shell(
        "h4",
        "nft delete table inet site || :; ip link del eth1 || :; ip -6 route del unreachable fd99::3 || :",
      );
    });
    await dropAt("h4", "ip saddr 10.99.0.3 tcp dport 6783 tcp flags syn / syn,ack");
    expect(await finds("h3", "warn tcp")).toEqual(["warn tcp"]);
    await shell("h4", "nft delete table inet site");
    await isWell("h3");

    // The other hosts do not learn the address of the new interface, so they continue to send to eth0. They have only
    // IPv4, because otherwise they would soon continue by IPv6.
    const { mac } = hostNamed(await readLab(lab.name), "h3");
    await shell(
      "h4",
      `sysctl -qw net.ipv4.conf.all.arp_ignore=1
       ip link add link eth0 name eth1 type macvlan mode bridge
       ip link set eth1 up
       ip -6 route add unreachable fd99::3
       ip neighbour replace 10.99.0.3 lladdr ${mac} dev eth1 nud permanent
       ip route add 10.99.0.3 dev eth1 src 10.99.0.4
       sysctl -qw net.ipv4.conf.all.rp_filter=1`,
    );
    await finds("h4", "fail rp-filter");
    // Apply doctor's remedy.
    await shell("h4", "sysctl -qw net.ipv4.conf.eth0.rp_filter=2");
    await isWell("h4");
  });
});

test("a deleted bridge, and a clock that is off", async () => {
  await shell("h4", "ip link del weave");
  expect(await finds("h4", "fail bridge")).toEqual(["fail bridge"]);
  const { failed } = await lab.client("h4").call("GET /v1/settled");
  expect(failed).toContainEqual({ name: "the bridge", reason: expect.stringContaining("restart the router") });
  // Hosts of a lab have one clock, so the router's process gets another.
  const later = "const%20now=Date.now;Date.now=()=>now()+600000";
  await restart("h4", { NODE_OPTIONS: `--import=data:text/javascript,${later}` });
  expect(await finds("h4", "warn clock")).toEqual(["warn clock"]);
  expect(await finds("h1", "warn clock")).toEqual(["warn clock"]);
  await lab.ok("h4c1", "ping", "-c1", "-W5", lab.address("h1c1"));
  await restart("h4");
  await isWell("h4");
});

test("a host that was cloned", async () => {
  const original = join(hostNamed(await readLab(lab.name), "h3").directory, "state/identity.json");
  // The launch exits with 5 if the router learns of the original before the command ends. The router runs either way.
  await shell(
    "h4",
    `weave stop
     mkdir -m 700 /var/lib/weave/copy
     cp -p ${original} /var/lib/weave/copy
     weave launch --state-dir=/var/lib/weave/copy --identity=keep --join=$(cat ${tokenFile(lab.name)}) 10.99.0.1 ||
       [ $? = 5 ]`,
  );
  for (const host of ["h3", "h4"]) await finds(host, "fail identity");
  await shell("h4", "weave stop; rm /etc/weave/weave.conf");
  await lab.lab("start", "h4");
  await restart("h3");
  await isWell("h3");
});

async function dropAt(host: string, match: string): Promise<void> {
  await shell(host, "nft 'add table inet site; add chain inet site in { type filter hook input priority 0; }'");
  await shell(host, `nft 'add rule inet site in ${match} drop'`);
}

async function restart(host: string, environment: Readonly<Record<string, string>> = {}): Promise<void> {
  await lab.lab("kill", host);
  await run(weave, ["lab", "start", "--name", lab.name, host], { environment, timeoutMs: 60_000 });
}
