/** From a denial to a successful retry, with `weave flows --denied` and `weave egress suggest`. */
import { join } from "node:path";
import { beforeAll, expect, onTestFinished, test } from "vitest";
import type { FlowView } from "../../../api/mesh-map.ts";
import { run } from "../../../host/run.ts";
import { networkPolicy, selecting, soon } from "../support/container-lab.ts";
import { egressLab, nameServer, withPrograms } from "../support/policy/egress-lab.ts";
import { expectShown, type Typist } from "../support/shown-output.ts";

const lab = egressLab();
const { sh } = lab;
const search = "--dns-search corp.test --dns-search lab.test";
const flags = `${withPrograms} -v ${lab.directory}/resolvers:/resolvers:ro`;
const start = (name: string, more: string, network = "weave") =>
  sh("h1", `docker run -d --name ${name} --network ${network} ${flags} ${more} busybox`);
const curl = (url: string) => `/usr/bin/curl -sS --noproxy '*' -m 20 ${url}`;
const fetches = async (name: string, url: string) =>
  (await lab.attempt("h1", `docker exec ${name} ${curl(url)}`)).stdout === "hello\n";
const remediesIn = (output: string) => output.split("\n").flatMap((line) => /^ {2}(\S.*)/.exec(line)?.[1] ?? []);
const remediesFor = async (name: string) => remediesIn(await sh("h1", `weave flows --denied ${name}`));

beforeAll(async () => {
  await lab.file("resolvers/README", "");
  const source = join(import.meta.dirname, "../support/dns/resolve.c");
  await run("musl-gcc", ["-static", "-o", join(lab.directory, "resolvers/musl"), source]);
  await run("gcc", ["-o", join(lab.directory, "resolvers/glibc"), source]);
  await lab.startDocker("h1", { nameServer });
});

test("the printed command makes a failed download succeed, for a name and for a port", async () => {
  await start("j7", "-l weave.egress=api.example.com:80");
  await start("j7b", "-l weave.egress=");
  expect(await fetches("j7b", "other.example.org")).toBe(false);
  expect(await sh("h1", "weave flows j7")).toContain("no connections");
  for (const [url, entry] of [
    ["files.example.org", "files.example.org"],
    ["api.example.com:81", "api.example.com:81"],
  ] as const) {
    expect(await fetches("j7", url)).toBe(false);
    const [command = ""] = await remediesFor("j7");
    expect(command).toBe(`weave egress add j7 ${entry}`);
    await sh("h1", command);
    expect(await fetches("j7", url)).toBe(true);
  }
  expect(await remediesFor("j7")).toEqual([
    "the allowlist of j7 now allows api.example.com:81",
    "the allowlist of j7 now allows files.example.org",
  ]);
});

test("each list that denies gets a command, and a removed container's own list gets none", async () => {
  await sh("h1", "docker network create -d weave --ipam-driver weave --label weave.egress=api.example.com ci");
  await start("both", "-l weave.egress=api.example.com", "ci");
  for (const url of ["files.example.org", "198.18.7.7"]) expect(await fetches("both", url)).toBe(false);
  const commands = await remediesFor("both");
  expect(commands.toSorted()).toEqual([
    "weave egress add --network ci 198.18.7.7:80",
    "weave egress add --network ci files.example.org",
    "weave egress add both 198.18.7.7:80",
    "weave egress add both files.example.org",
  ]);
  expect(await sh("h1", "weave egress suggest both")).toBe(
    "api.example.com,198.18.7.7:80,files.example.org\napi.example.com,198.18.7.7:80,files.example.org",
  );
  await sh("h1", commands.join("\n"));
  for (const url of ["files.example.org", "198.18.7.7"]) expect(await fetches("both", url)).toBe(true);

  await lab.attempt(
    "h1",
    `docker run --rm --name once --network ci ${flags} -l weave.egress= busybox ${curl("a.example.org")}`,
  );
  await soon(() => remediesFor("once")).toEqual([
    "once was removed or renamed. If you create it again, add a.example.org to its weave.egress label",
    "weave egress add --network ci a.example.org",
  ]);
});

test.each([
  ["glibc", 1],
  ["glibc", 5],
  ["musl", 1],
  ["musl", 5],
])("%s with ndots:%i shows no search-list noise, and every name that is needed", async (library, ndots) => {
  const name = `${library}${ndots}`;
  const needed = ["example.net", "example.net.example.org", "git.eu.corp.test", "nas.home.arpa"];
  const script = ["api.example.com", ...needed].map((wanted) => `/resolvers/${library} ${wanted}`).join("; ");
  // The container asks at once and exits, so the router must know its search list from the start.
  const options = `${flags} ${search} --dns-option ndots:${ndots} -l weave.egress=api.example.com`;
  await lab.attempt("h1", `docker run --rm --name ${name} --network weave ${options} busybox sh -c '${script}'`);
  const { flows } = await lab.client("h1").call("GET /v1/flows", { ends: [name], denied: true });
  expect(flows.map(({ to }) => String(to.name)).toSorted()).toEqual(needed);
  expect(await sh("h1", `weave egress suggest ${name}`)).toBe(["api.example.com", ...needed].join(","));
});

test("--follow prints earlier denials, and then each new one once, as text and as JSON", async () => {
  await start("watched", "-l weave.egress=api.example.com");
  await fetches("watched", "first.example.org");
  const text = lab.start("h1", "weave", "flows", "--denied", "-f", "watched");
  const json = lab.start("h1", "weave", "flows", "--denied", "--follow", "--json", "watched");
  onTestFinished(async () => {
    await Promise.all([text.stop(), json.stop()]);
  });
  for (const follower of [text, json]) await follower.printed("first.example.org");
  expect(await fetches("watched", "api.example.com")).toBe(true);
  await fetches("watched", "second.example.org");
  for (const follower of [text, json]) await follower.printed(/add watched second\.example\.org.*\n/);
  const commands = ["first", "second"].map((name) => `weave egress add watched ${name}.example.org`);
  // A reading may fall between the queries for IPv4 and IPv6, so only the first name is certain to appear once.
  expect(remediesIn(text.stdout()).slice(0, 2)).toEqual(commands);
  const objects = json
    .stdout()
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as FlowView);
  expect(objects.slice(0, 2).map(({ missing }) => missing?.[0]?.command)).toEqual(commands);
});

test("a recorded container without labels works under the suggested list, which allows nothing else", async () => {
  await start("db", "");
  await sh("h1", "docker exec db httpd -p 5432 -h /www");
  const script = `${curl("api.example.com")} && ${curl("db:5432")} && /resolvers/glibc resolved.example.org >/dev/null`;
  const job = (more: string, last = "true") =>
    lab.attempt(
      "h1",
      `docker run --rm --name recorded --network weave ${flags} ${search} --dns-option ndots:5 ${more} busybox sh -c "${script} && ${last}"`,
    );
  expect((await job("")).status).toBe(0);
  const list = await sh("h1", "weave egress suggest recorded");
  expect(list).toBe("api.example.com:80,db:5432,resolved.example.org");
  const replay = await job(`-l weave.egress=${list}`, curl("other.example.org"));
  expect([replay.stdout, replay.stderr]).toEqual(["hello\nhello\n", expect.stringContaining("other.example.org")]);
  expect(await lab.says("h1", "weave egress suggest nobody")).toContain("nobody");
});

test("a denial by a policy gets the remedy of weave policy explain", async () => {
  await start("shut", "-l app=shut");
  await start("client", "");
  const policy = JSON.stringify(networkPolicy("default/shut", selecting("shut")));
  await sh("h1", `weave apply -f ${await lab.file("shut.json", policy)}`);
  await lab.attempt("h1", "docker exec client nc -w 1 shut 80");
  const [remedy = "none"] = await remediesFor("client");
  expect(await lab.says("h1", "weave policy explain client shut:80")).toContain(`. ${remedy}`);
});

test("the commands print what the guide shows", async () => {
  const type: Typist = ({ command }) => lab.says("h1", `exec 2>&1; ${command}`);
  const runOnce = (name: string, more: string, script: string) =>
    lab.attempt("h1", `docker run --rm --name ${name} ${flags} ${more} busybox sh -c "${script}"`);

  await start("job", "-l 'weave.egress=api.example.com:443,*.example.org'");
  for (const url of ["files.example.net", "api.example.com:81"]) await fetches("job", url);
  await expectShown("egress", "host# weave flows", type);
  await expectShown("egress", "host# weave egress add", type);
  await expectShown("egress", "host# weave egress rm", type);
  await expectShown("egress", "host# weave egress ls", type);

  await runOnce(
    "build",
    "--network weave",
    `${curl("mirror.example.org")}; /resolvers/glibc _http._tcp.deb.example.com`,
  );
  await expectShown("egress", "host# weave egress suggest build", type);
  await runOnce("wary", "--network weave -l weave.egress=api.example.com", curl("files.example.org"));
  await expectShown("egress", "host# weave egress suggest wary", type);

  await runOnce("backup", "--network host -l weave.egress=", "true");
  await expectShown("egress", "host# weave status", type);
});
