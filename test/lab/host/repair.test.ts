/**
 * The router restores what other programs change in the kernel. The tests find its state themselves, so they cover a new feature's
 * state as soon as a lab here uses the feature.
 */
import { fileURLToPath } from "node:url";
import { describe, expect, test } from "vitest";
import { approveRoute } from "../support/admin.ts";
import { vxlanPort } from "../support/datapath/fast-path-lab.ts";
import { sectionText } from "../support/host/shared-tables.ts";
import { startsPrograms } from "../support/host/started-programs.ts";
import { type MeshLab, meshLab, trustedUnderlay, until } from "../support/mesh-lab.ts";
import { eventually, stepsOn } from "../support/steps.ts";

/** Far less than the period of the reconciler's timer, so only a netlink event leads to a repair in time. */
const timeoutMs = 15_000;

interface Table {
  /** Family and name. */
  readonly id: string;
  /** The text of each chain, sorted. */
  readonly rules: string;
  /** Its first base chain, or else its first chain, with the handle of that chain's first rule. */
  readonly chain: string;
  readonly handle: string;
}

async function tablesOf(lab: MeshLab): Promise<readonly Table[]> {
  const listing = await lab.ok("h1", "nft", "--handle", "--stateless", "--terse", "list", "ruleset");
  const tables = Array.from(listing.matchAll(/^table (\w+ weave\S*) \{.*?^\}/gms), ([text, id = ""]) => {
    const [, chain = "", handle = ""] =
      /chain (\S+) \{.*\n.* hook .*\n.* # handle (\d+)/.exec(text) ??
      /chain (\S+) \{.*\n.* # handle (\d+)/.exec(text) ??
      [];
    // Policies alternate between two copies of their rules.
    const plain = text.replaceAll(/ # handle \d+|\b[ab]_/g, "");
    const chains = new Set(plain.match(/^\tchain .*?^\t\}/gms));
    return { id, rules: [...chains].toSorted().join("\n"), chain, handle };
  });
  return tables.toSorted((a, b) => a.id.localeCompare(b.id));
}

/** Damages each table in three ways, and then all at once. It first waits for the `expected` tables, and for `sections` of `inet weave`. */
async function damageTables(lab: MeshLab, expected: readonly string[], sections: readonly string[]): Promise<void> {
  // No change of the router's own may follow the snapshot. The repairs below are awaited without the barrier.
  await lab.settled();
  for (const section of sections)
    await expect.poll(() => sectionText(lab, "h1", "inet", section), { timeout: 60_000 }).not.toBe("");
  const ids = async () => (await tablesOf(lab)).map(({ id }) => id);
  await expect.poll(ids, { timeout: 60_000 }).toEqual(expect.arrayContaining([...expected]));
  const rules = async () => Object.fromEntries((await tablesOf(lab)).map((table) => [table.id, table.rules]));
  const intact = await rules();
  const expectRepair = (message: string) =>
    expect.poll(rules, { message, timeout: timeoutMs, interval: 100 }).toEqual(intact);
  const damage = async (command: string) => {
    await lab.ok("h1", "nft", command);
    await expectRepair(command);
  };
  for (const id of await ids()) {
    // A table that is written anew meanwhile, as the flood filter's is for its lease, has other handles.
    const replacesRule = async () => {
      const { chain, handle } = (await tablesOf(lab)).find((table) => table.id === id) as Table;
      return (await lab.exec("h1", "nft", `replace rule ${id} ${chain} handle ${handle} accept`)).status === 0;
    };
    await until(replacesRule, { what: `a rule of ${id} to be replaced`, timeoutMs });
    await expectRepair(id);
  }
  const tables = await tablesOf(lab);
  await damage(tables.map(({ id, chain }) => `insert rule ${id} ${chain} accept`).join("; "));
  const entries = (await lab.ok("h1", "nft", "list table inet weave")).matchAll(/^\t\tjump (\S+)$/gm);
  await damage(Array.from(entries, ([, entry]) => `flush chain inet weave ${entry}`).join("; "));
  await damage(tables.map(({ id }) => `flush table ${id}`).join("; "));
  await damage("flush ruleset");
}

/** The words after `ip` that delete each of our routing rules and routes, and each IPv4 address of our interfaces. */
async function routingOf(lab: MeshLab): Promise<readonly string[]> {
  const script =
    "ip -4 rule; ip -4 route show table all proto 87; ip -4 route show table all proto kernel | grep 'table 67'; ip -4 -o address";
  return (await lab.ok("h1", "sh", "-c", script)).split("\n").flatMap((line) => {
    const [, priority, selectors] = /^(67\d\d):\s(.*)/.exec(line) ?? [];
    const [, device, address] = /^\d+: (weave\S*) +inet (\S+)/.exec(line) ?? [];
    if (priority !== undefined) return `rule del pref ${priority} ${selectors}`;
    if (device !== undefined) return `address del ${address} dev ${device}`;
    return /^\d+:|^$/.test(line) ? [] : `route del ${line.replace(" linkdown", "").trim()}`;
  });
}

/** Deletes each routing rule, route and address, and then takes the bridge down. */
async function damageRouting(lab: MeshLab, expected: readonly RegExp[]): Promise<void> {
  const present = async () => (await routingOf(lab)).toSorted();
  await expect
    .poll(present, { timeout: 60_000 })
    .toEqual(expect.arrayContaining(expected.map((one) => expect.stringMatching(one))));
  const intact = await present();
  const damageAll = async () => {
    for (const command of [...intact, "link set weave down"]) {
      await lab.ok("h1", "sh", "-c", `ip ${command}`);
      await expect.poll(present, { message: command, timeout: timeoutMs, interval: 100 }).toEqual(intact);
    }
  };
  expect(await startsPrograms(lab, "h1", 0, damageAll)).toBe(false);
  await stepsOn(lab).reaches("h2c1", "h1c1");
}

async function expectCleanReset(lab: MeshLab): Promise<void> {
  await lab.ok("h1", "weave", "reset", "--force");
  expect(await lab.ok("h1", "sh", "-c", "nft list tables; ip link")).not.toMatch(/weave|vethwe/);
  expect(await routingOf(lab)).toEqual([]);
}

describe("a bridged mesh with all features", () => {
  const lab = meshLab({ hosts: 2, containers: 2, words: [trustedUnderlay] });

  test("every table is right again after a rule was replaced, inserted or flushed", async () => {
    const weave = (...words: string[]) => lab.ok("h1", "weave", ...words);
    const netns = lab.containers().find(({ name }) => name === "h1c2")?.netns ?? "";
    await weave("attach", "--label", "app=web", netns);
    await weave("apply", "-f", fileURLToPath(new URL("../../policy/deny-web.yaml", import.meta.url)));
    await weave("network", "add", "db");
    await weave("expose", "--network", "db");
    await weave("route", "add", "192.168.5.0/24");
    await lab.ok("h1", "ip", "link", "add", "lan0", "type", "veth", "peer", "name", "lan0x");
    await lab.ok("h1", "ip", "link", "set", "lan0x", "up");
    await weave("lan", "add", "lan0");
    await until(async () => !(await sectionText(lab, "h1", "bridge", "flows")).includes("frame_accounting"), {
      what: "the counting of flows to notice that policies filter bridged frames",
    });
    // The flood filter has rules for VXLAN only after it has seen the fast path's guard.
    await eventually(() => sectionText(lab, "h1", "inet", "flood")).toContain(`dport ${vxlanPort}`);
    const sections = ["networks", "ingress", "gateway", "routes", "flood", "fast_path", "host_ports"];
    await damageTables(lab, ["inet weave_policy", "netdev weave_lan_lan0"], sections);
    await stepsOn(lab).reaches("h2c1", "h1c1");
    expect(await stepsOn(lab).pings("h2c1", "h1c2")).toBe(false);
  });

  test("every routing rule, route and address is back after it was deleted, and no program runs for that", async () => {
    await lab.ok("h2", "weave", "route", "add", "192.168.6.0/24");
    await approveRoute(lab, "h2", "192.168.6.0/24");
    await lab.settled();
    await damageRouting(lab, [
      /pref 6780/,
      /pref 6791/,
      /weavenet.* table 6784/,
      /192.168.6.0.* table 6791/,
      /^address .*weavenet/,
    ]);
  });

  test.each(["weave-vxlan", "weave-tap"])("%s returns to its bridge", async (name) => {
    await lab.ok("h1", "ip", "link", "set", name, "nomaster");
    await eventually(() => lab.ok("h1", "ip", "link", "show", name), timeoutMs).toContain("master weave ");
    // Known neighbours would use the fast path; ARP needs the TAP device.
    await lab.ok("h2c1", "ip", "neigh", "flush", "all");
    await stepsOn(lab).reaches("h2c1", "h1c1");
  });

  test("a container's port returns to its bridge with its settings, and one that is down fails the barrier", async () => {
    const ports = (await lab.ok("h1", "ip", "link")).match(/vethwepl\w+/g) ?? [];
    const forEachPort = (command: string) =>
      lab.ok("h1", "sh", "-c", `for p in ${ports.join(" ")}; do ${command}; done`);
    const settings = () => forEachPort("bridge -d link show dev $p; bridge fdb show dev $p | grep static | sort");
    const intact = await settings();
    await forEachPort("ip link set $p nomaster");
    await eventually(settings, timeoutMs).toBe(intact);
    await stepsOn(lab).reaches("h2c1", "h1c1");

    const barrier = () => lab.client("h1").call("GET /v1/settled", { timeoutMs });
    await forEachPort("ip link set $p down");
    const reason = expect.stringMatching(/h1c1 is cut off .* is down\. Run ip link set vethwepl\w+ up/);
    expect(await barrier()).toMatchObject({ settled: false, failed: [{ reason }] });
    await forEachPort("ip link set $p up");
    expect(await barrier()).toMatchObject({ settled: true });
  });

  test("weave reset leaves nothing", () => expectCleanReset(lab));
});

describe("a routed mesh", () => {
  const lab = meshLab({ hosts: 2, words: ["--flag=--mode=routed", trustedUnderlay] });

  test("every table is right again after a rule was replaced, inserted or flushed", async () => {
    await until(async () => (await lab.ok("h1", "nft", "list", "chains")).includes("routed.output_tunnels"), {
      what: "the guard of the tunnels",
    });
    // A new router guards the VXLAN port until it knows that the mesh is routed. The flood filter follows within 30 s.
    const floodRules = () => sectionText(lab, "h1", "inet", "flood");
    await until(async () => /^(?!.*dport 6784).*dport 6783/s.test(await floodRules()), {
      what: "the flood filter to leave the VXLAN port",
      timeoutMs: 60_000,
    });
    await damageTables(lab, [], ["routed"]);
    await stepsOn(lab).reaches("h2c1", "h1c1");
  });

  test("every routing rule, route and address is back after it was deleted, and no program runs for that", async () => {
    const isDirect = async () => (await lab.ok("h1", "ip", "route", "get", lab.address("h2c1"))).includes("dev eth0");
    await until(isDirect, { what: "the direct route" });
    await damageRouting(lab, [/pref 6781/, /pref 6782/, /dev weave-rt-vxlan table 6783/, /^address .*weave-tap/]);
  });

  test("weave reset leaves nothing", () => expectCleanReset(lab));
});
