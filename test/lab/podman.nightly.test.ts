/** podman 5 on one host: what the table of runtimes does not cover. test/package/podman.test.ts has systemd and Quadlet. */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { labKill, labStart } from "../../weave-cli/lab/power.ts";
import { endContainers, startDocker } from "./docker-host.ts";
import { meshLab, until } from "./mesh-lab.ts";
import { makeBusyboxImage, podman5Configure, podmanClear, webImage } from "./podman-host.ts";

const lab = meshLab({ hosts: 1, containers: 0 });
let folder: string;

const shell = async (line: string) => (await lab.ok("h1", "sh", "-ec", line)).trim();
const start = (name: string, flags = "") => shell(`podman run -d --network mesh --name ${name} ${flags} ${webImage}`);
const get = (name: string) => `timeout 2 wget -qO- ${name} || echo failed`;
const inside = (name: string, line: string) =>
  lab.ok("h1", "podman", "exec", name, "sh", "-c", line).then((text) => text.trim());
const prints = (name: string, line: string, wanted: string) =>
  until(async () => (await inside(name, line)) === wanted, {
    what: `${name}# ${line} to print ${wanted}`,
    everyMs: 200,
  });
const addressOf = (name: string) => shell(`podman inspect -f '{{.NetworkSettings.Networks.mesh.IPAddress}}' ${name}`);
const lookUp = (name: string) => `nslookup -type=a ${name}.weave.internal | sed -n '3,$s/^Address: //p'`;
const followsEvents = async () =>
  (await shell("ps -eo netns,args"))
    .split("\n")
    .some((line) => line.includes(" podman events ") && line.trim().startsWith(hostNetns));
let hostNetns: string;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-podman-"));
  await makeBusyboxImage(folder);
  await startDocker(lab, "h1", folder);
  await podman5Configure(lab, "h1", folder);
  hostNetns = await shell("stat -L -c %i /proc/self/ns/net");
  const ingress = [{ from: [{ podSelector: { matchLabels: { app: "web" } } }] }];
  const spec = { podSelector: { matchLabels: { app: "db" } }, ingress };
  const policy = { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { name: "db" }, spec };
  await writeFile(join(folder, "policy.yaml"), JSON.stringify(policy));
  await shell(
    `weave policy apply ${folder}/policy.yaml; podman load -q -i ${folder}/busybox.tar; podman network create -d weave mesh`,
  );
  await Promise.all([
    start("db", "--label app=db --hostname base"),
    start("web", "--label app=web"),
    start("stranger"),
  ]);
});

afterAll(async () => {
  await lab.exec("h1", "podman", "pod", "rm", "--all", "--force", "--time=0");
  await podmanClear(lab, "h1");
  await lab.lab("down");
  await endContainers(folder);
  await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
});

test("only a network with --ipv6 gives IPv6 addresses", async () => {
  await shell("podman network create -d weave --ipv6 both");
  const addresses = (network: string) => shell(`podman run --rm --network ${network} ${webImage} ip address`);
  expect(await addresses("both")).toContain("inet6 fd");
  expect(await addresses("mesh")).not.toContain("inet6 fd");
});

test("a container's first connection waits for its labels", async () => {
  await prints("web", get("db"), "hello");
  for (const target of ["db", await addressOf("db")]) {
    const line = `podman run --rm --network mesh --label app=web ${webImage} wget -qO- ${target}`;
    const { stdout, stderr } = await lab.exec("h1", "sh", "-c", line);
    expect(stdout, stderr).toBe("hello\n");
  }
  await prints("web", "cat /proc/sys/net/ipv4/neigh/eth0/retrans_time_ms", "1000");
});

test("the short id and the host name are names", async () => {
  for (const name of [(await shell("podman inspect -f {{.Id}} db")).slice(0, 12), "base"])
    expect(await inside("web", get(name))).toBe("hello");
});

test("a stopped container keeps its names without an address, until it loses them or is removed", async () => {
  const has = (wanted: Record<string, number>) =>
    expect
      .poll(
        async () => {
          const { names } = await lab.client("h1").call("GET /v1/names");
          const own = names.filter(({ name }) => name.startsWith("rest"));
          return Object.fromEntries(own.map(({ name, addresses }) => [name.split(".")[0], addresses.length]));
        },
        { timeout: 45_000, interval: 300 },
      )
      .toEqual(wanted);
  await start("resting", "--network-alias restless");
  await prints("web", get("resting"), "hello");
  await shell("podman stop --time 0 resting");
  await has({ resting: 0, restless: 0 });
  await shell("podman rename resting rested");
  await has({ rested: 0, restless: 0 });
  await shell("podman start rested");
  await has({ rested: 1, restless: 1 });
  await shell("podman rm --force --time 0 rested");
  await has({});
});

test("weave status names a container that has podman's DNS server too, and both remedies work", async () => {
  const warned = async () => (await lab.exec("h1", "weave", "status")).stdout.match(/\S+ may miss the mesh.*/g) ?? [];
  const run = (name: string, flags: string) => shell(`podman run -d --name ${name} ${flags} ${webImage}`);
  await shell(`podman network create back; podman network create --disable-dns ports
    podman network create -d weave --disable-dns --internal -o network=mesh nameless; podman network create -d weave inner`);
  await run("inner-db", "--network inner --network-alias db");
  await start("mended", "--network inner");
  await start("published", "--network ports");
  await run("local", "--network back --network nameless");
  await start("torn");
  await shell("podman network connect back torn");
  await expect
    .poll(warned, { timeout: 45_000, interval: 1_000 })
    .toEqual([expect.stringMatching(/^torn .* network back,/)]);
  // The policy closes the mesh's db to this container.
  for (const name of ["db", "web"]) await prints("mended", get(name), "hello");
  await prints("published", get("web"), "hello");
  expect(await shell("weave policy explain published db || true")).toContain("own network ports, which stays outside");
  await shell("podman rm -f -t0 inner-db mended published local torn");
  expect(await warned()).toEqual([]);
}, 180_000);

test("the labels of an image select nothing", async () => {
  await shell("podman commit -q web labelled");
  expect(await shell("podman image inspect -f {{.Labels.app}} labelled")).toBe("web");
  const line = `wget -qO- web; ${get("db")}`;
  expect(await shell(`podman run --rm --network mesh labelled sh -c '${line}'`)).toBe("hello\nfailed");
});

test("a container with a wrong label does not start, nor one whose image has a label of weave", async () => {
  await shell("podman commit -q --change LABEL=weave.namespace=jail web sly");
  const refusal = async (words: string) =>
    (await lab.exec("h1", "sh", "-c", `podman run --rm --network mesh ${words} true`)).stderr;
  expect(await refusal("--label weave.namespace=jail sly")).toMatch(/image of .* has the label .*weave\.namespace/);
  expect(await refusal(`--label weave.rout=default ${webImage}`)).toContain("unknown label weave.rout.");
});

test("without podman's events a wrong label keeps the port closed, and weave status says why", async () => {
  await shell(`podman --events-backend none run -d --network mesh --name wrong --label weave.rout=default ${webImage}`);
  const isReported = async () => (await lab.exec("h1", "weave", "status")).stdout.includes("unknown label weave.rout.");
  await until(isReported, { what: "the warning" });
  expect(await inside("web", get(await addressOf("wrong")))).toBe("failed");
  await shell("podman rm -f -t0 wrong");
  await until(async () => !(await isReported()), { what: "the warning to end" });
});

test("a container of another storage is refused, because its labels cannot be read", async () => {
  const other = `podman --root ${folder}/other --runroot /run/other --tmpdir /run/other-tmp`;
  const own = `${folder}/other.conf`;
  await writeFile(own, `[engine]\nstatic_dir = "${folder}/other/libpod"\nvolume_path = "${folder}/other/volumes"\n`);
  const line = `CONTAINERS_CONF_OVERRIDE=${own} ${other} run --rm --network mesh --rootfs ${folder}/root /bin/true`;
  expect((await lab.exec("h1", "sh", "-c", line)).stderr).toContain("not with --root");
});

test("a port that was closed when the router ended opens after its restart", async () => {
  await shell(`podman create --network mesh --name late --label app=db ${webImage}; podman init late`);
  await labKill(lab.name, "h1", "router");
  await shell("podman start late");
  const address = await addressOf("late");
  expect(await inside("web", get(address))).toBe("failed");
  await labStart(lab.name, "h1");
  await prints("web", get("late"), "hello");
  expect(await inside("stranger", get(address))).toBe("failed");
});

test("a container gets its last address again, and so does its successor if it has the same labels", async () => {
  const addressAfter = async (started: Promise<unknown>) => {
    await started;
    await prints("again", get("web"), "hello");
    return addressOf("again");
  };
  const first = await addressAfter(start("again", "--label app=a"));
  expect(await addressAfter(shell("podman restart -t0 again"))).toBe(first);
  const replace = (label: string) => shell("podman rm -f -t0 again").then(() => start("again", `--label ${label}`));
  expect(await addressAfter(replace("app=b"))).not.toBe(first);
  expect(await addressAfter(replace("app=a"))).toBe(first);
  await shell("podman rm -f -t0 again");
});

test("a pod has its labels, and the health of its containers", async () => {
  expect(await followsEvents()).toBe(false);
  await start("spare", "--network-alias pool");
  await shell("podman pod create --network mesh --network-alias pool --label app=db --name app; podman pod start app");
  await shell(`podman run -d --pod app --name member --health-cmd 'test -e /tmp/ok' --health-retries 1 ${webImage}`);
  await prints("web", get("app"), "hello");
  expect(await inside("stranger", get("app"))).toBe("failed");
  expect(await shell("weave ps")).toMatch(/\bapp\b/);

  const count = `${lookUp("pool")} | wc -l`;
  await prints("web", lookUp("pool"), await addressOf("spare"));
  await shell("podman exec member touch /tmp/ok; podman healthcheck run member");
  await prints("web", count, "2");
  await labKill(lab.name, "h1", "router");
  await labStart(lab.name, "h1");
  await shell("podman stop -t0 member");
  await prints("web", count, "1");
  expect(await followsEvents()).toBe(true);
  await shell("podman pod rm -f -t0 app");
  await until(async () => !(await followsEvents()), { what: "podman events to end" });
});
