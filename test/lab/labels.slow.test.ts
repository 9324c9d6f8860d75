/** Docker's and Compose's labels in policies: from the first packet, on all of a container's addresses, and after restarts. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { dockerClient, endContainers, startDocker } from "./docker-host.ts";
import { type LabProgram, meshLab, until } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage } from "./podman-host.ts";

const lab = meshLab({ hosts: 2, ipv6: true, containers: 0 });
const hosts = ["h1", "h2"] as const;
let folder: string;
let daemons: readonly LabProgram[];

/** Fixed, so that the stranger can try it at the moment at which `db` starts. */
const dbAddress = "10.32.7.7";
const serve = ["httpd", "-f", "-p", "5432", "-h", "/www"];
const composeFile = `
services:
  db:
    image: ${busyboxImage}
    command: ${serve.join(" ")}
    restart: always
    stop_signal: SIGKILL
    labels:
      traefik.http.routers.db.rule: Host(\`db.example\`)
    networks:
      default: { ipv4_address: ${dbAddress} }
  web: { image: "${busyboxImage}" }
  stranger: { image: "${busyboxImage}" }
networks:
  default: { name: weave, external: true }
`;
const policy = (namespace: string, key: string) => ({
  apiVersion: "networking.k8s.io/v1",
  kind: "NetworkPolicy",
  metadata: { namespace, name: "db" },
  spec: {
    podSelector: { matchLabels: { [key]: "db" } },
    ingress: [{ from: [{ podSelector: { matchLabels: { [key]: "web" } } }], ports: [{ port: 5432 }] }],
  },
});

const docker = async (host: string, ...words: string[]) => (await lab.ok(host, dockerClient, ...words)).trim();
const start = (host: string, name: string, ...words: string[]) =>
  docker(host, "run", "--detach", "--name", name, "--network", "weave", ...words);
const compose = (host: string, ...words: string[]) =>
  lab.ok(host, "docker-compose", "--project-name", "my_shop", "--file", join(folder, "compose.yaml"), ...words);
const idOf = async (host: string, service: string) => (await compose(host, "ps", "--quiet", service)).trim();
/** From a container of h2. */
const reaches = async (client: string, server: string) =>
  (await lab.exec("h2", dockerClient, "exec", client, "timeout", "2", "wget", "-qO-", `http://${server}:5432`))
    .stdout === "hello\n";
const untilReached = (client: string, server: string) =>
  until(() => reaches(client, server), { what: `${client} to reach ${server}` });
const interfacesOf = async (name: string) =>
  (await lab.json<ContainerView[]>("h1", "ps")).filter((one) => one.name === name);

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-labels-"));
  await makeBusyboxImage(folder);
  await writeFile(join(folder, "compose.yaml"), composeFile);
  await writeFile(join(folder, "resolv.conf"), "nameserver 10.99.0.250\n");
  for (const host of hosts) await lab.ok(host, "mount", "--bind", join(folder, "resolv.conf"), "/etc/resolv.conf");
  daemons = await Promise.all(hosts.map((host) => startDocker(lab, host, folder)));
  for (const host of hosts) {
    await docker(host, "load", "--quiet", "--input", join(folder, "busybox.tar"));
    const hasNetwork = async () => (await lab.exec(host, dockerClient, "network", "inspect", "weave")).status === 0;
    await until(hasNetwork, { what: `the network of ${host}`, everyMs: 300 });
  }
  const policies = [policy("my-shop", "com.docker.compose.service"), policy("default", "app")];
  await writeFile(join(folder, "policy.yaml"), policies.map((one) => JSON.stringify(one)).join("\n---\n"));
  await lab.ok("h1", "weave", "policy", "apply", join(folder, "policy.yaml"));
  await start("h2", "front", "--label", "app=web", busyboxImage);
  await start("h2", "other", busyboxImage);
});

afterAll(async () => {
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

test("only web reaches db, and no connection of a stranger passes while db and its Docker restart", async () => {
  await compose("h1", "up", "--detach", "db");
  await compose("h2", "up", "--detach", "web", "stranger");
  const [db, web, stranger] = [await idOf("h1", "db"), await idOf("h2", "web"), await idOf("h2", "stranger")];
  await untilReached(web, "db");

  const attempt = `(echo tried; nc -w1 ${dbAddress} 5432 </dev/null 2>/dev/null && echo passed) >>/tmp/log &`;
  await docker(
    "h2",
    "exec",
    "--detach",
    stranger,
    "sh",
    "-c",
    `while [ ! -e /tmp/stop ]; do ${attempt} usleep 15000; done`,
  );
  const log = async () => (await docker("h2", "exec", stranger, "cat", "/tmp/log")).split("\n");
  for (let restarts = 0; restarts < 3 || (await log()).length < 1_000; restarts++) await docker("h1", "restart", db);
  const leak = "ping -c1 -W1 10.99.0.2 && touch /leaked; touch /tried; sleep 1000";
  const exit = ["--label", "weave.route=default", "--restart", "always", "--stop-signal", "KILL"];
  await start("h1", "crawler", ...exit, busyboxImage, "sh", "-c", `rm -f /tried; ${leak}`);
  // Docker now starts containers before its API answers, so their labels are unknown at first.
  await daemons[0]?.stop();
  await startDocker(lab, "h1", folder);
  await untilReached(web, "db");
  const files = () => docker("h1", "exec", "crawler", "ls", "/");
  await until(async () => (await files()).includes("tried"), { what: "the crawler's first packet" });
  expect(await files()).not.toContain("leaked");
  await docker("h2", "exec", stranger, "touch", "/tmp/stop");
  expect((await log()).filter((line) => line !== "tried")).toEqual([]);
});

test("weave attach changes a container that is on the network, also for after its restart", async () => {
  await start("h1", "pg", busyboxImage, ...serve);
  await untilReached("other", "pg");
  const before = await interfacesOf("pg");
  await lab.ok("h1", "weave", "attach", "--label", "app=db", "--name", "postgres", "--route", "192.168.5.0/24", "pg");
  expect(await interfacesOf("pg")).toEqual(before);
  expect((await lab.exec("h1", "weave", "attach", "net:default", "pg")).stderr).toContain("docker run --ip");
  for (const isRestarted of [false, true]) {
    if (isRestarted) await docker("h1", "restart", "--time", "0", "pg");
    await untilReached("front", "postgres");
    expect(await reaches("other", "pg")).toBe(false);
    expect(await docker("h1", "exec", "pg", "ip", "route")).toMatch(/^192\.168\.5\.0\/24 via \S+ dev eth0/m);
  }
  const traced = await lab.exec("h2", "weave", "trace", "other", "pg:5432");
  expect(traced.stdout).toMatch(/^other -> pg:5432 .*: not reachable\na policy forbids/);
  expect(traced.status).toBe(1);
  await lab.ok("h2", "weave", "trace", "front", "pg:5432");
  await lab.ok("h1", "weave", "attach", "--route", "", "--name", "store", "pg");
  expect(await docker("h1", "exec", "pg", "ip", "route")).not.toContain("192.168.5.0");
  const names = await lab.ok("h1", "weave", "status", "dns");
  expect(names).not.toMatch(/postgres|\+docker/);
  expect(names).toMatch(/^store .* pg +h1/m);
});

test("a policy covers a container's addresses on all networks", async () => {
  for (const host of hosts)
    for (const name of ["a", "b"])
      await docker(host, "network", "create", "-d", "weave", "--ipam-driver", "weave", "--ipv6", name);
  const onBoth = async (host: string, name: string, ...words: string[]) => {
    await docker(host, "create", "--name", name, "--network", "a", ...words);
    await docker(host, "start", name);
    await docker(host, "network", "connect", "b", name);
  };
  await onBoth("h1", "both", "--label", "app=db", busyboxImage, ...serve);
  await onBoth("h2", "friend", "--label", "app=web", busyboxImage);
  await onBoth("h2", "foe", busyboxImage);
  const interfaces = await interfacesOf("both");
  expect(interfaces.map((one) => one.interface).toSorted()).toEqual(["eth0", "eth2"]);
  const addresses = interfaces.flatMap((one) => [one.addresses[0]?.split("/")[0], `[${one.ipv6[0]?.split("/")[0]}]`]);
  await Promise.all(
    (addresses as string[]).map(async (address) => {
      await untilReached("friend", address);
      expect(await reaches("foe", address), address).toBe(false);
    }),
  );
  await lab.ok("h1", "weave", "attach", "--label", "tier=data", "both");
  expect(await interfacesOf("both")).toEqual(interfaces);
  const routed = ["run", "--rm", "--network", "a", "--label", "weave.route=default", busyboxImage, "true"];
  expect((await lab.exec("h1", dockerClient, ...routed)).stderr).toContain("only the network weave has routes");
  expect(await lab.ok("h1", "weave", "policy", "show", "default/db")).toMatch(/default\/both\b(?!@)/);
});

test("the labels of an image grant nothing, and a container with a wrong label does not start", async () => {
  const labels = "app=web com.docker.compose.project=my_shop com.docker.compose.service=web";
  await docker("h2", "commit", "--change", `LABEL ${labels}`, "other", "impostor");
  await start("h2", "impostor", "impostor");
  expect(await Promise.all([reaches("impostor", "pg"), reaches("impostor", dbAddress)])).toEqual([false, false]);
  await docker("h2", "commit", "--change", "LABEL weave.namespace=jail", "other", "sly");
  for (const flags of [[], ["--label", "weave.namespace=jail"], ["--label", "weave.namespace=other"]]) {
    const { stderr } = await lab.exec("h2", dockerClient, "run", "--rm", "--network", "weave", ...flags, "sly", "true");
    expect(stderr).toMatch(/image of .* has the label .*weave\.namespace/);
  }
  await docker("h2", "commit", "--change", "LABEL app=db", "other", "labelled");
  await start("h2", "repeated", "--label", "app=db", "labelled");
  expect(await lab.ok("h2", "weave", "status")).toContain("the policy default/db does not select repeated");

  const run = (label: string, ...command: string[]) =>
    lab.exec("h2", dockerClient, "run", "--rm", "--network", "weave", "--label", label, busyboxImage, ...command);
  expect((await run("weave.routes=default", "true")).stderr).toContain("unknown label weave.routes");
  await docker("h2", "create", "--name", "leaky", "--network", "weave", "--label", "weave.route=default", busyboxImage);
  await docker("h2", "network", "connect", "bridge", "leaky");
  expect((await lab.exec("h2", dockerClient, "start", "leaky")).stderr).toContain("could leave by Docker's network");
  // As its first instruction, so nothing has left by Docker's own bridge.
  expect(await run("weave.route=default", "ip", "route", "get", "192.0.2.1")).toMatchObject({
    stdout: expect.stringContaining("dev eth0"),
    stderr: "",
  });
});

test("a running container with the route default cannot leave by a network that it joins later", async () => {
  await start("h2", "late", "--label", "weave.route=default", busyboxImage, "sleep", "1000");
  const leaves = async (...flags: string[]) =>
    (await lab.exec("h2", dockerClient, "exec", "late", "ping", "-c1", "-W1", ...flags, "10.99.0.1")).status === 0;
  const isPinned = async () => (await docker("h2", "exec", "late", "ip", "rule")).includes("32701");
  await until(isPinned, { what: "the router to see the start" });
  await docker("h2", "network", "connect", "bridge", "late");
  expect([await leaves(), await leaves("-I", "eth1")]).toEqual([false, false]);
  await docker("h2", "network", "disconnect", "weave", "late");
  expect(await leaves()).toBe(false);

  await docker("h2", "network", "disconnect", "bridge", "late");
  await docker("h2", "network", "connect", "weave", "late");
  await lab.ok("h2", "weave", "attach", "--route", "", "late");
  await docker("h2", "network", "connect", "bridge", "late");
  expect(await leaves()).toBe(true);
});
