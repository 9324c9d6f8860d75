/**
 * A confined host sends the admin as much work as it can. A private network between the admin and another host must
 * not notice, and the admin must be able to remove the attacker. gossip/budgets.test.ts has the cheap cases.
 */
import { execPath } from "node:process";
import { fileURLToPath } from "node:url";
import { beforeAll, expect, test } from "vitest";
import { containerLab } from "../support/container-lab.ts";
import { until } from "../support/mesh-lab.ts";
import { stopPings } from "../support/traffic/ping-stream.ts";

const [home, office] = ["h1", "h2"];
const attackers = { container: "h3", signatures: "h4", flood: "h5" };
const lab = containerLab({ hosts: 6, bare: {} });
const program = fileURLToPath(new URL("../support/attacks/budget-program.ts", import.meta.url));
const fragmentsProgram = fileURLToPath(new URL("../support/attacks/first-fragments.py", import.meta.url));
const { sh } = lab;
/** One query, with the timeout of glibc's resolver and without a retry. */
const lookUp = (from: string) => `nsenter --net=${from} dig +short +time=5 +tries=1 @169.254.67.83 db`;
const overBudgetOn = async (host: string) => (await lab.client(host).call("GET /v1/status")).gossip.overBudget;
let db: string;
/** The paths of the two containers' network namespaces. */
const paths = { db: "", site: "" };

async function join(host: string, flags = ""): Promise<void> {
  await sh(host, /weave join \S+/.exec(await sh(home, `weave invite ${flags}`))?.[0] ?? "false");
}

beforeAll(async () => {
  await sh(home, "weave launch; weave network add back");
  paths.db = (await lab.attach(home, "--network back --name db")).path;
  await join(office);
  await lab.settled(home, office);
  paths.site = (await lab.attach(office, "--network back")).path;
  db = (await sh(office, lookUp(paths.site))).trim();
  await sh(office, `nsenter --net=${paths.site} ping -c1 -w30 ${db}`);
});

test.for(Object.entries(attackers))("a private network loses nothing during the attack %s", async ([attack, host]) => {
  await join(host, "--network weave");
  await sh(host, "weave stop");
  const ping = lab.start(office, "nsenter", `--net=${paths.site}`, "ping", "-D", "-n", "-i", "0.05", db);
  const queries = Object.entries({ [home]: paths.db, [office]: paths.site }).map(([on, from]) =>
    lab.start(on, "sh", "-c", `while :; do echo "$(${lookUp(from)})"; sleep 0.2; done`),
  );
  await Promise.all([ping, ...queries].map((started) => started.printed(db)));

  const attacker = lab.start(host, execPath, program, "10.99.0.1", attack);
  await until(async () => (await overBudgetOn(home)).includes(host), { what: `${host} to exceed its budget` });
  expect(await sh(home, "weave status")).toContain(`${host} is sending more control messages`);
  expect(await overBudgetOn(office)).not.toContain(home);
  expect(attacker.stdout() + attacker.stderr(), "the attack goes on").toBe("");
  await sh(home, `weave host rm ${host}`);
  await attacker.ended;

  expect(await stopPings([{ pair: "site to db", intervalMs: 50, program: ping }])).toMatchObject([{ lost: [] }]);
  for (const query of queries) {
    await query.stop();
    expect(new Set(query.stdout().split("\n").slice(0, -1))).toEqual(new Set([db]));
  }
});

test("a confined host's fragments leave room for those of a private network", async () => {
  const attacker = "h6";
  await join(attacker, "--network weave");
  const target = /inet ([\d.]+)/.exec(await sh(home, "ip -4 address show weave"))?.[1] ?? "";
  // As with a policy, the host now reassembles the datagrams that it bridges.
  await sh(home, "sysctl -qw net.bridge.bridge-nf-call-iptables=1");
  await lab.settled(home, attacker);
  await sh(attacker, `ping -c1 -W2 ${target} || true`);
  const memoryOfFragments = async () => Number(/FRAG:.* (\d+)/.exec(await sh(home, "cat /proc/net/sockstat"))?.[1]);
  const limit = Number(await sh(home, "sysctl -n net.ipv4.ipfrag_high_thresh"));
  const flood = () => sh(attacker, `python3 ${fragmentsProgram} ${target} 3000`);
  await until(() => flood().then(async () => (await memoryOfFragments()) > 0.7 * limit), { what: "the flood" });
  await flood();
  await sh(office, `nsenter --net=${paths.site} ping -c1 -w10 -s 30000 ${db}`);
  expect(await memoryOfFragments()).toBeLessThan(0.95 * limit);
});
