/**
 * The table of docs/reference/runtimes.md: each runtime with each feature, and then what is special about podman. Servers run on h1, and
 * their clients on h2, which is also the gateway to a site. The cells of a row run at the same time.
 */
import { readFileSync } from "node:fs";
import type { ContainerInfo } from "dockerode";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { approveName } from "../support/admin.ts";
import { containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { until } from "../support/mesh-lab.ts";
import { endContainers } from "../support/runtimes/docker-host.ts";
import { webImage } from "../support/runtimes/podman-host.ts";
import {
  bootRuntimes,
  clearRuntimes,
  installRuntimes,
  type Runtime,
  runtimesOf,
} from "../support/runtimes/runtime-drivers.ts";
import { machine, siteAddressOf, siteNetwork, siteOf } from "../support/topologies/site.ts";

const hosts = ["h1", "h2"] as const;
const internet = "203.0.113.7";
const lab = containerLab({ hosts: 2, containers: 0 });
const { sh, says, directory } = lab;
const site = siteOf(lab, [internet]);
const runtimes = runtimesOf(lab, directory);

const get = (name: string) => `timeout 2 wget -qO- ${name} || echo failed`;
const lookUp = (name: string) => `nslookup -type=a ${name}.weave.internal | sed -n '3,$s/^Address: //p' | sort | xargs`;
/** A Docker container lists its address twice, because the egress interface shows it too. */
const ownAddress = "ip -4 -o address | sed -n 's,.* inet \\(10\\.[0-9.]*\\)/.*,\\1,p' | sort -u";

/** One runtime's containers. `@` in a line stands for the beginning of their names. */
function columnOf(runtime: Runtime) {
  const named = (text: string) => text.replaceAll("@", `${runtime.id}-`);
  const output = async (host: string, role: string, line: string) =>
    (await runtime.exec(host, named(`@${role}`), named(line))).stdout.trim();
  /** Repeats the line, because names and labels take a moment to reach the other host. */
  const prints = (host: string, role: string, line: string, wanted: string) =>
    until(async () => (await output(host, role, line)) === wanted, { what: named(`@${role}# ${line}`), everyMs: 300 });
  return { ...runtime, named, output, prints };
}

type Cell = (column: ReturnType<typeof columnOf>) => Promise<void>;

const hasName: Cell = async ({ output, prints }) => {
  await prints("h2", "client", get("@server"), "hello");
  await prints("h2", "client", lookUp("@server"), await output("h1", "server", ownAddress));
};

/** The policy allows only `client` to connect to `server`. */
const hasPolicy: Cell = async ({ output, prints }) => {
  await prints("h2", "client", get("@server"), "hello");
  // Only the policy stops the stranger: the server reaches it.
  await prints("h1", "server", get("@stranger"), "hello");
  expect(await output("h2", "stranger", `${lookUp("@server")}; ${get("@server")}`)).toMatch(/^10\.[\d.]+\nfailed$/);
};

/** The site's machine answers with the address that it sees. */
const hasRoute: Cell = async ({ id, prints }) => {
  for (const target of id === "cni" ? ["printer"] : ["printer", internet])
    await prints("h1", "server", get(target), siteAddressOf("h2"));
};

const cells: Readonly<Record<string, Cell>> = {
  name: hasName,
  policy: hasPolicy,
  async "separate network"({ start, named, output, prints }) {
    await start("h1", [{ name: named("@inner"), isSeparate: true }]);
    await start("h2", [{ name: named("@peer"), isSeparate: true }]);
    await prints("h2", "peer", get("@inner"), "hello");
    const address = await output("h2", "peer", lookUp("@inner"));
    expect(await output("h2", "client", `${lookUp("@inner")}; ${get(address)}`)).toBe("failed");
  },
  route: hasRoute,
  async health({ start, named, output, prints, checkHealth }) {
    await start(
      "h1",
      ["@one", "@two"].map((name) => ({ name: named(name), pool: named("@pool") })),
    );
    const [one, two] = [await output("h1", "one", ownAddress), await output("h1", "two", ownAddress)];
    // Before any check has passed, the answer has all.
    const steps = [
      ["one", "true", one, two],
      ["one", "touch", one],
      ["two", "touch", one, two],
      ["one", "rm", two],
    ];
    for (const [role = "", command, ...addresses] of steps) {
      await output("h1", role, `${command} /tmp/healthy`);
      await checkHealth?.("h1", named(`@${role}`));
      await prints("h2", "client", lookUp("@pool"), addresses.sort().join(" "));
    }
  },
  async "restart of the container"(column) {
    await column.restart("h1", column.named("@server"));
    for (const cell of [hasName, hasPolicy, hasRoute]) await cell(column);
  },
  async "reboot of the host"(column) {
    await column.boot?.("h1", column.named("@server"));
    for (const cell of [hasName, hasPolicy, hasRoute]) await cell(column);
  },
};

const page = readFileSync(new URL("../../../docs/reference/runtimes.md", import.meta.url), "utf8");
/** The lines of the page's table, without links and backquotes. */
const [headings = [], ...lines] = [...page.matchAll(/^\| (.*) \|$/gm)].map(([, line = ""]) =>
  line.replace(/\]\([^)]*\)|[[`]/g, "").split(" | "),
);
const cellAt = (row: string, heading: string) => lines.find(([name]) => name === row)?.[headings.indexOf(heading)];

beforeAll(async () => {
  await lab.makeImage();
  await Promise.all(hosts.map((host) => installRuntimes(lab, host, directory)));
  await site.connect("h2");
  await sh("h2", `ip route replace default via ${machine}`);
  for (const network of [siteNetwork, "default"]) {
    await lab.client("h2").call("PUT /v1/routes", { network });
    await lab.client("h1").call("PUT /v1/routes/approvals", { network, host: "h2" });
  }
  await approveName(lab, "h2", "printer");
  await sh("h2", `weave dns add printer ${machine}`);
  const starts = Object.values(runtimes).map(async ({ id, namespace, nameLabel, start }) => {
    const ingress = [{ from: [selecting(`${id}-client`, nameLabel)], ports: [{ port: 80 }] }];
    await lab.apply(networkPolicy(`${namespace}/server`, { ...selecting(`${id}-server`, nameLabel), ingress }));
    await start("h1", [{ name: `${id}-server`, hasRoute: true }]);
    await start("h2", [{ name: `${id}-client` }, { name: `${id}-stranger` }]);
  });
  await Promise.all(starts);
});
afterAll(() => clearRuntimes(lab, hosts, directory));

test("the page has each runtime and each feature, and a reason for each cell that is not tested", () => {
  expect(headings.slice(1)).toEqual(Object.keys(runtimes));
  expect(lines.map(([row]) => row)).toEqual(Object.keys(cells));
  const reasons = [...page.matchAll(/^(\d)\. /gm)].map(([, number]) => `no (${number})`);
  expect(new Set(lines.flatMap((line) => line.slice(1)))).toEqual(new Set(["yes", ...reasons]));
});

/** As after a power failure. */
async function reboot(): Promise<void> {
  await labKill(lab.name, "h1", "host");
  await endContainers(`${directory}/h1`);
  await sh("h2", `rm -r ${directory}/h1/run`);
  await labStart(lab.name, "h1", { connected: true });
  await bootRuntimes(lab, "h1", directory);
}

for (const [row, cell] of Object.entries(cells))
  describe(row, () => {
    if (row === "reboot of the host") beforeAll(reboot);
    for (const [heading, runtime] of Object.entries(runtimes))
      if (cellAt(row, heading) === "yes") test.concurrent(heading, () => cell(columnOf(runtime)));
  });

test("discovery lists the containers of Docker, podman and weave attach with all their labels, and leaks none", async () => {
  const token = "s3cr3t-t0ken";
  const flags = `-d --expose 8080 -e PASSWORD=hunter2 -l weave.share-labels=true -l token=${token} -l 'rule=Host(\`a.test\`)'`;
  const runtimeOf = { "of-attach": "docker", "of-docker": "docker", "of-podman": "podman" };
  const served = await lab.client("h2").call("PUT /v1/discovery/{network}", { network: "weave" });
  await Promise.all([
    sh("h2", `docker run --name of-attach --network none ${flags} ${webImage}; weave attach of-attach`),
    sh("h2", `docker run --name of-docker --network weave ${flags} ${webImage}`),
    sh("h2", `podman run --name of-podman --network weave ${flags} ${webImage}`),
    ...["docker", "podman"].map((runtime) =>
      sh("h2", `${runtime} run --name stray-${runtime} --network none -v ${served.directory}:/d ${flags} ${webImage}`),
    ),
  ]);
  const { directory } = await lab.client("h1").call("PUT /v1/discovery/{network}", { network: "weave" });
  const listing = () => sh("h1", `curl -sf --unix-socket ${directory}/docker.sock http://docker/containers/json`);
  expect(await listing()).toBe("[]");
  await lab.client("h1").call("PUT /v1/discovery/{network}/hosts/{host}", { network: "weave", host: "h2" });
  await soon(async () => JSON.parse(await listing()).length).toBe(3);
  const text = await listing();
  const listed: readonly ContainerInfo[] = JSON.parse(text);
  for (const [name, runtime] of Object.entries(runtimeOf)) {
    const [{ Config, Created }] = JSON.parse(await sh("h2", `${runtime} container inspect ${name}`));
    const container = listed.find(({ Names }) => Names[0]?.includes(name));
    expect(container?.Labels, name).toMatchObject(Config.Labels);
    expect(container, name).toMatchObject({ Image: webImage, Created: Math.floor(Date.parse(Created) / 1_000) });
    expect(container?.Ports, name).toContainEqual({ PrivatePort: 8_080, Type: "tcp" });
  }
  expect(text).not.toContain("hunter2");
  expect(await sh("h1", "weave discovery show weave")).toMatch(
    /^of-podman +h2 +10\..*^docker-client +h2 +it does not share/ms,
  );

  // The container has no health check, and must still leave the rotation while it cannot answer.
  await sh("h2", "docker pause of-docker");
  try {
    await soon(listing).not.toContain("/of-docker@h2");
  } finally {
    // With cgroup v1 a frozen process cannot be killed, so the lab could not remove it.
    await sh("h2", "docker unpause of-docker");
  }
  await soon(listing).toContain("/of-docker@h2");

  // The web server ignores the signal, so the container keeps running.
  await sh("h2", "docker kill --signal TERM of-attach of-docker");
  await soon(async () => JSON.parse(await listing()).length).toBe(1);

  await sh("h2", "docker exec of-docker wget -qO- of-podman");
  for (const host of hosts) {
    const api = lab.client(host);
    const views = await Promise.all([
      api.call("GET /v1/report"),
      api.call("GET /v1/map", { protection: true }),
      api.call("GET /v1/flows"),
    ]);
    expect(JSON.stringify(views)).toContain("of-docker");
    expect(JSON.stringify(views) + (await sh(host, "weave logs"))).not.toContain(token);
  }
  const warned = async (pattern: RegExp) => (await sh("h2", "weave status")).match(pattern)?.sort();
  for (const pattern of [/\S+(?= has the weave\.share-labels label)/g, /\S+(?= mounts \S+ read-write)/g])
    await soon(() => warned(pattern)).toEqual(["stray-docker", "stray-podman"]);
  for (const host of hosts) await lab.client(host).call("DELETE /v1/discovery/{network}", { network: "weave" });
  await sh("h2", "docker rm -f of-attach of-docker stray-docker; podman rm -f -t0 of-podman stray-podman");
});

// test/package/podman.test.ts has systemd and Quadlet.
describe("podman", () => {
  const [client, stranger, server] = ["podman5-client", "podman5-stranger", "podman5-server"];
  const asClient = `-l weave.namespace=podman5 -l app=${client}`;
  const asServer = `-l weave.namespace=podman5 -l app=${server}`;
  const start = (name: string, flags = "") =>
    sh("h2", `podman run -d --network weave --name ${name} ${flags} ${webImage}`);
  const once = (words: string, line: string) =>
    says("h2", `PODMAN_IGNORE_CGROUPSV1_WARNING=1 podman run --rm --network weave ${words} sh -c '${line}'`);
  const inside = async (name: string, line: string) =>
    (await runtimes["podman 5"].exec("h2", name, line)).stdout.trim();
  const addressOf = (name: string) =>
    sh("h2", `podman inspect -f {{.NetworkSettings.Networks.weave.IPAddress}} ${name}`);

  test("a container's first connection waits for its labels, and those of an image select nothing", async () => {
    await start("db", `${asServer} --hostname base`);
    await soon(() => inside(client, get("base"))).toBe("hello");
    expect(await once(`${asClient} ${webImage}`, `wget -qO- ${await addressOf("db")}`)).toBe("hello\n");
    await sh("h2", `podman run --name plain --network none ${webImage} true`);
    await sh("h2", `podman commit -q --change LABEL=app=${client} plain labelled`);
    expect(await once("-l weave.namespace=podman5 labelled", `wget -qO- ${client}; ${get("db")}`)).toMatch(
      /^hello\nfailed\n/,
    );
  });

  test("a container with a wrong label does not start, nor one whose image has a label of weave", async () => {
    await sh("h2", "podman commit -q --change LABEL=weave.namespace=jail plain sly");
    expect(await once("-l weave.namespace=jail sly", "true")).toMatch(
      /image of .* sets the .*weave\.namespace\S* label/,
    );
    expect(await once(`-l weave.rout=default ${webImage}`, "true")).toContain("unknown label weave.rout.");
    expect(await once(`-l weave.name=a..b ${webImage}`, "true")).toContain("a..b");
    const spoofing = "-l weave.egress=192.0.2.1 -l weave.allow-address=10.32.9.1";
    expect(await once(`${spoofing} ${webImage}`, "true")).toContain("Remove weave.allow-address");
    expect(await says("h2", "podman network create -d weave --label weave.namespace=jail jobs")).toContain(
      "weave.namespace has no effect as a network label",
    );
  });

  test("a port that was closed when the router ended opens after its restart", async () => {
    await sh("h2", `podman create --network weave --name late ${asServer} ${webImage}; podman init late`);
    await labKill(lab.name, "h2", "router");
    await sh("h2", "podman start late");
    const address = await addressOf("late");
    expect(await inside(client, get(address))).toBe("failed");
    await labStart(lab.name, "h2");
    await soon(() => inside(client, get("late"))).toBe("hello");
    expect(await inside(stranger, get(address))).toBe("failed");
  });

  describe("rarer", () => {
    const warnings = () => lab.warnings("h2");

    test("only a network with --ipv6 gives IPv6 addresses", async () => {
      await sh("h2", "podman network create -d weave --ipv6 both");
      expect(await sh("h2", `podman run --rm --network both ${webImage} ip address`)).toContain("inet6 fd");
      expect(await inside(client, "ip address")).not.toContain("inet6 fd");
    });

    test("a stopped container keeps its names without an address, and gets its address again", async () => {
      const names = async () =>
        (await lab.client("h2").call("GET /v1/names")).names
          .flatMap(({ name, addresses }) =>
            name.startsWith("rest") ? `${name.split(".")[0]}:${addresses.join()}` : [],
          )
          .toSorted();
      const address = await start("resting", "--network-alias restless").then(() => addressOf("resting"));
      await soon(() => inside(client, get("resting"))).toBe("hello");
      for (const [step, expected] of [
        ["stop -t0 resting", ["resting:", "restless:"]],
        ["start resting", [`resting:${address}`, `restless:${address}`]],
        ["stop -t0 resting; podman rename resting rested", ["rested:", "restless:"]],
        ["rm rested", []],
      ] as const)
        await sh("h2", `podman ${step}`).then(() => soon(names).toEqual(expected));
      await start("resting", "-l app=other");
      await soon(() => inside(client, get("resting"))).toBe("hello");
      expect(await addressOf("resting")).not.toBe(address);
    });

    test("weave status names a container that has podman's DNS server too, and the remedy works", async () => {
      await sh("h2", "podman network create back; podman network create --disable-dns ports");
      await Promise.all([start("published", "--network ports"), start("torn")]);
      await sh("h2", "podman network connect back torn");
      await soon(async () => (await warnings()).match(/\S+(?= may fail to resolve mesh)/g)).toEqual(["torn"]);
      await soon(() => inside("published", get(client))).toBe("hello");
    });

    test("without podman's events a wrong label keeps the port closed, and a container of another storage is refused", async () => {
      await sh(
        "h2",
        `podman --events-backend none run -d --network weave --name wrong -l weave.rout=default ${webImage}`,
      );
      await soon(warnings).toContain("unknown label weave.rout.");
      expect(await inside(client, get(await addressOf("wrong")))).toBe("failed");
      const own = await lab.file(
        "other.conf",
        `[engine]\nstatic_dir = "${directory}/other/libpod"\nvolume_path = "${directory}/other/volumes"\n`,
      );
      const other = `CONTAINERS_CONF_OVERRIDE=${own} podman --root ${directory}/other --runroot /run/other --tmpdir /run/other-tmp`;
      expect(await says("h2", `${other} run --rm --network weave --rootfs ${directory}/root /bin/true`)).toContain(
        "instead of with --root",
      );
    });

    test("a pod has its labels, and the health of its containers", async () => {
      await start("spare", "--network-alias pool");
      await sh(
        "h2",
        `podman pod create --network weave --network-alias pool ${asServer} --name app; podman pod start app`,
      );
      await sh(
        "h2",
        `podman run -d --pod app --name member --health-cmd 'test -e /tmp/ok' --health-retries 1 ${webImage}`,
      );
      await soon(() => inside(client, get("app"))).toBe("hello");
      expect(await inside(stranger, get("app"))).toBe("failed");
      await soon(() => inside(client, lookUp("pool"))).toBe(await addressOf("spare"));
      await sh("h2", "podman exec member touch /tmp/ok; podman healthcheck run member");
      await soon(() => inside(client, `${lookUp("pool")} | wc -w`)).toBe("2");
      await sh("h2", "podman pod rm -f -t0 app");
    });
  });
});
