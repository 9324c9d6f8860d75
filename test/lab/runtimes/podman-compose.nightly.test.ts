/** The files and commands of docs/guides/compose.md with podman-compose on two hosts, changed only as its section on podman says. */
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { blocksOf } from "../../markdown.ts";
import { containerLab, soon } from "../support/container-lab.ts";
import { giveOwnRun } from "../support/runtimes/docker-host.ts";
import { busyboxImage, podman5Configure, podmanClear, webImage } from "../support/runtimes/podman-host.ts";

const hosts = ["h1", "h2"] as const;
const lab = containerLab({ hosts: 2, containers: 0 });
const { sh, directory } = lab;
const guide = blocksOf(readFileSync(new URL("../../../docs/guides/compose.md", import.meta.url), "utf8"));
const [
  file = "",
  start,
  move,
  separateFile = "",
  separateStart,
  fixedFile = "",
  fixedStart,
  ipamLine = "",
  preparation,
] = guide.map(({ text }) => text);
let compose: string;

/** The file with the guide's variable in place of each IPAM driver. */
function portable(text: string): string {
  const [driver = ""] = /".*"/.exec(ipamLine) ?? [];
  return text.replace(/(?<=ipam:[\s{]+driver: )weave/g, () => driver);
}

const type = (host: string, project: string, line: string) =>
  sh(host, `cd ${directory}/${project}; ${line.replace("docker compose", compose)}`);

async function knownAddresses(host: string): Promise<string> {
  const { names } = await lab.client(host).call("GET /v1/names");
  return [...new Set(names.flatMap(({ addresses }) => addresses))].toSorted().join();
}

/** Returns the last line's output. */
async function follow(project: string, block = ""): Promise<string> {
  let printed = "";
  for (const [, host, line = ""] of block.matchAll(/^host(\d)# (.*)$/gm)) {
    printed = await type(`h${host}`, project, line);
    // A reader needs longer to reach the other host.
    await soon(async () => (await knownAddresses("h1")) === (await knownAddresses("h2"))).toBe(true);
  }
  return printed;
}

beforeAll(async () => {
  const { stdout } = await run("sh", [`${import.meta.dirname}/../support/runtimes/podman-compose.sh`], {
    timeoutMs: 280_000,
  });
  compose = `PYTHONPATH=${stdout.trim()} python3 -m podman_compose`;
  await lab.makeImage();
  await lab.file("shop/compose.yaml", file);
  await lab.file("unchanged/compose.yaml", separateFile);
  await lab.file("store/compose.yaml", portable(separateFile));
  await lab.file("fixed/compose.yaml", portable(fixedFile));
  for (const host of hosts) {
    await giveOwnRun(lab, host, directory);
    await lab.useNameServer(host, "10.99.0.250");
    await podman5Configure(lab, host, directory);
    await sh(
      host,
      `podman load -qi ${directory}/busybox.tar; podman tag ${busyboxImage} busybox; podman tag ${webImage} nginx`,
    );
    for (const project of ["store", "fixed"]) await type(host, project, preparation?.replaceAll("host1# ", "") ?? "");
  }
});

// podman's control groups would outlive the lab.
afterAll(async () => {
  for (const host of hosts) {
    await podmanClear(lab, host);
    await lab.attempt(host, "podman pod rm --all --force");
  }
});

test("a service is found from the other host, also after it has moved", async () => {
  expect(await follow("shop", start)).toContain("hello");
  await follow("shop", move);
  expect(await type("h1", "shop", "docker compose run --rm client")).toContain("hello");
});

test("podman itself refuses the IPAM driver weave, which is the reason for the guide's variable", async () => {
  await expect(type("h1", "unchanged", "docker compose up -d api")).rejects.toThrow(/--ipam-driver.*weave/);
  expect(await lab.says("h1", "podman network create -d weave --ipam-driver weave other")).toContain(
    'unsupported ipam driver "weave"',
  );
});

test("client reaches api, and only api finds and reaches db", async () => {
  expect(await follow("store", separateStart)).toContain("hello");
  const db = await sh("h2", "podman exec store_db_1 hostname -i");
  const script = `for to in db ${db}; do timeout 3 wget -qO- $to 2>/dev/null || echo failed; done`;
  expect(await sh("h1", `podman exec store_api_1 sh -c '${script}'`)).toBe("hello\nhello");
  expect(await type("h2", "store", `docker compose run --rm -T client sh -c '${script}'`)).toMatch(/failed\nfailed$/);
});

test("a service has its fixed address, and the others get theirs from ip_range", async () => {
  expect(await follow("fixed", fixedStart)).toContain("hello");
  // The guide's range begins where its subnet does, so a plugin that ignored it could pass.
  await sh("h2", "podman network create -d weave --subnet 10.38.2.0/24 --ip-range 10.38.2.80/29 narrow");
  expect(await sh("h2", "podman run --rm --network narrow busybox ip -4 address show eth0")).toMatch(
    /inet 10\.38\.2\.8[1-6]\/24/,
  );
  // The rest of the subnet is for fixed addresses, so the gateway must not take one of them.
  expect(await sh("h2", "podman run --rm --network narrow busybox ip route")).toMatch(/default via 10\.38\.2\.8[1-6] /);
});

test("Docker's Compose reads the driver weave from the same file", async () => {
  const path = await lab.file("docker/compose.yaml", portable(separateFile));
  expect(await sh("h1", `/usr/bin/docker-compose -f ${path} config`)).toMatch(/ipam:\s+driver: weave/);
});
