/** docs/guides/suggest.md for a Compose project on three hosts: suggest, try, apply, and create all containers again. */
import { beforeAll, expect, test } from "vitest";
import { containerLab, soon } from "../support/container-lab.ts";
import { expectShown } from "../support/shown-output.ts";
import { machine, siteAddressOf, siteOf } from "../support/topologies/site.ts";

const lab = containerLab({ hosts: 3, containers: 0 });
const { sh, attempt } = lab;
const [visitor, api, otherSite] = ["198.51.100.7", "203.0.113.9", "203.0.113.10"];
const site = siteOf(lab, [visitor, api, otherSite]);

const hostOf = { web: "h1", app: "h2", db: "h3", idle: "h3" } as const;
type Service = keyof typeof hostOf;
const services = Object.keys(hostOf) as Service[];
const hosts = ["h1", "h2", "h3"];
const seen = ["web app:80", "app db:5432", "app api.example.com:80"];

/** Each service listens on both ports, so only a policy can make a connection fail. */
const composeFile = `services:
${services
  .map(
    (name) => `  ${name}:
    image: busybox
    command: sh -c "httpd -p 5432 -h /www; exec httpd -f -h /www"
    container_name: shop_${name}_\${RELEASE}
    labels: { release: "\${RELEASE}" }
    ports: [${name === "web" ? '"8080:80", "8081:5432"' : ""}]`,
  )
  .join("\n")}
networks:
  default: { name: weave, external: true }
`;

const inDirectory = (script: string) => `cd ${lab.directory}/shop; ${script}`;
const containerOf = (service: string) =>
  `$(docker ps -q --filter label=com.docker.compose.service=${service} --filter label=com.docker.compose.project=shop)`;
const addresses = () => Promise.all(services.map((name) => lab.known("h1", name)));

/** Creates all containers, and waits until each host knows them. Another name gives each a new address. */
async function deploy(release: number): Promise<void> {
  const up = (host: string) => {
    const own = services.filter((name) => hostOf[name] === host).join(" ");
    return sh(host, inDirectory(`RELEASE=${release} /usr/bin/docker-compose up -d -t 0 --force-recreate ${own}`));
  };
  await Promise.all(hosts.map(up));
  for (const name of services)
    for (const host of hosts) await soon(() => lab.known(host, name)).toBe(await lab.known(hostOf[name], name));
}

/** Those of the connections `CLIENT SERVER:PORT` that get an answer. */
async function passing(connections: readonly string[]): Promise<readonly string[]> {
  const outputs = Array.from(
    Map.groupBy(connections, (text) => text.split(" ")[0] as Service),
    ([client, own]) => {
      const tries = own.map((text) => `(timeout 3 wget -qO- ${text.split(" ")[1]} >/dev/null && echo "${text}") &`);
      return sh(hostOf[client], `docker exec ${containerOf(client)} sh -c '${tries.join(" ")} wait'`);
    },
  );
  const answered = (await Promise.all(outputs)).join("\n").split("\n");
  return connections.filter((text) => answered.includes(text));
}

async function visits(port: number): Promise<boolean> {
  const curl = `curl -s --noproxy '*' -m 3 --interface ${visitor} http://${siteAddressOf("h1")}:${port}/`;
  return (await attempt("h1", `nsenter --net=${site.netns()} ${curl}`)).status === 0;
}

/** Docker's release decides on the separator in names, and on whether DNS queries are flows. */
const asInGuide = (output: string) => output.replaceAll(/shop_(\w+)_1/g, "shop-$1-1");
const varying = /(?<= of )\d+/g;

beforeAll(async () => {
  await lab.file("shop/compose.yaml", composeFile);
  await lab.startNameServer({ ...(await lab.newPod()), path: site.netns() }, machine, api);
  const start = async (host: string) => {
    await site.connect(host);
    await sh(host, `ip route add default via ${machine}`);
    await lab.startDocker(host, { nameServer: machine });
  };
  await Promise.all(hosts.map(start));
});

test("the suggestion and the dry run print what the guide shows", async () => {
  await deploy(1);
  // Weave records only the names that its own server resolves. That server is ready once `app` finds a container of another host.
  await soon(() => passing(["app db:5432"])).toHaveLength(1);
  await soon(() => passing(seen)).toEqual(seen);
  await soon(() => visits(8_080)).toBe(true);
  // Neither a ping nor an attempt at a closed port may open anything.
  await sh("h1", `docker exec ${containerOf("web")} sh -c 'ping -c1 -W20 db; ! wget -qO- db:22'`);
  const suggested = async () => sh("h1", inDirectory("weave policy suggest shop >shop.yaml; cat shop.yaml"));
  await expectShown("suggest", "h1# cat shop.yaml", async () => asInGuide(await suggested()), { timeoutMs: 60_000 });
  for (const host of hosts) expect(await suggested()).toMatch(new RegExp(`^# .*${host}.* recorded flows for \\d`, "m"));

  expect(await lab.says("h1", inDirectory("weave apply --dry-run -f shop.yaml"))).toMatch(/would deny 1 of.* icmp /s);
  const tried = await attempt("h1", inDirectory("sed s/5432/5433/ shop.yaml | weave apply --dry-run -f -"));
  expect(tried.status).toBe(1);
  await expectShown("suggest", "h1# weave", async () => asInGuide(tried.stdout), { varying });
  expect((await lab.client("h1").call("GET /v1/policy")).policies).toEqual([]);
});

test("after apply, new containers make each connection that was seen, and no other", async () => {
  expect(await sh("h1", inDirectory("weave apply -f shop.yaml"))).toMatch(/the change denies 1 of.* icmp /s);
  const label = /weave\.egress=(\S+)/.exec(await sh("h1", inDirectory("cat shop.yaml")))?.[1];
  expect(label).toBe("db:5432,api.example.com:80");
  const before = await addresses();
  await deploy(2);
  expect((await addresses()).filter((address) => before.includes(address))).toEqual([]);

  const targets = [...services.flatMap((name) => [`${name}:80`, `${name}:5432`]), "api.example.com:80"];
  const all = services.flatMap((client) =>
    [...targets, "api.example.com:6783", `${otherSite}:80`, `${machine}:80`]
      .filter((target) => !target.startsWith(`${client}:`))
      .map((target) => `${client} ${target}`),
  );
  await soon(() => passing(seen)).toEqual(seen);
  expect((await passing(all)).filter((text) => !seen.includes(text))).toEqual([]);
  await soon(() => visits(8_080)).toBe(true);
  expect(await visits(8_081)).toBe(false);

  const labels = ["com.docker.compose.project=shop", "com.docker.compose.service=app", `weave.egress=${label}`];
  const job = "until timeout 3 wget -qO- db:5432; do sleep 1; done; wget -qO- api.example.com";
  const run = `docker run --rm --network weave -l ${labels.join(" -l ")} busybox timeout 60 sh -c '${job}'`;
  expect(await sh("h2", run), "the label cuts the service off from nothing").toBe(`hello\n${siteAddressOf("h2")}`);

  // The refused attempts change no rule.
  const rules = (text: string) => text.split("\n").filter((line) => !line.startsWith("#"));
  expect(rules(await sh("h1", "weave policy suggest shop"))).toEqual(
    rules(await sh("h1", inDirectory("cat shop.yaml"))),
  );
});

test("a host that does not answer is named, the exit status says so, and the output is still a valid file", async () => {
  expect((await attempt("h1", "weave policy suggest shoq")).status).toBe(4);
  await sh("h3", "weave stop");
  const { status, stdout, stderr } = await attempt("h1", inDirectory("weave policy suggest shop"));
  expect([status, stderr]).toEqual([6, expect.stringContaining("h3 did not respond")]);
  expect(stdout).toMatch(/^# INCOMPLETE: h3 did not respond/m);
  const applied = await sh("h1", `weave apply -f ${await lab.file("partial.yaml", stdout)}`);
  expect(applied).toMatch(/^(~ policy shop\/suggested-|Nothing to change).*not checked: h3 did not respond/ms);
});
