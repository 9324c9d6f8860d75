/**
 * Guards are written before what they guard, and removed after it. Another program locks a table or blocks a section, so the router fails at that step:
 * all earlier steps have happened, and no later one. Such a host is not ready, reports why, and attaches no container.
 */
import { beforeAll, describe, expect, test } from "vitest";
import { containerLab, networkPolicy, soon } from "../support/container-lab.ts";
import { problemCodesAt } from "../support/doctor-ground.ts";
import { lockTables } from "../support/host/locked-tables.ts";
import { blockSections } from "../support/host/shared-tables.ts";
import { container, netavarkCaller } from "../support/runtimes/netavark-calls.ts";

const lab = containerLab({ hosts: 2 });
const { sh, says } = lab;
const failures = async (host: string) =>
  (await lab.client(host).call("GET /v1/ready")).checks.flatMap(({ ok, detail }) => (ok ? [] : detail)).join("\n");

/** `locked`: tables such as `inet weave_policy`, or one set of each section to block, such as `ingress.opened`. */
async function whileLocked(host: string, locked: readonly string[], work: () => Promise<void>): Promise<void> {
  const owner = await (locked[0]?.includes(".") ? blockSections : lockTables)(lab, host, locked);
  try {
    await work();
  } finally {
    await owner.stop();
  }
  await soon(() => failures(host)).toBe("");
}

beforeAll(async () => {
  await sh("h1", "weave network add db; weave route approve h2 192.168.5.0/24");
  await sh("h2", "ip link add lan up type bridge; ip address add 192.168.5.2/24 dev lan");
  await sh("h1", "sysctl -w net.ipv4.ip_forward=0");
  await lab.hostAddress("h1");
  await lab.settled();
  // The plugins can be installed only while the host is ready.
  await lab.cni("h1", { command: "VERSION", config: {} });
});

describe("the guard comes first", () => {
  test("of routes, and it goes last", async () => {
    const routes = () => sh("h1", "ip rule; ip route show table all");
    await whileLocked("h1", ["routes.forwarded"], async () => {
      await sh("h2", "weave route add 192.168.5.0/24");
      await soon(() => says("h1", "weave status")).toContain("cannot update the subnet routes");
      expect(await routes()).not.toMatch(/192\.168\.5\.0|\b679[01]\b/);
    });
    await soon(routes).toContain("192.168.5.0/24");
    await whileLocked("h1", ["routes.forwarded"], async () => {
      await sh("h2", "weave route rm 192.168.5.0/24");
      await soon(routes).not.toMatch(/192\.168\.5\.0|\b679[01]\b/);
    });
  });

  test("of the host's address in a network, and of an interface that forwards into the mesh", async () => {
    await whileLocked("h1", ["ingress.opened"], async () => {
      await soon(() => failures("h1")).toContain("section ingress");
      const changes = lab.start("h1", "ip", "-4", "monitor", "address", "netconf");
      await soon(() => sh("h1", "ip address replace 192.0.2.1/32 dev lo").then(changes.stdout)).toContain("192.0.2.1");
      for (const flags of ["--network db", "--from eth0"])
        expect(await says("h1", `weave expose ${flags}`)).toContain("section ingress");
      await changes.stop();
      expect(changes.stdout()).not.toMatch(/weavenet\w* +inet 10\.|eth0 forwarding on/);
    });
  });

  test("of a container that a policy selects", async () => {
    const pod = await lab.newPod();
    await whileLocked("h1", ["inet weave_policy"], async () => {
      await lab.apply(networkPolicy("shop/closed", {})).catch(String);
      expect(await says("h1", `weave attach --namespace shop ${pod.path}`)).toContain("weave_policy");
      expect(await sh(pod, "ip -br link")).not.toContain("ethwe");
      expect(await says("h1", "weave status")).toMatch(/Policy: FAILING: .*inet weave_policy: .+$/m);
      expect(await sh("h1", "curl -s --noproxy '*' 127.0.0.1:6782/metrics")).toMatch(/^weave_policy_in_force 0$/m);
    });
  });
});

test("tables that cannot be restored stop all runtimes, until they are back", async () => {
  const pod = await lab.newPod();
  await sh("h1", "weave expose --network db");
  await whileLocked("h1", ["spoofing.dns_clients", "host_ports.control_ports", "networks.same"], async () => {
    for (const section of ["spoofing", "host_ports", "networks"])
      await soon(() => failures("h1")).toContain(`table inet weave, section ${section}: `);
    expect(await says("h1", "weave status")).toMatch(/^h1 is NOT READY.*table inet weave, section spoofing: /s);
    expect(await problemCodesAt(lab, "h1")).toContain("fail protection");
    const refusal = expect.stringContaining("cannot attach a container, because this host is missing");
    expect(await lab.exec("h1", "weave", "attach", pod.path)).toMatchObject({ status: 9, stderr: refusal });
    const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net" };
    const added = await lab.cni("h1", { command: "ADD", container: "pod", netns: pod.path, config });
    expect(added.output).toMatchObject({ code: 11, msg: refusal });
    expect(await netavarkCaller(lab)(["setup", pod.path], container("1"))).toEqual({ error: refusal });
  });
  await lab.attach("h1", "", pod);
});

test("a host whose whole shared table is locked is not ready, and attaches no container", async () => {
  const pod = await lab.newPod();
  await whileLocked("h1", ["inet weave"], async () => {
    await soon(() => failures("h1")).toContain("the anti-spoofing rules");
    await expect(lab.attach("h1", "", pod)).rejects.toThrow("table inet weave");
    expect(await sh(pod, "ip -br link")).not.toContain("ethwe");
  });
});

test("no router starts without its guard, and a host that cannot filter bridged frames admits no container", async () => {
  await sh("h2", "weave stop");
  const owner = await blockSections(lab, "h2", ["host_ports.control_ports"]);
  await expect(sh("h2", "weave launch")).rejects.toThrow("table inet weave, section host_ports");
  await owner.stop();

  // As without the module. A Kubernetes node needs it before its first pod.
  await sh("h2", "mount -t tmpfs none /proc/sys/net/bridge; weave launch --expect-policy");
  const [pod, remedy] = [await lab.newPod(), expect.stringContaining("modprobe br_netfilter")];
  expect(await failures("h2")).toEqual(remedy);
  expect(await problemCodesAt(lab, "h2")).toContain("fail policy");
  expect(await lab.exec("h2", "weave", "attach", pod.path)).toMatchObject({ status: 9, stderr: remedy });
  // The ports stay shut too, and the next attempt to open them is seconds away. An attach does not wait for it.
  await sh("h2", "nft delete table bridge weave_gate");
  await soon(() => failures("h2")).toContain("open its ports");
  await sh("h2", `umount /proc/sys/net/bridge; weave attach ${pod.path}`);
  expect(await sh("h2", "ip -d link show weave")).toContain("nf_call_iptables 1");
});
