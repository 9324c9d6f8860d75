/** The allowlists of networks, and live edits with `weave egress`, with real runtimes. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { isFull, soon } from "../support/container-lab.ts";
import { egressLab, forbidden, withPrograms } from "../support/policy/egress-lab.ts";
import { giveOwnRun } from "../support/runtimes/docker-host.ts";
import { busyboxImage, podman5Configure, podmanClear } from "../support/runtimes/podman-host.ts";

function journeyOn(lab: ReturnType<typeof egressLab>, runtime: "docker" | "podman") {
  const { sh, says, attempt } = lab;
  const isDocker = runtime === "docker";
  const image = isDocker ? "busybox" : busyboxImage;
  const createNetwork = (name: string, list: string) =>
    `${runtime} network create -d weave ${isDocker ? "--ipam-driver weave" : ""} --label 'weave.egress=${list}' ${name}`;
  const run = (name: string, flags: string) =>
    `${runtime} run -d --name ${name} ${isDocker ? "--restart always" : ""} ${flags} ${withPrograms} -v ${lab.directory}/www:/www ${image} httpd -f -h /www`;
  const remove = (names: string) => sh("h1", `${runtime} rm -f ${isDocker ? "" : "-t0"} ${names}`);
  const gets = async (container: string, url: string, seconds: number) =>
    (await attempt("h1", `${runtime} exec ${container} /usr/bin/curl -sg --noproxy '*' -m ${seconds} ${url}`))
      .stdout === "hello\n";
  /** Expects the container to reach each of `open` at the first attempt, and none of `closed`. */
  async function expectReach(container: string, open: readonly string[], closed: readonly string[]): Promise<void> {
    const reached = await Promise.all([
      ...open.map(async (url) => ((await gets(container, url, 20)) ? url : [])),
      ...closed.map(async (url) => ((await gets(container, url, 2)) ? url : [])),
    ]);
    expect(reached.flat(), container).toEqual(open);
  }
  const isChanged = async (line: string) => JSON.parse(await sh("h1", `weave egress ${line} --json`)).changed;

  test("a network's list binds each of its containers from the start, and they reach each other", async () => {
    await sh("h1", createNetwork("jobs", "api.example.com"));
    expect(await sh("h1", "weave egress ls")).toMatch(/network jobs +api\.example\.com +label +-/);
    await sh("h1", `${run("db", "--network jobs")}; ${run("free", "--network weave")}`);
    await lab.settled("h1");
    const first = `wget -qO- api.example.com; wget -qO- db; timeout 2 wget -qO- ${forbidden.ipv4}; wget -qO- secret.example.net; true`;
    expect(await sh("h1", `${runtime} run --rm --network jobs ${image} sh -c '${first}'`)).toBe("hello\nhello");
    await sh("h1", run("job", "--network jobs"));
    await sh("h1", `${runtime} run -d --name sharer --network container:job ${withPrograms} ${image}`);
    for (const container of ["job", "sharer"])
      await expectReach(container, ["api.example.com", "db"], ["www.example.com", forbidden.ipv4, "free"]);
    await remove("sharer");
    expect(await lab.takeLeaks()).toEqual([]);
    expect(new Set(await lab.queries())).toEqual(new Set(["api.example.com"]));
    expect(await sh("h1", "weave ps")).toMatch(/db +jobs .* network jobs\nfree +weave .* no allowlist/);
    await expectReach("free", ["www.example.com"], []);
  });

  test("it does not open the network's containers on another host, which it does not bind", async () => {
    await lab.settled("h1", "h2");
    const far = await lab.attach("h2", "--network jobs --name far");
    lab.start(far, "busybox", "httpd", "-f", "-h", `${lab.directory}/www`);
    await lab.settled("h1", "h2");
    await expectReach("job", [], ["far"]);
    expect(await says("h1", "weave trace job far:80")).toContain("weave egress add --network jobs far:80");
    await sh("h1", "weave egress add --network jobs far:80");
    await expectReach("job", ["far"], []);
  });

  test("a container passes both its own list and its network's, and each can be edited while it runs", async () => {
    await sh("h1", run("agent", `--network jobs -l weave.egress=api.example.com,a.example.org,${forbidden.ipv4}`));
    await expectReach("agent", ["api.example.com"], ["a.example.org", "db", forbidden.ipv4]);
    expect(await says("h1", "weave egress add agent db b.example.org:80")).toContain(
      "does not allow b.example.org:80. Run: weave egress add --network jobs b.example.org:80",
    );
    await expectReach("agent", ["db"], ["b.example.org"]);
    expect([await isChanged("add --network jobs '*.example.org'"), await isChanged("add agent db")]).toEqual([
      true,
      false,
    ]);
    await expectReach("agent", ["a.example.org", "b.example.org"], ["c.example.org", "b.example.org:81"]);
    const lookUp = "/usr/bin/getent ahostsv4 api.example.com | head -1 | cut -d' ' -f1";
    const cached = await sh("h1", `${runtime} exec agent ${lookUp}`);
    await sh("h1", "weave egress rm agent api.example.com");
    await expectReach("agent", ["a.example.org"], ["api.example.com", cached]);
    await expectReach("job", ["api.example.com", "c.example.org"], []);
  });

  test("a mistake is refused, with its remedy", async () => {
    for (const [line, status, text] of [
      ["weave egress rm agent a.exmaple.org", 4, "has no entry a.exmaple.org"],
      ["weave egress add job example.net", 4, "use --network jobs"],
      ["weave egress add free example.net", 4, "has no allowlist, so it is not restricted"],
      ["weave egress add --network weave example.net", 4, "has no allowlist on this host"],
      ["weave egress add agnet example.net", 4, `container "agnet" is not on any weave network on this host`],
      ["weave egress add agent http://example.net", 2, "invalid entry"],
      ["weave egress add agent", 2, "at least one entry"],
    ] as const) {
      const result = await attempt("h1", line);
      expect([result.status, result.stderr], line).toEqual([status, expect.stringContaining(text)]);
    }
    await sh("h1", run("outsider", "--network none"));
    expect(await says("h1", "weave attach --network jobs outsider")).toContain(
      "must be enforced from the moment the container starts",
    );
    await remove("outsider");
    const typo = `${createNetwork("typo", "http://example.net")} && ${runtime} run --rm --network typo ${image} true`;
    expect(await says("h1", typo)).toContain("invalid entry");
  });

  return { createNetwork, run, remove, gets, expectReach };
}

describe.each(isFull ? ([20, 28, 29] as const) : ([20, 28] as const))("Docker %i", (release) => {
  const lab = egressLab();
  const { sh, says } = lab;
  beforeAll(() => lab.startDockerWithStub(release));
  const { createNetwork, run, remove, gets, expectReach } = journeyOn(lab, "docker");

  test("a container is restricted for as long as it is on the network, whichever network it starts on", async () => {
    expect(await lab.resolverAtStart("job")).toBe("shut");
    await sh("h1", "docker network connect jobs free");
    await expectReach("free", ["api.example.com", "db"], ["secret.example.net", forbidden.ipv4]);
    await sh("h1", "docker restart -t0 free");
    expect(await lab.resolverAtStart("free")).toBe("shut");
    await expectReach("free", ["api.example.com", "db"], ["secret.example.net", forbidden.ipv4]);
    expect(await lab.takeLeaks()).toEqual([]);
    expect(await lab.queries()).not.toContain("secret.example.net");
    await sh("h1", "docker network disconnect jobs free");
    await lab.settled("h1");
    await expectReach("free", ["www.example.com"], []);
    await sh("h1", run("bridged", ""));
    expect(await says("h1", "docker network connect jobs bridged")).toContain("cannot enforce on network bridge");
    await sh("h1", "docker stop -t0 job");
    expect(await sh("h1", "weave egress ls job")).toContain("network jobs");
    await sh("h1", "docker start job");
    await remove("bridged free");
  });

  test("edits persist across a reboot, and end with their container or network", async () => {
    await lab.reboot();
    await sh("h1", `rm ${lab.directory}/start-*`);
    await lab.startDockerWithStub(release);
    await sh("h1", "weave status --ready --wait 100s");
    await soon(() => gets("agent", "db", 2)).toBe(true);
    expect(await Promise.all(["agent", "job"].map(lab.resolverAtStart))).toEqual(["shut", "shut"]);
    await expectReach("agent", ["b.example.org"], ["api.example.com"]);
    await expectReach("job", ["c.example.org"], ["secret.example.net", forbidden.ipv4]);
    await remove("agent job db");
    await sh("h1", `docker network rm jobs; ${createNetwork("jobs", "api.example.com")}`);
    await sh("h1", run("agent", "--network jobs -l weave.egress=api.example.com,a.example.org"));
    await expectReach("agent", ["api.example.com"], ["a.example.org"]);
    expect(await lab.takeLeaks()).toEqual([]);
  });
});

describe("podman", () => {
  const lab = egressLab();
  const { sh } = lab;
  beforeAll(async () => {
    await giveOwnRun(lab, "h1", lab.directory);
    await Promise.all([podman5Configure(lab, "h1", lab.directory), lab.makeImage()]);
    await sh("h1", `podman load -qi ${lab.directory}/busybox.tar; podman network create -d weave weave`);
  });
  afterAll(() => podmanClear(lab, "h1"));
  const { createNetwork, run, remove, expectReach } = journeyOn(lab, "podman");

  test("a network that is created again starts with its new label", async () => {
    await remove("agent job db");
    await sh("h1", `podman network rm jobs; ${createNetwork("jobs", "www.example.com")}`);
    await sh("h1", run("job", "--network jobs"));
    await expectReach("job", ["www.example.com"], ["api.example.com", "a.example.org"]);
  });
});
