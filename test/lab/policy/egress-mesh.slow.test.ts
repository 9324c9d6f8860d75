/** A network's mesh-wide allowlist, with Docker on the admin h1 and on the member h2. Each test builds on the previous one. */
import { beforeAll, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { soon } from "../support/container-lab.ts";
import { egressLab, forbidden } from "../support/policy/egress-lab.ts";
import { chooseRelease } from "../support/runtimes/docker-host.ts";

const release = chooseRelease(28);
const lab = egressLab();
const { sh, says, attempt } = lab;
const hosts = ["h1", "h2"] as const;
const mesh = "--network ci --mesh";

/** The container `job1` runs on h1, and `job2` on h2. */
const jobOn = (host: string) => host.replace("h", "job");
const run = (host: string, name: string, flags: string) =>
  sh(host, `docker run -d --name ${name} ${flags} -v ${lab.directory}/www:/www:ro busybox httpd -f -h /www`);
const gets = async (host: string, url: string, container = jobOn(host)) =>
  (await attempt(host, `docker exec ${container} timeout 10 wget -qO- ${url}`)).stdout === "hello\n";
const onBoth = (url: string) => Promise.all(hosts.map((host) => gets(host, url)));
const fileWith = (network: string) => lab.file("mesh.yaml", `version: 1\nnetworks:\n  ci: ${network}\n`);

/** Checks that neither a query for an unlisted name nor a packet for an unlisted address leaves the container. */
async function expectRestricted(host: string, container = jobOn(host)): Promise<void> {
  await lab.takeLeaks();
  const urls = ["secret.example.net", forbidden.ipv4, forbidden.lan];
  expect(await Promise.all(urls.map((url) => gets(host, url, container)))).toEqual([false, false, false]);
  expect(await lab.takeLeaks()).toEqual([]);
}

beforeAll(async () => {
  await lab.connect("h2");
  await sh("h1", "weave network add ci");
  await lab.settled(...hosts);
  await Promise.all(
    hosts.map(async (host) => {
      await lab.startDockerWithStub(release, host);
      await sh(host, "docker network create -d weave --ipam-driver weave ci");
      await run(host, jobOn(host), "--network ci --restart always");
    }),
  );
  await run("h2", "free", "--network weave");
});

test("weave diff lists the recorded connections that a new list would deny, also of a job that has ended", async () => {
  await soon(() => gets("h1", "job2")).toBe(true);
  for (const url of ["api.example.com", "old.example.org"]) expect(await onBoth(url)).toEqual([true, true]);
  expect(await gets("h2", "old.example.org", "free")).toBe(true);
  await run("h2", "short", "--network ci");
  expect(await gets("h2", "other.example.org", "short")).toBe(true);
  await soon(() => sh("h2", "weave flows short")).toContain("other.example.org");
  await sh("h2", "docker rm -f short");

  const plan = await says("h1", `weave diff -f ${await fileWith("{ egress: [api.example.com:80] }")}`);
  expect(plan).toContain("+ allowlist of network ci [api.example.com:80]\nwould deny 3 of");
  for (const row of ["job1 +old", "job2 +old", "short \\(ended\\) +other"])
    expect(plan).toMatch(new RegExp(`${row}\\.example\\.org +tcp/80 .*allowlist of network ci \\(mesh\\)`));
  expect(plan).not.toContain("!");
});

test("the list binds the running containers of both hosts, which still reach each other by name", async () => {
  expect(await sh("h1", `weave apply -f ${lab.directory}/mesh.yaml`)).toMatch(
    /denies 3 of.*enforced on 2 of 2 hosts$/s,
  );
  for (const host of hosts) await expectRestricted(host);
  expect(await onBoth("api.example.com")).toEqual([true, true]);
  expect(await onBoth("api.example.com:81")).toEqual([false, false]);
  expect([await gets("h1", "job2"), await gets("h2", "job1")]).toEqual([true, true]);
  expect(await gets("h2", forbidden.ipv4, "free")).toBe(true);
  expect(await sh("h1", "weave export")).toContain("    egress:\n      - api.example.com:80");
});

test("a new container is bound from its first instruction, and the others reach it", async () => {
  await run("h2", "late", "--network ci");
  expect(await lab.resolverAtStartOn("h2", "late")).toBe("shut");
  await expectRestricted("h2", "late");
  await soon(() => gets("h1", "late")).toBe(true);
  await sh("h2", "docker rm -f late");
});

test("a member can neither change the list nor widen it with lists of its own", async () => {
  for (const command of [`add ${mesh} ${forbidden.ipv4}`, `rm ${mesh} api.example.com:80`, "unrestrict ci"])
    expect(await says("h2", `weave egress ${command}`)).toMatch(/Run this command on h1 \(NOT_AN_ADMIN\)/);
  await sh("h2", `weave apply --prune -f ${await fileWith(`{ egress: [${forbidden.ipv4}] }`)}`);
  const wide = `api.example.com '*.example.net' ${forbidden.ipv4} ${forbidden.lan}`;
  await run("h2", "wide", "--network ci -l weave.egress=");
  expect(await says("h2", `weave egress add wide ${wide}`)).toContain("network ci (mesh) also applies");
  expect(await says("h2", `weave egress add --network ci ${wide}`)).toContain("ALLOWLIST_UNKNOWN");
  await expectRestricted("h2", "wide");
  expect(await gets("h2", "api.example.com", "wide")).toBe(true);
  await sh("h2", "docker rm -f wide");
});

test("an admin's edits take effect on both hosts before the command returns", async () => {
  const added = await sh("h1", `weave egress add ${mesh} '*.example.org'`);
  expect(added).toMatch(/job2 +old\.example\.org.*enforced on 2 of 2 hosts$/s);
  expect(await onBoth("new.example.org")).toEqual([true, true]);
  await sh("h1", `weave egress rm ${mesh} '*.example.org'`);
  expect(await onBoth("new.example.org")).toEqual([false, false]);
});

test("a host with a container that it cannot restrict does not count as enforcing", async () => {
  const add = () => attempt("h1", "weave egress add --network older --mesh api.example.com");
  await sh("h2", "weave network add older; docker network connect bridge job2");
  const box = await lab.attach("h2", "--network older");
  await soon(() => sh("h1", "weave network ls")).toContain("older");
  await soon(() => lab.warnings("h2")).toContain("job2");
  const { status, stdout } = await add();
  expect([status, stdout]).toEqual([1, expect.stringMatching(/enforced on 1 of 2 hosts\n +! h2 /)]);
  expect(stdout).toContain("job2 is also on network bridge");
  expect(stdout).toContain("was added by weave attach or CNI");
  expect(await sh("h1", "weave status")).toContain("enforced on 1 of 2 hosts");
  await expect(lab.attach("h2", "--network ci")).rejects.toMatchObject({ code: "NETWORK_REFUSED" });
  await sh("h2", `weave detach ${box.path}; docker network disconnect bridge job2`);
  await soon(async () => (await add()).stdout).toContain("enforced on 2 of 2 hosts");
});

test("the list outlasts its network, even if a member creates that again with a wider list", async () => {
  await sh("h1", "weave network add brief; weave egress add --network brief --mesh api.example.com");
  const label = "--label 'weave.egress=0.0.0.0/0,*.example.net,api.example.com'";
  await sh("h2", `weave network rm brief; docker network create -d weave --ipam-driver weave ${label} brief`);
  await run("h2", "reborn", "--network brief");
  await expectRestricted("h2", "reborn");
  expect(await gets("h2", "api.example.com", "reborn")).toBe(true);
  await sh("h2", "docker rm -f reborn");
});

test("the list holds from the first instruction after a reboot, while the admin is offline", async () => {
  await labKill(lab.name, "h1", "host");
  await lab.reboot("h2");
  await sh("h2", `rm ${lab.directory}/start-*`);
  await lab.startDockerWithStub(release, "h2");
  await soon(() => lab.resolverAtStartOn("h2", "job2")).toBe("shut");
  await soon(() => gets("h2", "api.example.com")).toBe(true);
  await expectRestricted("h2");
});

test("deleting the list frees the containers and their DNS queries", async () => {
  await labStart(lab.name, "h1");
  const deleted = await sh("h1", `weave egress unrestrict ci --wait-offline --timeout 2m`);
  expect(deleted).toMatch(/^- allowlist of network ci\n.*enforced on 2 of 2 hosts$/s);
  for (const url of [forbidden.ipv4, "example.net"]) expect(await gets("h2", url), url).toBe(true);
});
