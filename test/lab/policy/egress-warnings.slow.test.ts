/** Where Docker or podman never asks weave about the label weave.egress, and how a container or its image could widen its list. */
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { isFull, soon } from "../support/container-lab.ts";
import { egressLab, withPrograms } from "../support/policy/egress-lab.ts";
import { chooseRelease, giveOwnRun } from "../support/runtimes/docker-host.ts";
import { busyboxImage, podman5Configure, podmanClear } from "../support/runtimes/podman-host.ts";

const label = "-l weave.egress=api.example.com";

function testWarnings(lab: ReturnType<typeof egressLab>, runtime: "docker" | "podman"): void {
  const { sh, says } = lab;
  const run = (name: string, flags: string, command = "") =>
    sh("h1", `${runtime} run --name ${name} ${flags} ${busyboxImage} ${command}`);
  const remove = (names: string) => sh("h1", `${runtime} rm -f ${runtime === "podman" ? "-t0" : ""} ${names}`);
  const about = async (name: string) =>
    (await lab.warnings("h1"))
      .split("\n")
      .filter((line) => new RegExp(`^containers? (\\S+, )*${name}[, ]`).test(line))
      .join("\n");
  const fetchIn = (container: string, site: string) =>
    sh("h1", `${runtime} exec ${container} sh -c 'timeout 5 wget -qO- ${site} 2>&1 || true'`);

  test("a job on another network is logged and reported after its removal, and a job on weave is not", async () => {
    await run("good", `--rm --network weave ${label}`, "true");
    await run("offline", `--network none ${label}`, "true");
    await run("bridged", `--rm ${label}`, "true");
    await run("hosted", `--network host ${label}`, "true");
    await soon(() => about("bridged")).toContain("ran with the weave.egress label, which has no effect");
    await soon(() => about("hosted")).toContain(
      "ran with the weave.egress label, which has no effect on the host network",
    );
    expect([await about("good"), await about("offline")]).toEqual(["", ""]);
    const logged = (await sh("h1", "weave logs")).split("\n").filter((line) => line.includes("egress-not-enforced"));
    expect(logged.map((line) => /\bcontainer (\S+)/.exec(line)?.[1] ?? "").sort()).toEqual(["bridged", "hosted"]);
  });

  test("the next router keeps the warnings, and reports a job that ran while there was no router", async () => {
    await labKill(lab.name, "h1", "router");
    await run("unseen", `--rm --network host ${label}`, "true");
    await labStart(lab.name, "h1");
    await soon(() => about("unseen")).toContain("ran with the weave.egress label");
    expect(await about("bridged")).toContain("ran with the weave.egress label");
    expect(await about("good")).toBe("");
  });

  test("in another container's namespace, that container's list applies and the own label does not", async () => {
    await run("db", "-d --network weave -l weave.egress=db.example.org");
    await run("open", "-d --network weave");
    await run("app", `-d --network container:db ${label}`);
    await run("free", `-d --network container:open ${label}`);
    await soon(() => about("app")).toMatch(/^container app has .* of db\. The allowlists of db apply instead/);
    await soon(() => about("free")).toMatch(/^container free has .* of open\. Neither container is restricted/);
    expect(await fetchIn("app", "db.example.org")).toBe("hello");
    expect(await fetchIn("app", "api.example.com")).toContain("bad address");
    expect(await fetchIn("free", "db.example.org")).toBe("hello");
    await sh("h1", `${runtime} kill app`);
    await soon(() => about("app")).toMatch(/^container app ran .* of db\. The allowlists of db apply instead/);
  });

  test("weave ps shows a list only where one is in force", async () => {
    const listed = await sh("h1", "weave ps");
    expect(listed).toMatch(/^db .* own allowlist$/m);
    expect(listed).toMatch(/^open .* no allowlist$/m);
    expect(listed).not.toMatch(/^(app|free) /m);
  });

  test("a label on a network of another driver is reported, even after its removal", async () => {
    await sh("h1", `${runtime} network create --label weave.egress=api.example.com forgot`);
    await run("job", "--rm --network forgot", "true");
    const warning = "the weave.egress label, which has no effect with the bridge driver";
    await soon(() => lab.warnings("h1")).toContain(`network forgot has ${warning}`);
    await sh("h1", `${runtime} network rm forgot`);
    await run("job", "--rm --network none", "true");
    await soon(() => lab.warnings("h1")).toContain(`network forgot had ${warning}`);
  });

  test("a mounted socket and a listed proxy are reported under a network's list too", async () => {
    const driver = runtime === "docker" ? "-d weave --ipam-driver weave" : "-d weave";
    await sh("h1", `${runtime} network create ${driver} --label weave.egress=api.example.com jobs`);
    await run("member", "-d --network jobs -v /run/weave:/weave -e HTTP_PROXY=api.example.com:81");
    await soon(() => about("member")).toMatch(/mounts \/run\/weave, .*\n.*proxy api\.example\.com \(HTTP_PROXY/);
    await remove("member");
  });

  test("a mounted socket and a listed proxy are reported for restricted containers, without the password", async () => {
    await sh("h1", `touch ${lab.directory}/${runtime}.sock`);
    const flags = `-d -v ${lab.directory}/${runtime}.sock:/socket:ro -e https_proxy=http://me:hunter2@api.example.com:81`;
    await run("unrestricted", `${flags} --network weave`);
    await run("agent", `${flags} --network weave ${label}`);
    await run("sidecar", `${flags} --network container:db`);
    await soon(() => about("agent")).toMatch(/mounts .*\.sock, so it can start .*\n.*proxy api\.example\.com \(https/);
    await soon(() => about("sidecar")).toMatch(/^[^\n]*mounts [^\n]*$/);
    expect(await about("unrestricted")).toBe("");
    expect((await lab.warnings("h1")) + (await sh("h1", "weave logs"))).not.toContain("hunter2");
    await remove("agent sidecar unrestricted");
    await soon(() => lab.warnings("h1")).not.toContain("mounts");
  });

  test("an image with the label starts only with the container's own list", async () => {
    await sh("h1", `${runtime} commit db saved`);
    const start = (flags: string) =>
      says(
        "h1",
        `${runtime} run --rm --network weave ${flags} saved sh -c 'exec 2>&1; wget -qO- db.example.org; wget -qO- api.example.com'`,
      );
    expect(await start("")).toMatch(/the image of \S+ sets the .*weave\.egress\S* label/);
    expect(await start("-l weave.egress=db.example.org")).toContain("a trailing comma is enough");
    expect(await start("-l weave.egress=db.example.org,")).toMatch(/^hello\n.*bad address 'api/);
    expect(await start(label)).toMatch(/bad address 'db.*\nhello\n/);
    expect(await start("-l weave.egress=")).toMatch(/bad address 'db.*\n.*bad address 'api/);
  });
}

describe.each(isFull ? ([20, 28, 29] as const) : [chooseRelease(28)])("Docker %i", (release) => {
  const lab = egressLab();
  beforeAll(() => lab.startDockerWithStub(release));
  testWarnings(lab, "docker");

  test("a container can edit its list only if it mounts the router's socket, which is reported", async () => {
    const { sh, says } = lab;
    await sh("h1", "weave discovery add weave");
    const start = (name: string, mount: string) =>
      sh(
        "h1",
        `docker run -d --name ${name} --network weave -l weave.egress=0.0.0.0/0 ${withPrograms} -v ${mount}:/sockets:ro busybox`,
      );
    const widen = (name: string, target: string) => {
      const request = JSON.stringify({ container: name, add: ["evil.example.com"] });
      return says(
        "h1",
        `docker exec ${name} /usr/bin/curl -sm 2 --noproxy '*' --json '${request}' ${target}/v1/allowlists/edit`,
      );
    };
    await start("prober", "/run/weave/discovery/weave");
    const sockets = "--unix-socket /sockets/docker.sock http://localhost";
    await soon(() => says("h1", `docker exec prober /usr/bin/curl -s --noproxy '*' ${sockets}/_ping`)).toBe("OK");
    const ports = (await sh("h1", "ss -Hltn")).match(/(?<=:)\d+(?= )/g) ?? [];
    const addresses = (await sh("h1", "ip -4 -o address")).match(/(?<=inet )[\d.]+/g) ?? [];
    const targets = addresses.flatMap((address) => [...new Set(ports)].map((port) => `http://${address}:${port}`));
    expect(targets.length).toBeGreaterThan(4);
    await Promise.all([sockets, ...targets].map((target) => widen("prober", target)));
    expect(await sh("h1", "weave egress ls prober")).not.toContain("evil");
    expect(await lab.warnings("h1")).not.toContain("prober");

    await start("trusted", "/run/weave");
    await widen("trusted", "--unix-socket /sockets/weave.sock http://localhost");
    expect(await sh("h1", "weave egress ls trusted")).toContain("evil.example.com");
    await soon(() => lab.warnings("h1")).toMatch(/trusted .* mounts \/run\/weave, so it can edit its own allowlist/);
  });
});

describe("podman", () => {
  const lab = egressLab();
  beforeAll(async () => {
    await giveOwnRun(lab, "h1", lab.directory);
    await Promise.all([podman5Configure(lab, "h1", lab.directory), lab.makeImage()]);
    await lab.sh("h1", `podman load -qi ${lab.directory}/busybox.tar; podman network create -d weave weave`);
  });
  afterAll(() => podmanClear(lab, "h1"));
  testWarnings(lab, "podman");

  test("in a pod, the pod's list applies and a container's own label does not", async () => {
    await lab.sh("h1", "podman pod create --name shop --network weave -l weave.egress=db.example.org");
    await lab.sh("h1", `podman run -d --pod shop --name cart ${label} ${busyboxImage}`);
    await soon(() => lab.warnings("h1")).toMatch(
      /container cart has .* of shop\. The allowlists of shop apply instead/,
    );
    expect(await lab.sh("h1", "podman exec cart wget -qO- db.example.org")).toBe("hello");
    expect(await lab.says("h1", "podman exec cart wget -qO- api.example.com")).toContain("bad address");
  });
});
