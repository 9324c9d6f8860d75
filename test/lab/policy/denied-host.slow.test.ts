/** docs/guides/policy.md: a Deny of `weave.host` closes a database on h1 to every address of h2. h3 has the same addresses, and passes. */

import { expect, test } from "vitest";
import { formatIpv4, type Ipv4, parseIpv4 } from "../../../base/address.ts";
import { type Box, clusterPolicy, containerLab, type Member, selecting, soon } from "../support/container-lab.ts";
import { outcomesOn } from "../support/policy/verdicts.ts";

const lab = containerLab({ hosts: 3, containers: 1, ipv6: true });
const { sh, says, pings } = lab;
const [denied, other] = ["h2", "h3"] as const;
let db: Box;

/** An address of a host or of its container, and the way to send from it. */
interface Sender {
  readonly what: string;
  readonly member: Member;
  readonly address: string;
}

async function sendersOf(host: string): Promise<readonly Sender[]> {
  const own = await lab.hostAddress(host);
  // A host has an IPv6 address on the mesh only if it forwards IPv6.
  await sh(host, "sysctl -w net.ipv6.conf.all.forwarding=1; weave expose");
  const ownIpv6 = /inet6 (fd[\w:]+)/.exec(await sh(host, "ip -6 address show dev weave"))?.[1] ?? "";
  const container = `${host}c1`;
  // Root takes an address of its block that its record does not list.
  const unlisted = formatIpv4((parseIpv4(lab.address(container)) as Ipv4) + 9);
  await sh(host, `ip address add ${unlisted}/32 dev lo`);
  return [
    { what: "own", member: host, address: own },
    { what: "own IPv6", member: host, address: ownIpv6 },
    { what: "container", member: container, address: lab.address(container) },
    { what: "container IPv6", member: container, address: lab.ipv6(container) },
    { what: "unlisted", member: host, address: unlisted },
  ];
}

const dbFor = ({ address }: Sender) => (address.includes(":") ? db.ipv6 : db.address);
const reachesDb = (sender: Sender) => pings(sender.member, `-I ${sender.address} ${dbFor(sender)}`);
const isAllowed = async (from: string, to: string) =>
  (await outcomesOn(lab, "h1", [{ from, to, protocol: "TCP", port: 80 }]))[0]?.verdict === "allowed";

/** The senders that exchange packets with the database in each direction. The verdicts must agree with the packets. */
async function openOf(senders: readonly Sender[]): Promise<readonly string[]> {
  const each = senders.map(async (sender) => {
    const { what, address } = sender;
    const passed = await Promise.all([reachesDb(sender), pings(db, address)]);
    const verdicts = [await isAllowed(address, dbFor(sender)), await isAllowed(dbFor(sender), address)];
    // A host accepts no connection to an address that it has not exposed.
    const directions = what === "unlisted" ? ["in"] : ["in", "out"];
    return directions.flatMap((direction, at) => {
      if (passed[at] !== verdicts[at]) return `${what} ${direction}: the verdict is ${verdicts[at]}`;
      return passed[at] ? `${what} ${direction}` : [];
    });
  });
  return (await Promise.all(each)).flat();
}

const listed = ["own", "own IPv6", "container", "container IPv6"].flatMap((what) => [`${what} in`, `${what} out`]);
let senders: Readonly<Record<typeof denied | typeof other, readonly Sender[]>>;

test("no address of the denied host reaches the database, or is reached by it", async () => {
  db = await lab.attach("h1", "--name db --label app=db");
  const [h2, h3] = await Promise.all([sendersOf(denied), sendersOf(other)]);
  senders = { h2, h3 };
  await lab.settled();
  await soon(() => openOf(senders[denied])).toEqual([...listed, "unlisted in"]);
  const peers = [{ pods: selecting(denied, "weave.host") }];
  const rules = { ingress: [{ action: "Deny", from: peers }], egress: [{ action: "Deny", to: peers }] };
  await lab.apply(clusterPolicy("no-h2", { subject: { pods: selecting("db") }, ...rules }));
  expect(await openOf(senders[denied])).toEqual([]);
  await soon(() => openOf(senders[other])).toEqual(listed);
  expect(await says(denied, "weave trace db:80")).toContain("no-h2");
});

test("machines that the denied host masquerades, and its address on another network, are denied too", async () => {
  const masqueraded = async (host: string) => {
    const machine = await lab.newPod();
    await sh(
      host,
      `ip link add lan type veth peer name eth0 netns ${machine.path}
       ip address add 192.168.7.1/24 dev lan; ip link set lan up; weave expose --from lan`,
    );
    await sh(
      machine,
      "ip address add 192.168.7.2/24 dev eth0; ip link set eth0 up; ip route add default via 192.168.7.1",
    );
    return machine;
  };
  const [behindDenied, behindOther] = await Promise.all([masqueraded(denied), masqueraded(other)]);
  await lab.reaches(behindOther, db.address);
  await lab.reaches(behindDenied, lab.address("h1c1"));
  expect(await pings(behindDenied, db.address)).toBe(false);

  // The hosts get these addresses after the policy, so its rules must follow the ring.
  await sh("h1", "weave network add back");
  const back = await lab.attach("h1", "--network back --label app=db");
  const open = await lab.attach("h1", "--network back");
  await lab.settled();
  for (const host of [denied, other]) expect(await sh(host, "weave expose --network back")).toBeTruthy();
  await Promise.all([lab.reaches(other, back.address), lab.reaches(denied, open.address)]);
  expect(await pings(denied, back.address)).toBe(false);
});

test("the rule follows the host's name", async () => {
  const warning = `policy no-h2 denies host ${denied}, but no host has that name`;
  expect(await sh("h1", `weave host rename ${denied} former 2>&1`)).toContain(warning);
  expect(await sh("h1", `weave host rename ${other} ${denied}; weave status 2>&1`)).not.toContain(warning);
  await lab.settled();
  expect(await openOf(senders[other])).toEqual([]);
  await soon(() => openOf(senders[denied])).toEqual(listed);
});
