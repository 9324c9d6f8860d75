/** The npm package: `npm install -g FILE` into an empty prefix, then the command from there. */
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { StatusView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import type { LabView } from "../../weave-cli/lab/list.ts";
import { meshLab, until } from "../lab/mesh-lab.ts";
import { startPing, stopPings } from "../lab/ping-stream.ts";
import { buildPackage, expectBoringSsl, expectInventory } from "./built.ts";
import { dockerHostFiles, Machine } from "./machine.ts";
import { othersRemembered } from "./remembered.ts";

const minute = 60_000;

describe("the npm package", () => {
  const folder = mkdtempSync(join(tmpdir(), "weave-npm-"));
  const prefix = join(folder, "prefix");
  const installed = join(prefix, "lib/node_modules/weave");
  const weave = join(prefix, "bin/weave");
  const npm = (...words: string[]) =>
    run("npm", [...words, "--global", "--prefix", prefix, "--no-audit", "--no-fund"], { timeoutMs: 5 * minute });
  let file = "";
  let said = "";

  beforeAll(async () => {
    file = await buildPackage("npm", join(folder, "first"));
    const { stdout, stderr } = await npm("install", file);
    said = stdout + stderr;
  }, 15 * minute);
  afterAll(() => rmSync(folder, { recursive: true, force: true }), 5 * minute);

  test("is installed without a warning, a script, or sources that Node would refuse", async () => {
    expect(said).toContain("added 2 packages");
    expect(said).not.toMatch(/warn/i);
    expect(globSync("{*,!(node_modules)/**/*}.ts", { cwd: installed })).toEqual([]);
    expect((await run(weave, ["--help"])).stdout).toContain("weave join TOKEN");
  });

  test("lists what is inside, with all licences", async () => {
    await run("tar", ["-xzf", file, "-C", folder]);
    const part = (name: string) => join(folder, "package", name);
    expectInventory(part(""), part("sbom.cdx.json"), part("third-party-licenses.txt"));
  });

  test("encrypts with BoringSSL", () => expectBoringSsl(installed));

  describe("in hosts", () => {
    const lab = meshLab({ hosts: 2, launchers: () => ({ h1: weave, h2: weave }) });

    const status = () => lab.json<StatusView>("h1", "status");
    const router = async () => (await status()).router.pid;

    test("launches a router, and is upgraded without a lost packet", { timeout: 5 * minute }, async () => {
      await lab.lab("kill", "h1");
      await lab.ok("h1", "weave", "launch", "h2");
      const before = await router();
      expect(await lab.ok("h1", "cat", `/proc/${before}/cmdline`)).toContain(installed);
      const ping = await startPing(lab, "h1c1", "h2c1");
      await npm("install", file);
      await othersRemembered(async () => [await status()]);
      await lab.ok("h1", "sh", "-c", "kill -KILL $(cat /run/weave/router.pid)");
      await until(async () => (await router().catch(() => before)) !== before, { what: "the new router" });
      expect(await stopPings([ping])).toMatchObject([{ lost: [] }]);
    });
  });

  test("installs its units and podman's driver at the launch, and removes them at a reset", {
    timeout: 25 * minute,
  }, async () => {
    const machine = await Machine.boot(`npm-${process.pid}`, await dockerHostFiles(13), prefix);
    const shell = (line: string) => machine.ok("sh", "-ec", `PATH=$PATH:/packages/bin; ${line}`);
    const router = async () => (JSON.parse(await shell("weave status --json")) as StatusView).router;
    try {
      await shell(
        `apt-get install --yes --no-install-recommends ${readFileSync("deploy/image/packages", "utf8").replaceAll("\n", " ")}`,
      );
      expect(await shell("weave launch --mtu 12 || systemctl is-enabled weave || true")).toBe("disabled\n");
      await shell("weave launch --mtu 1300; systemctl is-enabled weave; /usr/local/libexec/netavark/weave info");
      const datapath = await shell("systemctl show -p MainPID weave-datapath");
      await shell(`weave host rename ${(await router()).id} office; weave set conn-limit=50`);
      expect(await shell("weave set open=true 2>&1 || true")).toContain("previous settings");
      expect(await router()).toMatchObject({ name: "office", mtu: 1300, encryption: true });
      expect(await shell("systemctl show -p MainPID weave-datapath")).toBe(datapath);
      await shell("weave reset --force");
      expect(await shell("find /etc /usr/local -name '*weave*' -not -type d")).toBe("");
    } finally {
      await machine.end();
    }
  });

  test("brings up a lab, and goes without a trace", async () => {
    const name = `npm-${process.pid}`;
    const lab = async (...words: string[]) =>
      (await run(weave, ["lab", ...words, "--name", name], { timeoutMs: 2 * minute })).stdout;
    try {
      const { hosts } = JSON.parse(await lab("up", "--hosts", "2", "--json")) as LabView;
      expect(hosts.map(({ state }) => state)).toEqual(["up", "up"]);
      await lab("ping");
    } finally {
      await lab("down");
    }
    await npm("uninstall", "weave");
    expect(globSync("**/*weave*", { cwd: prefix })).toEqual([]);
  });
});
