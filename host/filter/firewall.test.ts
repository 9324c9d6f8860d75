/** Weave's exceptions among other programs' rules, with both variants of iptables. Needs root. test/lab/support/attacks/survey.ts has the real neighbours. */
import { mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { describe, expect, onTestFinished, test, vi } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../testing/scratch-namespace.ts";
import { allowInIptables, withdrawForwarding } from "./firewall.ts";

/** Makes a variant the program `iptables` until the test ends. Returns the path of its lock. */
function useVariant(variant: string): string {
  const directory = mkdtempSync(`${tmpdir()}/xtables-`);
  onTestFinished(() => {
    vi.unstubAllEnvs();
    rmSync(directory, { recursive: true });
  });
  for (const name of ["iptables", "iptables-restore"])
    symlinkSync(`/usr/sbin/xtables-${variant}-multi`, `${directory}/${name}`);
  vi.stubEnv("PATH", `${directory}:${process.env["PATH"]}`);
  vi.stubEnv("XTABLES_LOCKFILE", `${directory}/lock`);
  return `${directory}/lock`;
}

async function sh(namespace: ScratchNamespace, script: string): Promise<string> {
  const { status, stdout, stderr } = await namespace.run("sh", "-ec", script);
  expect(status, stderr).toBe(0);
  return stdout;
}

const iptables = (host: ScratchNamespace, ...commands: string[]) =>
  sh(host, commands.map((words) => `iptables ${words}`).join("\n"));
const dockersRules = ["-N DOCKER-USER", "-N DOCKER-ISOLATION", "-A FORWARD -j DOCKER-USER", "-P FORWARD DROP"];

/** A host that routes between 10.1.0.2 behind the interface `weave`, and 10.2.0.2 behind `outer`. */
async function routingHost(outer: string) {
  const host = await scratchNamespace("h");
  const ends = [await scratchNamespace("inside"), await scratchNamespace("outside")] as const;
  onTestFinished(async () => {
    for (const namespace of [host, ...ends]) await namespace[Symbol.asyncDispose]();
  });
  for (const [index, end] of ends.entries()) {
    const [device, network] = [index === 0 ? "weave" : outer, `10.${index + 1}.0`];
    await sh(
      host,
      `ip link add ${device} up type veth peer eth0 netns ${end.name}; ip address add ${network}.1/24 dev ${device}`,
    );
    await sh(
      end,
      `ip link set eth0 up; ip address add ${network}.2/24 dev eth0; ip route add default via ${network}.1`,
    );
  }
  await sh(host, "sysctl -qw net.ipv4.ip_forward=1");
  const echoes = (end: ScratchNamespace) => sh(end, "nstat -asz IcmpInEchos | tail -n 1");
  const arrives = async (from: ScratchNamespace, to: ScratchNamespace, address: string) => {
    const before = await echoes(to);
    await from.run("ping", "-c1", "-W0.1", address);
    return (await echoes(to)) !== before;
  };
  const passes = async () => ({
    entering: await arrives(ends[1], ends[0], "10.1.0.2"),
    leaving: await arrives(ends[0], ends[1], "10.2.0.2"),
  });
  return { host, passes };
}

const [both, neither] = [
  { entering: true, leaving: true },
  { entering: false, leaving: false },
];

describe.each(["nft", "legacy"])("iptables-%s", (variant) => {
  test("the exceptions replace Docker's default verdict, but no ban, and go without a trace", async () => {
    useVariant(variant);
    const { host, passes } = await routingHost("eth0");
    await iptables(host, "-P FORWARD DROP");
    await allowInIptables(host.path);
    expect(await passes()).toEqual(neither);
    await iptables(host, ...dockersRules.slice(0, 3), "-A FORWARD -j REJECT --reject-with icmp-host-prohibited");
    const before = await iptables(host, "-S");
    for (let round = 0; round < 2; round++) await allowInIptables(host.path);
    expect(await passes()).toEqual(both);
    expect((await iptables(host, "-S FORWARD")).match(/weave/g)).toHaveLength(2);

    // These hold also while no router runs.
    for (const ban of ["-A DOCKER-USER", "-I DOCKER-USER", "-I FORWARD"]) {
      await iptables(host, `${ban} -j DROP`);
      expect(await passes(), ban).toEqual(neither);
      await allowInIptables(host.path);
      expect(await passes(), ban).toEqual(neither);
      await iptables(host, `-D ${ban.slice(3)} -j DROP`);
    }
    await withdrawForwarding(host.path);
    await withdrawForwarding(host.path);
    expect(await iptables(host, "-S")).toBe(before);

    await iptables(host, "-F");
    await allowInIptables(host.path);
    await iptables(host, "-A FORWARD -s 10.2.0.2 -j DROP");
    await allowInIptables(host.path);
    expect(await passes()).toEqual({ entering: false, leaving: true });
    await iptables(host, "-A DOCKER-USER -s 10.1.0.2 -j DROP");
    expect(await passes()).toEqual(neither);
  });

  test.each(["docker0", "docker_gwbridge", "br-1", "shop"])(
    "Docker's bridge %s keeps the default verdict",
    async (bridge) => {
      useVariant(variant);
      const { host, passes } = await routingHost(bridge);
      await iptables(host, ...dockersRules, "-A DOCKER-ISOLATION -o shop -j DROP");
      await allowInIptables(host.path);
      expect(await passes()).toEqual({ entering: true, leaving: false });
      // Docker removes the network, and another interface gets the name.
      await iptables(host, "-F DOCKER-ISOLATION");
      await allowInIptables(host.path);
      expect(await passes()).toEqual({ entering: true, leaving: bridge === "shop" });
    },
  );
});

test("rules wait while another program holds the lock of iptables-legacy", { timeout: 60_000 }, async () => {
  const lock = useVariant("legacy");
  await using host = await scratchNamespace("h");
  await iptables(host, ...dockersRules);
  // The lock stays with the child after the shell has ended.
  await sh(host, `exec 3>${lock}; flock 3; sleep 7 >/dev/null 2>&1 &`);
  await allowInIptables(host.path);
  expect(await iptables(host, "-S")).toContain("-A FORWARD -o weave+ -j ACCEPT");
});
