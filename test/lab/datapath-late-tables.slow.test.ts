/**
 * A container on h1 asks for the MAC of one on h3 while a table of a datapath process is out of date. Its kernel asks only
 * once, so the ping is answered only if the datapath does not lose the request or the reply.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import {
  type Host,
  joinAll,
  joinSession,
  keyOf,
  sessionEntry,
  sessionPair,
  setPeer,
  sh,
  sleep,
  Testbed,
  until,
} from "./datapath-testbed.ts";

const testbed = new Testbed("late", 3);
const [h1, h2, h3] = [testbed.host(1), testbed.host(2), testbed.host(3)];
const first = 0x0a200000;
/** The namespaces of the containers on h1 and h3, by network. */
const ends = { 0: [h1.container, h3.container], 7: ["", ""] } as Record<0 | 7, [string, string]>;

/** Gives `host` a table in which the address of each host's container belongs to that host, except as `wrong` says. */
function setOwners(host: Host, wrong: Readonly<Record<number, Host>> = {}): void {
  const mesh = {
    first,
    size: 256,
    ipv6Prefix: `fd${"00".repeat(11)}`,
    macPrefix: "0257",
    routed: [],
    behindRoutes: [],
    permitted: [],
    clients: [],
  };
  const blocks = [1, 2, 3].map((at) => [first + at, first + at, (wrong[at]?.number ?? at) - 1]);
  host.send({ kind: "ownership", ...mesh, self: keyOf(host.number), hosts: [1, 2, 3].map(keyOf), blocks });
}

/** Each makes a table wrong, and returns the function that corrects it. */
const lateTables: Readonly<Record<string, () => () => void>> = {
  "the sender knows the previous owner": () => {
    setOwners(h1, { 3: h2 });
    return () => setOwners(h1);
  },
  "the sender was the previous owner": () => {
    setOwners(h1, { 3: h1 });
    return () => setOwners(h1);
  },
  "the receiver knows the previous owner of the sender's address": () => {
    setOwners(h3, { 1: h2 });
    return () => setOwners(h3);
  },
  "the sender does not know the receiver": () => {
    h1.send({ kind: "peers", set: [], remove: [3] });
    return () => {
      setPeer(h1, h3);
      joinSession(h1, h3, "nacl");
    };
  },
  "the receiver lacks the session": () => {
    const pair = sessionPair("nacl");
    h1.send({ kind: "sessions", set: [sessionEntry(pair, 0, 3)], remove: [] });
    return () => h3.send({ kind: "sessions", set: [sessionEntry(pair, 1, 1)], remove: [] });
  },
  "the receiver has no way back": () => {
    setPeer(h3, h1, []);
    return () => setPeer(h3, h1);
  },
};

beforeAll(async () => {
  await testbed.open();
  for (const [at, host] of [h1, h3].entries()) {
    ends[7][at] = await host.addNetwork(7, `02:aa:00:00:00:0${host.number}`);
    for (const container of [ends[0][at], ends[7][at]]) {
      sh(`ip -n ${container} addr add fd00::a20:${host.number}/64 dev eth0 nodad
        for name in arp_cache ndisc_cache; do
          ip -n ${container} ntable change name $name dev eth0 retrans 60000 base_reachable 600000 delay_probe 600000
        done`);
    }
  }
  joinAll(testbed.hosts, "nacl");
  for (const host of testbed.hosts) setOwners(host);
});
afterAll(() => testbed.close());

/** Corrects the table after the request has left the container. False: the ping got no answer. */
async function pingsDespite(makeWrong: () => () => void, network: 0 | 7, address: string): Promise<boolean> {
  const correct = makeWrong();
  for (const container of ends[network]) sh(`ip -n ${container} neigh flush all`);
  await Promise.all([h1.counters(), h3.counters()]);
  const [client] = ends[network];
  const ended = once(spawn("nsenter", [`--net=/run/netns/${client}`, "ping", "-c1", "-W2", address]), "exit");
  await until("the request", () => sh(`ip -n ${client} neigh show ${address}`) !== "");
  await sleep(50);
  expect(sh(`ip -n ${client} neigh show ${address}`)).toContain("INCOMPLETE");
  correct();
  return (await ended)[0] === 0;
}

describe.each([
  ["ARP", 0, h3.overlay],
  ["neighbour discovery in a separate network", 7, "fd00::a20:3"],
] as const)("%s", (_, network, address) => {
  // A busy machine may correct the table later than the second for which a request is kept.
  test.each(Object.entries(lateTables))("succeeds if at first %s", async (_, makeWrong) => {
    await until("an answer", () => pingsDespite(makeWrong, network, address), 8_000);
  });
});

test("a request is not repeated after its reply", async () => {
  await until("an answer", () => pingsDespite(lateTables["the sender knows the previous owner"]!, 0, h3.overlay));
  const requests = () => h1.counters().then(({ peers }) => peers.find(({ peer }) => peer === 2)?.framesOut ?? 0);
  const sent = await requests();
  setOwners(h1, { 3: h2 });
  expect(await requests()).toBe(sent);
});
