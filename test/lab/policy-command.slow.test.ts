/** Compares `weave policy` and the metrics for two pods on two hosts with the fate of their packets. */

import { expect, test } from "vitest";
import type { PolicyObject, PolicyObjects } from "../../api/policy-types.ts";
import { labRun } from "../../weave-cli/lab/exec.ts";
import { lockTables } from "./locked-tables.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { policyGround } from "./policy-ground.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 0 });
const ground = policyGround(lab, 1);

/** No pod may connect to `web`, and only `web` to `db`, on port 80. */
function shop(): PolicyObjects {
  const policy = (app: string, ingress: PolicyObject["spec"]["ingress"]): PolicyObject => ({
    metadata: { namespace: "shop", name: app },
    spec: { podSelector: { matchLabels: { app } }, ...(ingress && { ingress }) },
  });
  const fromWeb = { from: [{ podSelector: { matchLabels: { app: "web" } } }], ports: [{ port: 80 }] };
  return {
    namespaces: [{ name: "shop", labels: {} }],
    pods: ground.pods.map(({ uid, place }, at) => {
      const app = at === 0 ? "web" : "db";
      return { namespace: "shop", name: `${app}-0`, uid, labels: { app }, ports: [], addresses: place };
    }),
    policies: [policy("web", undefined), policy("db", [fromWeb])],
  };
}

const on = (member: string, command: string, ...args: string[]) =>
  labRun({ lab: lab.name, member, command, args }, { timeoutMs: 30_000 });
/** A closed port answers a packet that arrives; a dropped packet gets no answer. */
const knock = (address: string, port: number, seconds = 10) =>
  ["timeout", [String(seconds), "bash", "-c", `exec 3<>/dev/tcp/${address}/${port}`]] as const;
const isAnswered = ({ stderr }: { readonly stderr: string }) => stderr.includes("refused");
const scrape = `fetch("http://127.0.0.1:6782/metrics").then(async (r) => console.log(await r.text()))`;
/** Policies, status, metrics. */
const shownBy = async (host: string) => {
  const shown = [
    on(host, "weave", "policy", "list"),
    on(host, "weave", "status"),
    on(host, process.execPath, "-e", scrape),
  ];
  return (await Promise.all(shown)).map(({ stdout }) => stdout);
};

test("allowed and denied connections are shown as packets find them, and counted", async () => {
  await ground.handIn(shop());
  const exposed = on("h1", "weave", "expose");
  const [web, db] = ground.pods.map(({ place }) => place[0]) as [string, string];
  const explained = async (from: string, to: string) => {
    const { status, stdout } = await on("h1", "weave", "policy", "explain", from, to);
    return { status, stdout };
  };
  const knocked = async (port: number, seconds?: number) => {
    const [program, args] = knock(db, port, seconds);
    return isAnswered((await ground.pods[0]?.namespace.run(program, ...args)) ?? { stderr: "" });
  };

  expect(await Promise.all([knocked(80), explained("web-0", "shop/db-0:80")])).toEqual([
    true,
    { status: 0, stdout: expect.stringContaining("isolated by shop/db; the rule shop/db ingress 1 allows it") },
  ]);
  const refused = /may not connect.*\n.*no policy\n.*shop\/db, which does not allow it/;
  expect(await Promise.all([knocked(81, 1.5), explained(web, "db-0:81")])).toEqual([
    false,
    { status: 1, stdout: expect.stringMatching(refused) },
  ]);

  // No policy keeps the host itself from its pods.
  const host = (await exposed).stdout.trim().split("/")[0] as string;
  const [program, args] = knock(web, 80);
  const [answer, own, unknown] = await Promise.all([
    on("h1", program, ...args),
    explained(host, "web-0:80"),
    explained("unknown", "web-0:80"),
  ]);
  expect([isAnswered(answer), own.status, unknown.status]).toEqual([true, 0, 4]);

  const [policies, status, metrics] = await shownBy("h2");
  expect(policies).toMatch(/^shop\/db +ingress +1 +[1-9]\nshop\/web +ingress +0 +0$/m);
  expect(policies).toMatch(/^refused on this host: 0 connections .*, [1-9]/m);
  expect(status).toMatch(/Policy: in force$/m);
  expect(metrics).toMatch(/^weave_datapath_dropped_packets_total\{reason="policy_ingress"\} [1-9]/m);
  expect(metrics).toMatch(/^weave_policy_allowed_connections_total\{policy="shop\/db",rule="ingress 1"\} [1-9]$/m);
});

test("a kernel that shows no bridged frames to its rules, and is not to be moved, is told in the status", async () => {
  await ground.handIn(shop());
  const setting = "/proc/sys/net/bridge/bridge-nf-call-iptables";
  const policyLine = async () => /Policy: .*/.exec(await lab.ok("h2", "weave", "status"))?.[0];
  expect(await policyLine()).toBe("Policy: in force");
  await lab.ok("h2", "sh", "-ec", `echo 0 >/run/weave/off; mount --bind -o ro /run/weave/off ${setting}`);
  await until(async () => (await policyLine())?.includes("FAILING: policies and Services do not work"), {
    what: "the trouble",
  });
  await lab.ok("h2", "umount", setting);
  await until(async () => (await policyLine()) === "Policy: in force", { what: "its end" });
  expect(await lab.ok("h2", "weave", "logs")).not.toContain("task-failed");
});

test("policies that cannot be enforced are told with the reason", async () => {
  await ground.handIn({ ...shop(), policies: [] });
  const owner = await lockTables(lab, "h1", ["inet weave_policy"]);
  try {
    await expect(ground.handIn(shop())).rejects.toThrow(/inet weave_policy: /);
    const [policies, status, metrics] = await shownBy("h1");
    expect(policies).toMatch(/! the last change failed, .*inet weave_policy: .+$/m);
    expect(status).toMatch(/Policy: FAILING: .*inet weave_policy: .+$/m);
    expect(metrics).toMatch(/^weave_policy_in_force 0$/m);
  } finally {
    await owner.stop();
  }
});
