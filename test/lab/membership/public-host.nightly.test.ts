/** A new host replaces the only public host, which was the admin, as docs/guides/members.md describes. The others are behind NATs that permit no direct path. */
import { beforeAll, expect, test } from "vitest";
import { meshLab, until } from "../support/mesh-lab.ts";

const lab = meshLab({ hosts: 4, containers: 0, words: ["--nat=h2=port-restricted,h3=symmetric"] });
const [home, office] = ["h2", "h3"];
const weave = (host: string, ...words: string[]) => lab.ok(host, "weave", ...words);

async function invite(...words: string[]): Promise<{ readonly token: string; readonly warning: string }> {
  const { stdout, stderr } = await lab.exec(home, "weave", "invite", ...words);
  return { token: /weave join (\S+)/.exec(stdout)?.[1] ?? expect.fail(stderr), warning: stderr };
}

/** The host dies without a word to the others, and an empty machine gets its address. */
async function lose(host: string): Promise<void> {
  await lab.lab("kill", host);
  await weave(host, "reset", "--force");
}

async function expectConnectedTo(name: string): Promise<void> {
  for (const host of [home, office]) {
    const status = () => lab.client(host).call("GET /v1/status");
    const isConnected = async () =>
      (await status()).connections.some((one) => one.name === name && one.state === "established");
    await until(isConnected, { what: `${host} to connect to ${name}`, everyMs: 250 });
    expect(await weave(host, "status")).not.toMatch(/invitation|admit/);
  }
}

beforeAll(async () => {
  await weave("h4", "reset");
  await weave("h1", "host", "rm", "h4");
  for (const host of [home, office]) await weave(host, "forget", "10.99.0.4");
  const phrase = await lab.ok("h1", "cat", "/var/lib/weave/recovery-phrase");
  await lose("h1");
  await lab.ok(home, "sh", "-c", 'echo "$0" | weave admin add && echo "$0" | weave host rm h1', phrase);
});

test("a token without the new host's address has a warning", async () => {
  expect((await invite()).warning).toMatch(/only 192\.168\.1\.2:6783.*weave invite --connect ADDRESS/s);
});

test("the new host has the old address, and a member that does not know it dials first", async () => {
  const { token } = await invite("--connect=10.99.0.1");
  await lab.lab("cut", "h1", home);
  const joining = lab.start("h1", "weave", "join", "--name=second", token);
  const wasDialled = async () =>
    (
      await lab.exec(
        "h1",
        "grep",
        "-c",
        "10.99.0.3.*admission-pending.*\\|invitation-invalid",
        "/var/log/weave/router.log",
      )
    ).stdout;
  const before = Number(await wasDialled());
  await until(async () => Number(await wasDialled()) >= before + 2, { what: "office to dial twice", everyMs: 250 });
  await lab.lab("heal", "h1", home);
  expect(await joining.ended, joining.stderr()).toBe(0);
  await expectConnectedTo("second");
});

test("the admin names a member that it does not reach, which needs the new address too", async () => {
  await lose("h1");
  await weave(home, "host", "rm", "second");
  const isCutOff = async () =>
    (await lab.client(home).call("GET /v1/members")).members.some((one) => one.name === office && !one.reachable);
  await until(isCutOff, { what: "the admin to miss the office", everyMs: 250, timeoutMs: 120_000 });
  const { token, warning } = await invite("--connect=10.99.0.4");
  expect(warning).toMatch(/cannot reach h3\..*weave connect 10\.99\.0\.4/);
  await weave("h4", "join", "--name=third", token);
  expect(await weave(office, "connect", "10.99.0.4")).toBe("connected to 10.99.0.4\n");
  await expectConnectedTo("third");
});

test("then the tokens of the admin behind the NAT lead to the public host", async () => {
  const { token, warning } = await invite();
  expect(warning).toBe("");
  await weave("h1", "join", "--name=fourth", token);
});
