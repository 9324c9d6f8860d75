/** Two virtual machines as Vagrant makes them: each is 10.0.2.15 behind a NAT of its own, and they share a LAN on their second cards. */
import { expect, test } from "vitest";
import { counting, meshLab } from "../support/mesh-lab.ts";
import { eventually, stepsOn } from "../support/steps.ts";

const lab = meshLab({ hosts: 2, bare: { layouts: { h1: "vagrant", h2: "vagrant" } } });
const { weave, tries, sh, statusOf } = stepsOn(lab);
const hosts = ["h1", "h2"];
const onBoth = (script: (number: string) => string) =>
  Promise.all(hosts.map((host) => sh(host, script(host.slice(1)))));
const rowsOf = async (host: string) =>
  (await statusOf(host)).connections.map(({ state, remote }) => `${state} ${remote.replace(/:\d+$/, "")}`);

/** As after `ufw allow 6783`. */
const firewall = `nft 'table inet wall { chain c { type filter hook input priority 0;
  iifname eth1 meta l4proto { tcp, udp } ct state new th dport != 6783 drop; }; }'`;

test("a token has the addresses of both cards, and the one that leads to the new host itself is not reported", async () => {
  await weave("h1", "launch");
  const { stdout, stderr } = await tries("h1", "invite");
  expect(stderr).toContain("no public IPv4 address, only 10.0.2.15:6783, 192.168.56.1:6783.");
  await sh("h2", `${/weave join \S+/.exec(stdout)?.[0]}`);
  await eventually(() => rowsOf("h2")).toEqual(["established 192.168.56.1"]);
  // A host stores a contact only for a direct path. The next test needs both.
  const storesContact = async (host: string) =>
    (await lab.exec(host, "grep", "-rq", '{"host":"192.168.56.[12]","port":6783,"pairKey"', "/var/lib/weave/")).status;
  for (const host of hosts) await eventually(() => storesContact(host)).toBe(0);
});

test("with a public source address, a host dials and probes only the private address that its user names", async () => {
  await onBoth(() => `weave stop; ip address flush dev eth1 scope global; ${firewall}`);
  await sh("h2", "ip address add 203.0.113.77/32 dev eth0; ip route replace default via 10.0.2.2 src 203.0.113.77");
  const count = (host: string, name: string, packets: string) =>
    counting(lab, host, name, "output priority 0", `ip daddr 192.168.56.0/24 ${packets}`);
  const isProbe = "udp dport 6783 @th,64,16 0x0103";
  const [probesOfH1, probes, dials] = await Promise.all([
    count("h1", "probes", isProbe),
    count("h2", "probes", isProbe),
    count("h2", "dials", "tcp dport 6783"),
  ]);
  await weave("h2", "launch");
  await weave("h1", "launch");
  // h1 misses h2 in the same way, and has a private source address.
  await eventually(probesOfH1).toBeGreaterThan(2);
  await eventually(() => sh("h2", "weave status connections")).toContain(
    "did not try to connect: 192.168.56.1 is a private",
  );
  expect([await dials(), await probes()]).toEqual([0, 0]);
  await lab.client("h2").call("POST /v1/connect", { targets: ["192.168.56.9"] });
  await eventually(dials).toBeGreaterThan(0);
  await weave("h2", "forget", "192.168.56.9");
});

test.each([
  ["IPv4", (number: string) => `192.168.57.${number}/24`, "192.168.57.1"],
  ["IPv6", (number: string) => `fd57::${number}/64 nodad`, "[fd57::1]"],
])("members find each other on a LAN with only %s when both have new addresses", async (_family, addressOf, ofH1) => {
  await onBoth(() => "ip address flush dev eth1 scope global");
  await onBoth((number) => `ip address add ${addressOf(number)} dev eth1`);
  await eventually(() => rowsOf("h2"), 110_000).toEqual([`established ${ofH1}`]);
});
