/** Dry runs after a host has been removed. Its recorded connections stand for those of the host that will replace it. */
import { beforeAll, expect, test } from "vitest";
import type { PlanView } from "../../../api/plan.ts";
import { containerLab, soon } from "../support/container-lab.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const { sh, attempt } = lab;

const closing = (direction: "Ingress" | "Egress") => `apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: { name: shut }
spec: { podSelector: {}, policyTypes: [${direction}] }
`;

/** Returns the exit status of a dry run on h1, and the connections that it would deny. */
async function dryRun(text: string): Promise<{ readonly status: number; readonly denied: readonly string[] }> {
  const { status, stdout } = await attempt(
    "h1",
    `weave apply --dry-run --json -f ${await lab.file("plan.yaml", text)}`,
  );
  const { denied } = JSON.parse(stdout).connections as PlanView;
  return { status, denied: denied.map(({ from, to }) => `${from.name} ${to.name}`).toSorted() };
}

beforeAll(async () => {
  // A host's name may have capitals, unlike its name in the DNS.
  await sh("h1", "weave host rename h2 H2");
  await Promise.all(["h1", "h2"].map((host) => lab.startDocker(host)));
  await sh("h1", "docker run -d --name web --network weave busybox httpd -f -h /www");
  await sh("h2", "docker run -d --name db --network weave busybox httpd -f -h /www");
  await lab.file("www/index.html", "hello\n");
  await sh("h1", "weave network add ci && docker network create -d weave --ipam-driver weave ci");
  await sh("h1", "docker run -d --name job --network ci busybox sleep 1000");
  // An allowlist always allows its own network, so this client needs a server in another one.
  await sh("h1", "docker create --name build --network ci busybox sleep 1000");
  await sh("h1", "docker network connect weave build && docker start build");
  await sh("h2", "docker run -d --name MyCache --network weave busybox httpd -f -h /www");
  await sh("h2", `weave expose && busybox httpd -p 9100 -h ${lab.directory}/www >/dev/null 2>&1`);
});

test("the hosts record connections between their containers and the host that is then removed", async () => {
  await soon(async () => (await attempt("h2", "weave expose --network ci")).status).toBe(0);
  const calls = [
    ["h1", "docker exec web timeout 3 wget -qO- db"],
    ["h1", "docker exec web timeout 3 wget -qO- h2:9100"],
    ["h1", "docker exec job timeout 3 wget -qO- h2:9100"],
    ["h1", "docker exec build timeout 3 wget -qO- mycache"],
    ["h2", "docker exec db timeout 3 wget -qO- web"],
    ["h2", `curl -s --noproxy '*' -m 3 ${await lab.known("h1", "web")}`],
  ] as const;
  for (const [host, call] of calls) await soon(async () => (await attempt(host, call)).stdout).toContain("hello");
  await soon(async () => (await dryRun(closing("Ingress"))).denied).toHaveLength(4);
  await soon(async () => (await dryRun(closing("Egress"))).denied).toHaveLength(5);
  await sh("h1", "weave host rm --now H2");
});

test("a policy is checked against the connections from and to the host and its containers", async () => {
  const incoming = ["H2 web", "build MyCache", "db web", "web db"];
  expect(await dryRun(closing("Ingress"))).toEqual({ status: 1, denied: incoming });
  const outgoing = ["build MyCache", "db web", "job H2", "web H2", "web db"];
  expect(await dryRun(closing("Egress"))).toEqual({ status: 1, denied: outgoing });
});

test("a policy that allows the host or a container by its name covers the connections to it", async () => {
  const allowing = (name: string) => `apiVersion: policy.networking.k8s.io/v1alpha2
kind: ClusterNetworkPolicy
metadata: { name: only }
spec:
  tier: Admin
  priority: 1
  subject: { namespaces: {} }
  egress:
    - { action: Accept, to: [{ domainNames: [${name}.weave.internal] }] }
    - { action: Deny, to: [{ networks: [0.0.0.0/0] }] }
`;
  expect((await dryRun(allowing("h1"))).denied).toContain("web H2");
  expect((await dryRun(allowing("h2"))).denied).not.toContain("web H2");
  expect((await dryRun(allowing("h2"))).denied).toContain("web db");
  expect((await dryRun(allowing("db"))).denied).not.toContain("web db");
});

const allowlistOf = (...entries: readonly string[]) =>
  `version: 1\nnetworks: { ci: { egress: [${entries.join()}] } }\n`;

test("an allowlist that has their names covers them too", async () => {
  expect(await dryRun(allowlistOf("h1:9100"))).toEqual({ status: 1, denied: ["build MyCache", "job H2"] });
  expect(await dryRun(allowlistOf("h2:9100", "mycache:80"))).toEqual({ status: 0, denied: [] });
});

test.for(["h2:80", "h2.weave.internal:80", "h1:80"])("with the entry %s, the denial names the host", async (entry) => {
  const file = await lab.file("plan.yaml", allowlistOf(entry, "mycache:80"));
  const { stdout } = await attempt("h1", `weave apply --dry-run --json -f ${file}`);
  const { denied } = JSON.parse(stdout).connections as PlanView;
  expect(denied.map(({ sentence }) => sentence)).toEqual([expect.stringMatching(/allow h2\.weave\.internal:9100$/)]);
});

test("an unrelated change has no unknown verdicts, although the host's facts are gone", async () => {
  const publishing = "version: 1\nhosts: { h1: { publish: [{ ports: '8080:80', container: web, host: h1 }] } }\n";
  expect(await dryRun(publishing)).toEqual({ status: 0, denied: [] });
});
