/**
 * docs/guides/k3s.md on real k3s: machines with systemd, the package, Docker and ufw, and two homes behind NATs. `office` is a Docker host
 * of the same mesh. Each test builds on the ones before it. The machines' logs stay in build/k3s-logs.
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, expect, test } from "vitest";
import type { MembersView } from "../../../api/members.ts";
import { type Finding, isProblemFinding } from "../../../weave-cli/doctor/finding.ts";
import { repository } from "../../package/first-day/internet.ts";
import type { Step } from "../../package/first-day/reader.ts";
import { longBuild, root } from "../real-cluster/images.ts";
import { K3sWorld, k3sNodes, minute, serverAddress, soon } from "./k3s-world.ts";

const k3s = new K3sWorld();
const { on, world } = k3s;
const long = { timeout: 20 * minute };
const promises: Step[] = [];
/** Those of the server before it became a node. */
let before: { readonly key: string; readonly web: string };

beforeAll(() => k3s.build([...k3sNodes, "office"]), longBuild.timeoutMs);
afterAll(() => k3s.end(join(root, "build/k3s-logs")), 10 * minute);

let hasFailed = false;
beforeEach(({ skip, onTestFailed }) => {
  skip(hasFailed);
  onTestFailed(() => {
    hasFailed = true;
  });
});

async function follow(heading: string): Promise<void> {
  const steps = k3s.steps(heading);
  await k3s.follow(steps);
  promises.push(...steps.filter(({ promise }) => promise));
}

const succeeds = async (host: string, line: string) => (await world.computer(host).type(line)).status === 0;
const inContainer = (command: string, flags = "") => `docker run --rm --network weave ${flags} busybox ${command}`;
const members = async () => (JSON.parse(await on("server", "weave host ls --json")) as MembersView).members;
const memberNamed = async (name: string) => (await members()).find((member) => member.name === name);
const field = async (object: string, path: string) => on("server", `kubectl get ${object} -o 'jsonpath={${path}}'`);
const addressOf = (node: string) => field(`node/${node}`, '.status.addresses[?(@.type=="InternalIP")].address');
const webAddress = () => on("server", "docker inspect -f '{{.NetworkSettings.Networks.weave.IPAddress}}' web");
const pingDatabase = "sh -c '(echo PING; sleep 1) | nc -w 3 db.weave.internal 6379' | grep PONG";

async function runPod(name: string, node: string, labels = `run=${name}`): Promise<void> {
  const overrides = JSON.stringify({ spec: { nodeName: node, terminationGracePeriodSeconds: 1 } });
  await on("server", `kubectl run ${name} --image=busybox:1.37 -l ${labels} --overrides='${overrides}' -- sleep inf`);
  await soon(() => on("server", `kubectl wait pod/${name} --for=condition=Ready`));
}

/** The server has its key, and its container its name and its policy, which admits only the label `app=friend`. */
async function expectServerIsHost(): Promise<void> {
  expect(await memberNamed("server")).toMatchObject({ key: before.key, state: "admin", cluster: null });
  const call = (app: string) => inContainer("wget -T 3 -qO- web", `--label app=${app}`);
  await soon(async () => expect(await on("office", call("friend"))).toContain("nginx"));
  expect(await succeeds("office", call("stranger"))).toBe(false);
}

test("1. the server is in a mesh, and has a container with a policy", long, async () => {
  await follow("1.");
  await follow("2.");
  await on("office", `curl -fsSL ${repository}/releases/latest/download/install.sh | sh`);
  await on("office", `weave join ${JSON.parse(await on("server", "weave invite --json")).token}`);
  await on("server", "docker run -d --restart unless-stopped --network weave --name web -l app=web nginx");
  await on("server", "docker run -d --restart unless-stopped --name published -p 8443:80 nginx");
  const spec = {
    podSelector: { matchLabels: { app: "web" } },
    ingress: [{ from: [{ podSelector: { matchLabels: { app: "friend" } } }] }],
  };
  const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "web" }, spec };
  await on("server", `echo '${JSON.stringify(policy)}' >web.json; weave apply -f web.json`);
  before = { key: (await memberNamed("server"))?.key ?? "", web: await webAddress() };
  await expectServerIsHost();
});

test("3. and 4. two commands make the server, and one each agent; the container notices nothing", long, async () => {
  const [server, agents] = [k3s.steps("3."), k3s.steps("4.").filter(({ promise }) => !promise)];
  expect([server.length, agents.map(({ host }) => host)]).toEqual([2, ["home1", "home2"]]);
  const calls = "while :; do wget -T 20 -qO /dev/null web || echo failed; sleep 1; done";
  await on("office", `docker run -d --name caller --network weave -l app=friend busybox sh -c '${calls}'`);
  await k3s.follow([...server, ...agents]);
  await k3s.awaitHealthy();
  const checks = k3s.steps("4.").filter(({ promise }) => promise);
  await k3s.follow(checks);
  promises.push(...checks);
  expect(await on("office", "docker logs caller 2>&1; docker rm -f caller >/dev/null")).toBe("");
  expect(await webAddress()).toBe(before.web);
  await expectServerIsHost();
});

test("the command warns on an admin, and changes nothing when it is repeated", async () => {
  const { stdout, stderr } = await world.computer("server").type("weave cluster k3s --json");
  expect(JSON.parse(stdout)).toMatchObject({ changed: false, cluster: "k3s", approveCommand: null });
  expect(stderr).toContain("server is an admin of the mesh");
});

test.each([
  [`--replace-token ${serverAddress}`, "this host is not the k3s server"],
  [serverAddress, "this host is not an admin"],
  [`--token missing ${serverAddress}`, "neither a token nor the name of a file"],
  ["127.0.0.1", "specify the IPv4 address"],
])("another host refuses weave cluster k3s %s, and writes nothing", async (words, reason) => {
  const { status, stderr } = await world.computer("office").type(`weave cluster k3s ${words}`);
  expect(stderr).toContain(reason);
  expect(status).not.toBe(0);
  expect(await succeeds("office", "test -e /var/lib/rancher -o -e /etc/rancher")).toBe(false);
});

test("the agents' token is valid, and lacks the rights of a server", async () => {
  const ask = (token: string, path: string) =>
    `curl -sk -o /dev/null -w '%{http_code}' --user "$(${token} | sed 's/.*:://')" https://${serverAddress}:6443/v1-k3s/${path}`;
  const ofAgent = "(. /etc/systemd/system/k3s-agent.service.env; echo $K3S_TOKEN)";
  expect([await on("home1", ask(ofAgent, "config")), await on("home1", ask(ofAgent, "encrypt/status"))]).toEqual([
    "200",
    "403",
  ]);
  expect(await on("server", ask("cat /var/lib/rancher/k3s/server/token", "encrypt/status"))).toBe("200");
});

test("5. a pod uses a Compose database under a policy, on each node", long, async () => {
  await follow("5.");
  for (const node of k3sNodes)
    await Promise.all([runPod(`api-${node}`, node, "app=api,own=1"), runPod(`other-${node}`, node)]);
  for (const node of k3sNodes) {
    await soon(() => on("server", `kubectl exec api-${node} -- ${pingDatabase}`));
    expect(await succeeds("server", `kubectl exec other-${node} -- ${pingDatabase}`), node).toBe(false);
    expect(await on("server", `kubectl exec other-${node} -- nslookup -type=a db.weave.internal`)).toMatch(
      /Address: 10\./,
    );
  }
  // The Service would select them.
  await on("server", "kubectl delete pods -l own=1");
});

test("6. containers call a Service, on the server and on another host", long, async () => {
  await follow("6.");
  const step = { ...(k3s.steps("6.")[0] as Step), host: "office" };
  await k3s.follow([step]);
  promises.push(step);
});

test("kubectl top reaches every kubelet, with TLS checks on", long, async () => {
  for (const node of k3sNodes) await soon(() => on("server", `kubectl top node ${node}`));
  await soon(() => on("server", "kubectl top pod api"));
  expect(await on("server", "kubectl -n kube-system get deployment metrics-server -o json")).not.toContain("insecure");
});

test("a NetworkPolicy, a hostPort and ServiceLB work across the three nodes", long, async () => {
  const pods = readFileSync(join(import.meta.dirname, "pods.yaml"), "utf8").replaceAll("BUSYBOX", "busybox:1.37");
  await on("server", `kubectl apply -f - <<'END'\n${pods}END`);
  await soon(() => on("server", "kubectl rollout status daemonset/web --timeout=1m"));
  await soon(() => on("server", "kubectl wait pod/stranger --for=condition=Ready"));
  await on("server", "kubectl expose pod api --name=public --type=LoadBalancer --port=8000 --target-port=80");
  expect(await on("office", `curl -sS -m 10 ${serverAddress}:8080`)).toMatch(/^web-/);
  await soon(async () => expect(await on("office", `curl -sS -m 5 ${serverAddress}:8000`)).toContain("hello from api"));
  await on("server", "kubectl delete --wait=false daemonset/web pod/stranger");
});

test("other hosts reach the server's kubelet and NodePorts, and none of its other ports", long, async () => {
  const [address, nodePort] = [await addressOf("server"), await field("service/public", ".spec.ports[0].nodePort")];
  const connects = (port: number | string) => succeeds("office", inContainer(`nc -w 3 ${address} ${port} -e sleep 0`));
  expect(await on("office", inContainer(`wget -T 10 -qO- ${address}:${nodePort}`))).toContain("hello from api");
  expect(await on("office", `curl -sS -m 10 ${serverAddress}:8443`)).toContain("nginx");
  // ufw admits ssh and the API server, and Docker publishes the third port at all addresses.
  expect(await Promise.all([10_250, 22, 6_443, 8_443].map(connects))).toEqual([true, false, false, false]);
});

test(
  "a thief of the mesh's token is reported within 30 s and ejected, and one command replaces the token",
  long,
  async () => {
    const secret = () =>
      on("server", "kubectl -n weave get secret weave-admin -o 'jsonpath={.data.secret}' | base64 -d");
    const stolen = await secret();
    const thief = await world.add("copy");
    await thief.ok(`curl -fsSL ${repository}/releases/latest/download/install.sh | sh`);
    const steal = (name: string) =>
      thief.ok(`systemd-run --unit=${name} weave launch --foreground --expect-policy --name=${name} --join=${stolen}`);
    await steal("thief");
    const joined = await soon(async () => (await memberNamed("thief")) ?? expect.fail("the thief has not joined"));
    await soon(async () =>
      expect(await on("office", "weave status 2>&1")).toContain("cluster k3s has been stolen: thief"),
    );
    await soon(async () => expect((await memberNamed("thief"))?.state).toBe("removed"));
    const seconds = ((await memberNamed("thief"))?.at ?? Infinity) - joined.at;
    console.log(`the thief was a member for ${seconds} s`);
    expect(seconds).toBeLessThanOrEqual(30);

    await follow("If a token");
    await soon(async () => expect(await on("office", "weave status 2>&1")).not.toContain("has been stolen"));
    await soon(async () => expect(await secret()).not.toBe(stolen));
    await thief.ok("systemctl stop thief; weave reset --force");
    await steal("again");
    await soon(async () =>
      expect(await thief.ok("weave status 2>&1 || true")).toMatch(/invitation has expired, was removed/),
    );
    await world.remove("copy");
  },
);

test("with the new token a deleted agent returns, and doctor is content", long, async () => {
  const { key } = (await memberNamed("home2")) ?? {};
  await on("server", "weave host rm home2 && kubectl delete pod other-home2");
  await soon(async () =>
    expect(await memberNamed("home2")).toMatchObject({ state: "member", key: expect.not.stringMatching(key ?? "") }),
  );
  await on("server", "kubectl delete pods -A --field-selector spec.nodeName=home2,spec.hostNetwork=false");
  await k3s.awaitHealthy();
  await runPod("other-home2", "home2");
  await soon(async () => {
    const { findings } = JSON.parse((await world.computer("server").type("weave doctor --json")).stdout);
    // A busy machine holds the router up, and it rightly warns of that.
    expect(
      (findings as Finding[]).filter(
        (finding) => isProblemFinding(finding) && !finding.what.includes("router stalled"),
      ),
    ).toEqual([]);
  });
});

test("names and Services go on while the server is off, and all returns with it", long, async () => {
  const id = (await on("home2", "crictl ps --quiet --name other-home2")).trim();
  await on("office", "docker run -d --restart unless-stopped --network weave --name intranet nginx");
  /** Several times, because a Service chooses its endpoint at random. */
  const talk = async () => {
    for (let round = 0; round < 6; round++) {
      expect(await on("home2", `crictl exec ${id} timeout 5 wget -qO- api`)).toContain("hello from api");
      expect(await on("home2", `crictl exec ${id} timeout 5 wget -qO- intranet.weave.internal`)).toContain("nginx");
      expect(await on("office", inContainer("wget -T 3 -qO- api.default.svc.cluster.local"))).toContain(
        "hello from api",
      );
    }
  };
  await soon(talk);
  await world.computer("server").cutPower();
  await soon(talk, 3 * minute);
  await world.computer("server").boot();
  await k3s.awaitHealthy();
  await k3s.follow(promises);
  await expectServerIsHost();
});

test("all of it returns after a power cut of each machine", long, async () => {
  await world.powerCut();
  await k3s.awaitHealthy();
  await k3s.follow(promises);
  await expectServerIsHost();
  expect(await succeeds("server", `kubectl exec other-server -- ${pingDatabase}`)).toBe(false);
  expect((await members()).filter(({ state }) => state !== "removed")).toHaveLength(4);
});

test(
  "a host that already uses the Services becomes an agent, and its deleted Node ends only the role",
  long,
  async () => {
    const { key } = (await memberNamed("office")) ?? {};
    await on("office", "weave cluster join k3s");
    await soon(() => on("server", "weave cluster approve office k3s"));
    await on("office", k3s.withOwnDownload(JSON.parse(await on("server", "weave cluster k3s --json")).commands.agent));
    await soon(() => on("server", "kubectl wait node/office --for=condition=NetworkUnavailable=False"));
    await runPod("api-office", "office", "app=api");
    await soon(() => on("server", `kubectl exec api-office -- ${pingDatabase}`));
    await on("server", "kubectl delete node office");
    await soon(async () =>
      expect(await memberNamed("office")).toMatchObject({ key, state: "member", nodeRole: { state: "ended" } }),
    );
    await soon(async () => expect(await on("office", "weave ps")).not.toContain("api-office"));
    await on("office", "k3s-agent-uninstall.sh");
    await k3s.follow(promises.filter(({ host }) => host === "office"));
    expect(await on("server", inContainer("wget -T 5 -qO- intranet"))).toContain("nginx");
  },
);

test(
  "after the chart's removal no Node claims that its network works, and the server is a plain host",
  long,
  async () => {
    const web = await webAddress();
    await follow("Remove");
    const networks = await field("nodes", '.items[*].status.conditions[?(@.type=="NetworkUnavailable")].status');
    expect(networks).toBe("True True True");
    await soon(async () => expect(await on("server", "kubectl -n weave get pods -o name")).toBe(""));
    expect(await memberNamed("server")).toMatchObject({ nodeRole: { state: "ended" } });
    await on("server", "k3s-uninstall.sh");
    expect(await webAddress()).toBe(web);
    await expectServerIsHost();
  },
);
