/** docs/guides/compose.md as a reader follows it, with its own files and lines, on two hosts that were launched after Docker. */
import { readFileSync } from "node:fs";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { NamesView } from "../../api/names.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { blocksOf } from "../markdown.ts";
import { dockerClient, dockerRelease, endContainers, startDocker } from "./docker-host.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { container, netavarkCaller, network as podmanNetwork } from "./netavark-calls.ts";
import { busyboxImage, makeBusyboxImage, webImage } from "./podman-host.ts";

const lab = meshLab({ hosts: 2, containers: 0 });
const hosts = ["h1", "h2"] as const;
const [file, start, move, separateFile, separateStart, fixedFile, fixedStart] = blocksOf(
  readFileSync(new URL("../../docs/guides/compose.md", import.meta.url), "utf8"),
);
/** Debian 12 has no `docker compose`. */
const compose = "/usr/bin/docker-compose";
let folder: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-compose-"));
  await makeBusyboxImage(folder);
  await mkdir(join(folder, "shop"));
  await writeFile(join(folder, "shop/compose.yaml"), file?.text ?? "");
  await mkdir(join(folder, "separate"));
  const dns = dockerRelease < 28 ? "    dns: 169.254.67.83\n" : "";
  await writeFile(join(folder, "separate/compose.yaml"), separateFile?.text.replace(/(?= {4}image)/g, dns) ?? "");
  await mkdir(join(folder, "fixed"));
  // This mesh has another range.
  await writeFile(join(folder, "fixed/compose.yaml"), fixedFile?.text.replaceAll("10.38.", "10.48.") ?? "");
  await writeFile(join(folder, "resolv.conf"), "nameserver 10.99.0.1\n");
  await Promise.all(
    hosts.map(async (host) => {
      await lab.ok(host, "weave", "reset", "--force");
      // Independent of the machine's own DNS servers.
      await lab.ok(host, "mount", "--bind", join(folder, "resolv.conf"), "/etc/resolv.conf");
      await startDocker(lab, host, folder);
      await lab.ok(host, dockerClient, "load", "--quiet", "--input", join(folder, "busybox.tar"));
      await lab.ok(host, dockerClient, "tag", webImage, "nginx");
      await lab.ok(host, dockerClient, "tag", busyboxImage, "busybox");
    }),
  );
});

afterAll(async () => {
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

const hasNetwork = async (host: string) =>
  (await lab.ok(host, dockerClient, "network", "ls", "--format", "{{.Name}}")).split("\n").includes("weave");

test("Docker has the network as soon as weave launch returns, and the output names the next step", async () => {
  // Only the first host knows the range.
  expect(await lab.ok("h1", "weave", "launch", "--ipalloc-range=10.48.0.0/16")).toMatch(
    /weave invite.*--network weave/s,
  );
  expect(await hasNetwork("h1")).toBe(true);
  const joining = /weave join \S+/.exec(await lab.ok("h1", "weave", "invite"))?.[0] ?? "";
  const joined = await lab.ok("h2", "sh", "-c", `${joining} && ${dockerClient} network inspect weave`);
  expect(joined).toMatch(/docker run .*--network weave.*"Subnet": "10\.48\.0\.0\/16"/s);
});

test("a container of podman, whose id looks like one of Docker, does not redirect Docker's DNS questions", async () => {
  await using pod = await scratchNamespace("pod");
  const input = container("a", {}, { network: { ...podmanNetwork, internal: true } });
  expect(await netavarkCaller(lab)(["setup", pod.path], input)).toHaveProperty("interfaces");
  expect(await lab.ok("h1", "nft", "list", "tables")).not.toContain("weave_docker_dns");
  await netavarkCaller(lab)(["teardown", pod.path], input);
});

test("the guide works", async () => {
  const type = (host: string, line: string) =>
    lab.ok(host, "sh", "-c", `cd ${folder}/shop && ${line.replace("docker compose", compose)}`);
  const follow = async (block = "") => {
    let printed = "";
    for (const [, host, line = ""] of block.matchAll(/^host(\d)# (.*)$/gm)) {
      printed = await type(`h${host}`, line);
      // A reader needs longer to reach the other host.
      if (line.endsWith("web")) for (const other of hosts) await webIsOn(other, `h${host}`);
    }
    return printed;
  };
  expect(await follow(start?.text)).toContain("hello");
  await follow(move?.text);
  expect(await type("h1", "docker compose run --rm client")).toContain("hello");
  await type("h2", "docker compose down");
});

test("two networks across two hosts are isolated as Docker's own", async () => {
  const type = (host: string, line: string) =>
    lab.ok(host, "sh", "-c", `cd ${folder}/separate && ${line.replace("docker compose", compose)}`);
  /** Waits until both hosts know the name. */
  const addressOf = async (name: string, network: string) => {
    const lookUp = async (host: string) =>
      (await lab.client(host).call("GET /v1/names")).names.find(
        (one) => one.name === `${name}.weave.internal` && one.network === network && one.addresses.length > 0,
      )?.addresses[0];
    await until(() => lookUp("h1"), { what: `${name} on ${network}` });
    return until(() => lookUp("h2"), { what: `${name} on ${network}` });
  };
  let printed = "";
  for (const [, host, line = ""] of separateStart?.text.matchAll(/^host(\d)# (.*)$/gm) ?? []) {
    printed = await type(`h${host}`, line);
    if (line.endsWith("api")) await addressOf("api", "store_front");
  }
  expect(printed).toContain("hello");

  await type("h2", "docker compose -p other up -d db");
  const [apiFront, apiBack] = [await addressOf("api", "store_front"), await addressOf("api", "store_back")];
  const [db, otherDb] = [await addressOf("db", "store_back"), await addressOf("db", "other_back")];
  /** In a new container, so that the first question counts. */
  const inService = (host: string, project: string, service: string, script: string) =>
    type(host, `docker compose -p ${project} run --rm -T ${service} sh -c '${script}'`);
  const lookUp = (name: string) => `nslookup -type=a ${name} | sed -n "3,\\$s/^Address: //p"`;
  const get = (address: string) => `timeout 2 wget -qO- ${address} || echo failed`;
  const lines = (text: string) => text.trim().split("\n");

  // Its address on Docker's gateway bridge, which the containers of all networks share.
  const shown = await type("h2", "docker compose -p store exec -T db ip -4 address show eth1");
  const wayOut = /inet ([\d.]+)/.exec(shown)?.[1] ?? expect.fail(shown);
  const client = `${lookUp("api")}; ${lookUp("db")}; ${get(`${db}`)}; ${get(wayOut)}`;
  expect(lines(await inService("h2", "store", "client", client))).toEqual([apiFront, "failed", "failed"]);
  expect(lines(await inService("h1", "store", "api", `${lookUp("db")}; wget -qO- db`))).toEqual([db, "hello"]);
  expect(lines(await inService("h2", "store", "db", `${lookUp("api")}; wget -qO- api`))).toEqual([apiBack, "hello"]);
  expect(lines(await inService("h1", "other", "api", `${lookUp("db")}; ${get(`${db}`)}`))).toEqual([otherDb, "failed"]);

  // It keeps a route to the DNS server, whichever network it leaves.
  const api = (await type("h1", "docker compose -p store ps -q api")).trim();
  for (const step of ["disconnect store_back", "connect store_back", "disconnect store_front"])
    await lab.ok("h1", dockerClient, "network", ...step.split(" "), api);
  expect(lines(await lab.ok("h1", dockerClient, "exec", api, "sh", "-c", lookUp("db")))).toEqual([db]);

  for (const project of ["store", "other"])
    await Promise.all(hosts.map((host) => type(host, `docker compose -p ${project} down -t 0`)));
  for (const host of hosts) expect(await lab.ok(host, "ip", "-o", "link")).not.toMatch(/weavenet|vethwepl/);
});

test("a service has a fixed address", async () => {
  const type = (host: string, line: string) =>
    lab.ok(host, "sh", "-c", `cd ${folder}/fixed && ${line.replace("docker compose", compose)}`);
  let printed = "";
  for (const [, host, line = ""] of fixedStart?.text.matchAll(/^host(\d)# (.*)$/gm) ?? [])
    printed = await type(`h${host}`, line);
  expect(printed).toContain("hello");
  await Promise.all(hosts.map((host) => type(host, "docker compose -p fixed down -t 0")));
});

test("a container that is also on another Docker network finds the names of both", async () => {
  await lab.ok("h1", "weave", "dns-add", "192.0.2.7", "--name", "printer");
  await until(async () => (await lab.ok("h1", "weave", "status", "dns")).includes("printer"), { what: "the name" });
  const docker = (...words: string[]) => lab.ok("h1", dockerClient, ...words);
  await docker("network", "create", "--subnet", "172.30.0.0/24", "private");
  await docker("run", "--detach", "--name", "db", "--network", "private", "--ip", "172.30.0.9", "busybox");
  const script = "nslookup -type=a db; nslookup -type=a printer";
  await docker("create", "--name", "both", "--network", "private", "busybox", "sh", "-c", script);
  await docker("network", "connect", "weave", "both");
  expect(await docker("start", "--attach", "both")).toMatch(/172\.30\.0\.9.*192\.0\.2\.7/s);
});

async function webIsOn(asked: string, host: string): Promise<void> {
  const isThere = async () => {
    const { names } = await lab.client(asked).call("GET /v1/names");
    const isWeb = ({ name, addresses }: NamesView["names"][number]) =>
      name === "web.weave.internal" && addresses.length > 0;
    return (
      names
        .filter(isWeb)
        .map((one) => one.host.name)
        .join() === host
    );
  };
  await until(isThere, { what: `${asked} to know web on ${host}` });
}

test.for([
  ["h2", "with"],
  ["h1", "without"],
] as const)("weave reset on %s, %s a router, removes Docker's networks and the plugin", async ([host, router]) => {
  const docker = (line: string) => lab.ok(host, dockerClient, ...line.split(" "));
  await docker("network create -d weave --ipam-driver null last");
  await docker("run -d --name tenant --network weave busybox sleep 600");
  await docker("network connect last tenant");
  expect(await lab.exec(host, "weave", "reset")).toMatchObject({
    status: 5,
    stderr: expect.stringContaining("tenant"),
  });
  if (router === "without") await lab.ok(host, "weave", "stop");
  expect(await lab.ok(host, "weave", "reset", "--force")).toContain("removed Docker's network last");
  expect(await docker("network ls")).not.toContain("weave");
  expect(await lab.ok(host, "ls", "/etc/docker/plugins")).toBe("");
  expect(await lab.ok(host, "sh", "-c", "nft list tables; ip rule")).not.toMatch(/weave|6784/);
  // Docker would wait 15 seconds for each call of a missing driver.
  await lab.ok(host, "timeout", "14", dockerClient, "rm", "-f", "tenant");
});
