/** Pings of 100 packets a second lose nothing while a mesh's password or its admin is replaced. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import { recoveryPhraseFile } from "../../api/paths.ts";
import { passwordFile } from "../../weave-cli/lab/host-process.ts";
import { labFolder } from "../../weave-cli/lab/state.ts";
import { type MeshLab, meshLab, until } from "./mesh-lab.ts";
import { pingAllPairs, stopPings } from "./ping-stream.ts";

const hosts = ["h1", "h2", "h3"];

async function expectNoLoss(lab: MeshLab, what: string, change: () => Promise<void>): Promise<void> {
  // The kernel's timer slows one `ping` down to some 65 packets a second, so each pair of hosts has two.
  const since = performance.now();
  const streams = await pingAllPairs(lab);
  await change();
  // The datapath's tables follow a change within a second.
  await sleep(2_000);
  const counts = await stopPings(streams);
  const sent = counts.reduce((sum, count) => sum + count.sent, 0);
  console.info(`${what}: ${sent} pings between three pairs in ${Math.round(performance.now() - since)} ms`);
  expect(counts.filter(({ lost }) => lost.length > 0)).toEqual([]);
}

describe("a mesh with a password", () => {
  const lab = meshLab({ hosts: 3, password: true });
  const newPassword = "a new password that is long enough";
  const connectionsOf = async (host: string) => (await lab.client(host).call("GET /v1/status")).connections;

  async function setPasswords(host: string, ...lines: string[]): Promise<void> {
    const reads = async () =>
      JSON.stringify(await lab.client(host).call("GET /v1/events/past")).split("passwords-read").length;
    const before = await reads();
    writeFileSync(passwordFile(lab.name, host), `${lines.join("\n")}\n`);
    await until(async () => (await reads()) > before, { what: `${host} to read its passwords`, everyMs: 250 });
  }

  /** Only new handshakes use a password. */
  async function reconnect(host: string): Promise<void> {
    await lab.lab("kill", host);
    await lab.lab("start", host);
    await until(async () => (await connectionsOf(host)).filter(({ state }) => state === "established").length === 2, {
      what: `${host} to connect`,
    });
  }

  test("the password is replaced host by host", async () => {
    const oldPassword = readFileSync(passwordFile(lab.name), "utf8").trim();
    await expectNoLoss(lab, "password", async () => {
      for (const lines of [[newPassword, oldPassword], [newPassword]]) {
        await setPasswords("h3", ...lines);
        await reconnect("h3");
        await Promise.all(["h1", "h2"].map((host) => setPasswords(host, ...lines)));
      }
    });
  });

  test("weave invite refuses, and says how hosts join", async () => {
    const { status, stderr } = await lab.exec("h1", "weave", "invite");
    expect(status).not.toBe(0);
    expect(stderr).toContain("--password-file");
  });
});

describe("a closed mesh", () => {
  const lab = meshLab({ hosts: 3, encrypt: true });

  async function allAgreeOn(states: string): Promise<void> {
    const statesAt = async (host: string) =>
      (await lab.client(host).call("GET /v1/members")).members.map(({ name, state }) => `${name} ${state}`);
    for (const host of hosts)
      await until(async () => (await statesAt(host)).toSorted().join(", ") === states, {
        what: `${host}: ${states}`,
        everyMs: 250,
      });
  }

  test("the admin is replaced", async () => {
    const phraseFile = recoveryPhraseFile(join(labFolder(lab.name), "h1/state"));
    await expectNoLoss(lab, "admin", async () => {
      await lab.ok("h2", "weave", "recover", "--dismiss=h1", `--phrase-file=${phraseFile}`);
      await allAgreeOn("h1 member, h2 admin, h3 member");
    });
  });
});
