/** docs/guides/compose.md as a reader follows it, with its own files and lines, on two hosts that were launched after Docker. */
import { readFileSync } from "node:fs";
import { beforeAll, describe, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { blocksOf } from "../../markdown.ts";
import { containerLab, networkPolicy, soon } from "../support/container-lab.ts";
import { dockerClient, dockerRelease, egressAddressOf } from "../support/runtimes/docker-host.ts";

const hosts = ["h1", "h2"] as const;
const lookUp = (name: string) => `nslookup -type=a ${name} | sed -n "3,\\$s/^Address: //p"`;
const get = (address: string) => `timeout 2 wget -qO- ${address} || echo failed`;

describe("the guide", () => {
  const lab = containerLab({ hosts: 2, bare: {} });
  const { sh } = lab;
  const guide = blocksOf(readFileSync(new URL("../../../docs/guides/compose.md", import.meta.url), "utf8"));
  const [file = "", start, move, separateFile = "", separateStart, fixedFile = "", fixedStart] = guide.map(
    ({ text }) => text,
  );
  /** Debian 12 has no `docker compose`. */
  const type = (host: string, project: string, line: string) =>
    sh(host, `cd ${lab.directory}/${project}; ${line.replace("docker compose", "/usr/bin/docker-compose")}`);
  const running = async (host: string) =>
    (await lab.client(host).call("GET /v1/names")).names.filter(({ addresses }) => addresses.length > 0);

  /** Returns the last line's output. */
  async function follow(project: string, block = ""): Promise<string> {
    let printed = "";
    for (const [, host, line = ""] of block.matchAll(/^host(\d)# (.*)$/gm)) {
      printed = await type(`h${host}`, project, line);
      // A reader needs longer to reach the other host.
      const known = (one: string) =>
        running(one).then((all) =>
          all
            .map(({ addresses }) => addresses[0] ?? "")
            .toSorted()
            .join(),
        );
      await soon(async () => (await known("h1")) === (await known("h2"))).toBe(true);
    }
    return printed;
  }

  beforeAll(async () => {
    await lab.file("shop/compose.yaml", file);
    await lab.file(
      "store/compose.yaml",
      separateFile.replace(/(?= {4}image)/g, dockerRelease < 28 ? "    dns: 169.254.67.83\n" : ""),
    );
    // This mesh has another range.
    await lab.file("fixed/compose.yaml", fixedFile.replaceAll("10.38.", "10.48."));
    await Promise.all(hosts.map((host) => lab.startDocker(host)));
  });

  test("Docker has the network as soon as weave launch returns, and the output names the next step", async () => {
    // Only the first host knows the range.
    const launched = await sh("h1", "weave launch --ipalloc-range=10.48.0.0/16; docker network inspect weave");
    expect(launched).toMatch(/weave invite.*--network weave/s);
    const joining = /weave join \S+/.exec(await sh("h1", "weave invite"))?.[0];
    expect(await sh("h2", `${joining}; docker network inspect weave`)).toMatch(
      /--network weave.*"Subnet": "10\.48\.0\.0\/16"/s,
    );
  });

  test("a service is found from the other host, also after it has moved, and one has a fixed address", async () => {
    expect(await follow("shop", start)).toContain("hello");
    await follow("shop", move);
    expect(await type("h1", "shop", "docker compose run --rm client")).toContain("hello");
    expect(await follow("fixed", fixedStart)).toContain("hello");
  });

  test("a re-created service keeps its address, unless a policy selects the label that changed", async () => {
    const up = async (labels: object) => {
      const services = { site: { image: "nginx", stop_signal: "SIGKILL", labels } };
      const networks = { default: { name: "weave", external: true } };
      await lab.file("blog/compose.yaml", JSON.stringify({ services, networks }));
      // Compose 2 creates the new container under a temporary name, and Compose 1 gives that name to the old one.
      const compose = dockerRelease < 26 ? "/usr/bin/docker-compose" : "docker compose";
      const id = await sh("h1", `cd ${lab.directory}/blog; ${compose} up -d >&2; ${compose} ps -q site`);
      return sh("h1", `docker inspect -f {{.NetworkSettings.Networks.weave.IPAddress}} ${id}`);
    };
    const first = await up({ tier: "a", version: "1" });
    await lab.apply(networkPolicy("blog/open", { podSelector: { matchLabels: { tier: "a" } }, ingress: [{}] }));
    await lab.settled();
    expect(await up({ tier: "a", version: "2", "traefik.enable": "true" })).toBe(first);
    expect(await lab.addressChanges("h1")).toBe("");

    const second = await up({ tier: "b", version: "2" });
    expect(second).not.toBe(first);
    const notice = new RegExp(
      `container blog.site.1 changed from ${first} to ${second}, because .*\\(tier\\)\\. Reload`,
    );
    await soon(() => sh("h1", "weave status --json")).toMatch(notice);
    expect(await lab.warnings("h1")).not.toContain("changed from");
    await labKill(lab.name, "h1", "router");
    await labStart(lab.name, "h1");
    expect((await sh("h1", "weave status --ready --wait 60s; weave status")).replace(/\s+/g, " ")).toMatch(notice);
    await sh("h1", "docker rm -f $(docker ps -q --filter name=blog)");
    expect(await lab.addressChanges("h1")).toBe("");
  });

  test("two networks across two hosts are isolated as Docker's own", async () => {
    expect(await follow("store", separateStart)).toContain("hello");
    await follow("store", "host2# docker compose -p other up -d db");
    const addressOf = async (name: string, network: string) =>
      (await running("h1")).find((one) => one.name === `${name}.weave.internal` && one.network === network)
        ?.addresses[0] ?? "";
    await soon(() => addressOf("db", "other_back")).not.toBe("");
    const [front, db, otherDb] = [
      await addressOf("api", "store_front"),
      await addressOf("db", "store_back"),
      await addressOf("db", "other_back"),
    ];
    /** In a new container, so that the first query counts. */
    const inService = async (host: string, project: string, service: string, ...script: string[]) =>
      (
        await type(host, "store", `docker compose -p ${project} run --rm -T ${service} sh -c '${script.join("; ")}'`)
      ).split("\n");
    // Its address on Docker's gateway bridge, which the containers of all networks share.
    const egressAddress = await type("h2", "store", egressAddressOf("$(docker compose -p store ps -q db)"));
    expect(await inService("h2", "store", "client", lookUp("api"), lookUp("db"), get(db), get(egressAddress))).toEqual([
      front,
      "failed",
      "failed",
    ]);
    expect(await inService("h1", "store", "api", lookUp("db"), "wget -qO- db")).toEqual([db, "hello"]);
    expect(await inService("h1", "other", "api", lookUp("db"), get(db))).toEqual([otherDb, "failed"]);

    // It keeps a route to the DNS server, whichever network it leaves.
    const api = await type("h1", "store", "docker compose -p store ps -q api");
    for (const step of ["disconnect store_back", "connect store_back", "disconnect store_front"])
      await sh("h1", `docker network ${step} ${api}`);
    expect(await sh("h1", `docker exec ${api} sh -c '${lookUp("db")}'`)).toBe(db);
  });

  test.for([
    ["h2", "true"],
    ["h1", "weave stop"],
  ] as const)("weave reset on %s, after %s, removes Docker's networks and the plugin", async ([host, before]) => {
    await sh(host, "docker run -d --name tenant --network weave busybox");
    await expect(sh(host, "weave reset")).rejects.toThrow(/exit status 5/);
    expect(await sh(host, `${before}; weave reset --force`)).toContain("removed Docker network store_back");
    expect(await sh(host, "docker network ls; ls /etc/docker/plugins; nft list tables; ip rule")).not.toMatch(
      /weave|\b6784\b/,
    );
    // Docker would wait 15 seconds for each call of a missing driver.
    await sh(host, `timeout 14 ${dockerClient} rm -f tenant`);
  });
});
