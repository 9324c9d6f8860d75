/** The output in the guides whose situation no other test builds. The tests of each lab build on one another. */
import { readFileSync } from "node:fs";
import { beforeAll, describe, expect, test } from "vitest";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { pathOfGuide } from "../../guides.ts";
import { blocksOf } from "../../markdown.ts";
import { type ContainerLab, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { expectShown } from "../support/shown-output.ts";

/** Types a guide's commands in the lab's directory, and replaces TOKEN with the last token that was printed. */
function typistIn(lab: ContainerLab, hostOfPrompt: Readonly<Record<string, string>> = {}) {
  let token = "";
  return async ({ host, command }: { readonly host: string; readonly command: string }) => {
    const script = `exec 2>&1; cd ${lab.directory}; ${command.replace("TOKEN", token)}`;
    const output = await lab.says(hostOfPrompt[host] ?? host, script);
    token = /weave join (weave-\S+)/.exec(output)?.[1] ?? token;
    return output;
  };
}

/** Starts a container on h2 and on h3, and traffic between them. */
async function startTraffic(lab: ContainerLab): Promise<void> {
  const [client, server] = [await lab.attach("h2"), await lab.attach("h3")];
  await lab.reaches(client, server.address);
  lab.start(client, "ping", "-q", "-i0.2", server.address);
}

describe("servers in a cloud", () => {
  const lab = containerLab({ hosts: 3, bare: { layouts: { h2: "cloud", h3: "cloud" } } });
  const type = typistIn(lab);

  test("join and use their private network, as the guide shows", async () => {
    await lab.sh("h1", "weave launch");
    await expectShown("clouds", "h1# weave invite", type);
    await expectShown("clouds", "h2# weave join", type);
    await expectShown("clouds", "h3# weave join", type);
    await startTraffic(lab);
    await soon(() => lab.sh("h2", "weave status")).toContain("172.31.0.3:6783");
    await expectShown("clouds", "h2# weave status", type, { timeoutMs: 60_000 });
    await expectShown("clouds", "h2# weave trace", type, { timeoutMs: 60_000 });
  });

  test("take the fast path, as the guide shows", async () => {
    for (const host of ["h2", "h3"]) await lab.sh(host, "weave set --fast-path trusted=172.31.0.0/16");
    await soon(() => lab.sh("h3", "weave status")).toContain("172.31.0.2:6784");
    await expectShown("clouds", "h3# weave status", type, { timeoutMs: 60_000 });
  });
});

describe("virtual machines on a laptop", () => {
  const lab = containerLab({ hosts: 3, bare: { layouts: { h1: "vagrant", h2: "vagrant", h3: "vagrant" } } });
  const type = typistIn(lab);

  test("join and talk directly, as the guide shows", async () => {
    await lab.sh("h1", "weave launch");
    await expectShown("laptop-lab", "h1# weave invite", type);
    await expectShown("laptop-lab", "h2# weave join", type);
    await expectShown("laptop-lab", "h3# weave join", type);
    await startTraffic(lab);
    await soon(() => lab.sh("h2", "weave status")).toContain("192.168.56.3:6783");
    await expectShown("laptop-lab", "h2# weave trace", type);
  });

  test("add a LAN port, as the guide shows", async () => {
    await lab.sh("h3", "ip link del eth1; ip link add eth1 type veth peer name switch; ip link set switch up");
    await expectShown("lan", "plant# weave lan add", ({ command }) => type({ host: "h3", command }));
  });
});

describe("a home, a server, an office and a friend", () => {
  const [home, vps, office, friend] = ["h1", "h2", "h3", "h4"] as const;
  const lab = containerLab({ hosts: 4, bare: {} });
  const type = typistIn(lab, { home, vps, office, friend, laptop: friend });
  const run = (host: string, script: string) => lab.sh(host, `cd ${lab.directory}; ${script}`);
  const settled = () => lab.settled(home, vps, office, friend);
  const meshFile = blocksOf(readFileSync(pathOfGuide("mesh-file"), "utf8"))[0]?.text ?? "";
  const inContainer = (name: string, command: string) => `nsenter --net=${lab.directory}/${name} ${command}`;
  const serve = (name: string, port: number) =>
    lab.start(home, ...inContainer(name, `busybox httpd -f -p ${port}`).split(" "));

  /** Attaches a namespace that has this name in weave's output. Returns its address. */
  const attach = (host: string, name: string, flags = "") =>
    run(host, `touch ${name}; unshare --net=${name} true; weave attach --name ${name} ${flags} $PWD/${name}`);

  async function join(host: string, name: string, flags = ""): Promise<void> {
    await type({ host: home, command: `weave invite ${flags}` });
    expect(await type({ host, command: `weave join --name ${name} TOKEN && echo joined` })).toMatch(/joined\n$/);
  }

  beforeAll(async () => {
    await run(home, "weave launch --name home");
    await lab.client(home).call("POST /v1/networks", { name: "shared" });
    await join(vps, "vps");
    await join(office, "office");
    await join(friend, "friend", "--network shared");
    await run(vps, "ip link add wg0 up type veth; ip address add 10.98.0.1/24 dev wg0");
    await attach(home, "web");
    serve("web", 80);
    await settled();
  });

  test("prepare machines, as the guide shows", () => expectShown("prepared-machines", "laptop# weave prepare", type));

  test("open the map, as the guide shows", () =>
    expectShown("map", "vps# weave map", async (step) =>
      (await type(step)).replace(/(?<=#link=)\S+/, "...").replace(`@${vps}`, "@vps"),
    ));

  test("see the friend's limit, as the guide shows", () => expectShown("share", "friend# weave status", type));

  test("apply a mesh file, as the guide shows", async () => {
    await lab.file("mesh.yaml", meshFile.replace("confinement", "confinment"));
    await expectShown("mesh-file", "office# weave apply", type);
    await lab.file("mesh.yaml", meshFile);
    await expectShown("mesh-file", "vps# weave apply", type);
    await expectShown("mesh-file", "home# weave apply", type);
    await run(home, "weave apply -f mesh.yaml --trust vps --trust office --trust friend");
    await run(office, "weave apply -f mesh.yaml");
    await settled();
    await expectShown("publish", "vps# weave publish ls", type);
  });

  test("find a mistyped port, as the guide shows", async () => {
    const inShop = (service: string) => `--namespace shop --label com.docker.compose.service=${service}`;
    await attach(home, "shop-site-1", inShop("site"));
    const db = await attach(home, "shop-db-1", inShop("db"));
    serve("shop-db-1", 6379);
    await soon(() => run(home, inContainer("shop-site-1", `busybox nc -w 1 ${db} 6379 </dev/null`))).toBe("");
    await lab.file("mesh.yaml", meshFile.replace("6379", "6380").replace("8080:80", "8080:443"));
    await expectShown("mesh-file", "home# weave diff", type, { varying: /(?<= of )\d+/g });
  });

  test("explain and refuse policies, as the guide shows", async () => {
    await attach(home, "client");
    for (const name of ["blue", "green"]) await attach(home, name, `--service api --label app=${name}`);
    await lab.apply(networkPolicy("default/green", selecting("green")));
    await settled();
    await expectShown("policy", "home# weave policy explain", type);
    const policy = blocksOf(readFileSync(pathOfGuide("policy"), "utf8")).find(({ language }) => language === "yaml");
    await lab.file("mistake.yaml", policy?.text.replace(/port: \d+/, "port: ") ?? "");
    await expectShown("policy", "home# weave apply", type);
  });

  test("restrict a network, as the guide shows", async () => {
    await lab.client(home).call("POST /v1/networks", { name: "ci" });
    await expectShown("egress", "home# weave egress add", type);
  });

  test("learn which hosts do not enforce a change, as the guide shows", async () => {
    await labKill(lab.name, friend, "host");
    const isReachable = async () =>
      (await lab.client(home).call("GET /v1/status")).peers.find(({ name }) => name === "friend")?.reachable === true;
    await soon(isReachable).toBe(false);
    await lab.file("cache.yaml", JSON.stringify(networkPolicy("default/cache", selecting("blue"))));
    await labKill(lab.name, office, "router");
    await expectShown("enforcement", "home# weave apply", type);
  });
});
