/** Weave beside Debian's firewalld, ufw and nftables.service. Only the public host opens a port. */
import { expect, test } from "vitest";
import { describeNeighbour, twoHosts } from "./neighbour.ts";
import { bothHosts } from "./two-hosts.ts";

const mesh = twoHosts();
const onlyOnVps = (command: string) => `[ $(hostname) != vps ] || ${command}`;

describeNeighbour(
  mesh,
  {
    name: "firewalld",
    hosts: bothHosts,
    start: `${onlyOnVps("firewall-offline-cmd --add-port=6783/tcp --add-port=6783/udp")}; systemctl enable --now firewalld`,
    check: "nft list table inet firewalld | grep 'fib saddr.*missing drop'",
    restarts: ["firewall-cmd --reload", "systemctl restart firewalld"],
    // Docker has left its rules to firewalld.
    stop: "systemctl disable --now firewalld; systemctl restart docker",
  },
  () => {
    test("the host stays closed to IPv6 from the mesh, and its programs fall back to IPv4", async () => {
      const echoes = () => mesh.on("home", "grep Icmp6InEchos /proc/net/snmp6");
      const before = await echoes();
      await mesh.on("home", "docker exec friend ping -6 -c2 -I eth0 ff02::1");
      expect(await echoes()).toBe(before);
      await mesh.on("vps", "docker run -d --network weave --name open nginx");
      await mesh.eventually("home", "curl -sS -m 3 open").toContain("nginx");
      await mesh.on("vps", "docker rm -f open");
    });

    test("doctor ends the panic mode", async () => {
      await mesh.on("home", "firewall-cmd --panic-on");
      await mesh.cure("home", /firewalld_policy_drop/);
    });

    test("a separate network has both families", async () => {
      await mesh.onEach(bothHosts, "docker network create -d weave --ipam-driver weave --ipv6 back");
      await mesh.on("vps", "docker run -d --network back --name db nginx");
      const visit =
        "docker run --rm --network back --dns 169.254.67.83 busybox sh -c 'ping -4 -c1 db && ping -6 -c1 db'";
      await mesh.eventually("home", visit).toContain("1 packets received");
      await mesh.on("vps", "docker rm -f db");
    });

    test("doctor's remedy lets the LAN of weave expose --from in", async () => {
      await mesh.on("home", "weave expose --from eth0");
      const address = (await mesh.on("home", "getent ahostsv4 friend")).split(" ")[0];
      const lan = (script: string) => mesh.world.internet.shell("home", script);
      await lan(`ip route add ${address} via 192.168.1.10`);
      await expect(lan(`ping -c1 -W2 ${address}`)).rejects.toThrow();
      await mesh.cure("home", /from eth0 to containers .* firewalld/);
      await lan(`ping -c1 -w30 ${address}`);
      await mesh.on("home", "weave hide");
      await expect(lan(`ping -c1 -W2 ${address}`)).rejects.toThrow();
      await mesh.expectWorking();
    });

    test("weave reset cleans the zone, and a routed mesh works with doctor's remedies", async ({ onTestFinished }) => {
      onTestFinished(async () => {
        await mesh.removeMesh();
        await mesh.createMesh();
      });
      await mesh.removeMesh();
      expect(await mesh.on("vps", "cat /etc/firewalld/zones/trusted.xml")).not.toContain("weave");
      await mesh.on("vps", "weave launch --mode routed; rm /var/lib/weave/recovery-phrase");
      await mesh.on("vps", "firewall-cmd --remove-port=6783/tcp");
      await mesh.cure("vps", /TCP.* firewalld/);
      await mesh.on("home", `${/weave join \S+/.exec(await mesh.on("vps", "weave invite"))?.[0]} --mode routed`);
      await mesh.onEach(bothHosts, "weave attach $(docker run -d --network none --name web nginx)");
      await mesh.cure("vps", /other hosts to .* firewalld/);
      const address = /10\.[\d.]+/.exec(await mesh.on("vps", "docker exec web ip -4 address"))?.[0];
      await mesh.eventually("home", `docker exec web timeout 5 wget -qO- ${address}`).toContain("nginx");
    });
  },
);

describeNeighbour(
  mesh,
  {
    name: "ufw",
    hosts: bothHosts,
    start: `${onlyOnVps("ufw allow 6783")}; ufw --force enable`,
    check: "iptables -S INPUT | grep 'INPUT DROP'",
    restarts: ["ufw reload", "systemctl restart ufw"],
    stop: "ufw disable",
  },
  () => {
    test("an exposed host's port is closed until ufw opens it", async () => {
      const [address] = (
        await mesh.on("home", "systemd-run -q busybox httpd -f -p 8080 -h /etc; weave expose 2>/dev/null")
      ).split("\n");
      const visit = `docker exec friend timeout 3 wget -qO- ${address}:8080/passwd`;
      await expect(mesh.on("vps", visit)).rejects.toThrow();
      await mesh.on("home", "ufw allow in on weave to any port 8080");
      await mesh.eventually("vps", visit).toContain("root");
      await mesh.on("home", "weave hide");
    });
  },
);

// Last, because Docker does not restore its own rules.
test("the rules return after nftables.service flushed them, and with doctor's remedy they never go", async () => {
  expect(await mesh.on("home", "systemctl enable nftables; weave doctor || :")).toContain("nftables.service deletes");
  // Policies do not apply in the gap. The crawler continues, and must not leak.
  await mesh.onEach(bothHosts, "docker pause stranger");
  await mesh.onEach(bothHosts, "systemctl start nftables; systemctl restart nftables");
  for (const host of bothHosts) await mesh.eventually(host, "nft list chains").toMatch(/weave_policy \{[^}]*chain/);
  const report = await mesh.on("home", "weave doctor || :");
  expect(report).toContain("nftables.service deletes weave's rules");
  const [, flush, replacement] = /replace "(.*?)" with "(.*?)"/.exec(report) ?? [];
  const edit = `sed -i 's/${flush}/${replacement}/' /etc/nftables.conf /usr/lib/systemd/system/nftables.service`;
  await mesh.onEach(bothHosts, `${edit}; systemctl daemon-reload; docker unpause stranger`);
  await mesh.onEach(bothHosts, "systemctl reload nftables; systemctl restart nftables");
  await mesh.expectWorking();
  // The first flush took Docker's rules too.
  await mesh.eventually("home", "weave doctor || :").toContain("Restart Docker: systemctl restart docker");
  await mesh.on("home", "systemctl restart docker");
  await mesh.eventually("home", "weave doctor").toContain("no problems found");
});
