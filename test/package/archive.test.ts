/** The archive: unpacked into an arbitrary directory, and installed, upgraded and removed as docs/guides/install.md says. */
import { globSync, mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import type { StatusView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import type { LabView } from "../../weave-cli/lab/list.ts";
import { meshLab, until } from "../lab/support/mesh-lab.ts";
import { startPing, stopPings } from "../lab/support/traffic/ping-stream.ts";
import { buildPackage, convertPackage, expectBoringSsl, expectInventory } from "./built.ts";
import { stepsOf } from "./first-day/reader.ts";
import { dockerHostFiles, Machine } from "./machine.ts";
import { othersRemembered } from "./remembered.ts";

const minute = 60_000;

describe("the archive", () => {
  const directory = mkdtempSync(join(tmpdir(), "weave-archive-"));
  const packages = join(directory, "packages");
  const installed = join(directory, "weave");
  const weave = join(installed, "weave");
  const unpack = () => run("tar", ["-xzf", file, "-C", directory], { timeoutMs: 5 * minute });
  let file = "";

  beforeAll(async () => {
    mkdirSync(packages);
    file = await convertPackage(await buildPackage(packages), "archive");
    await unpack();
  }, 15 * minute);
  afterAll(() => rmSync(directory, { recursive: true, force: true }), 5 * minute);

  test("has one directory, which only root can change, and no sources", async () => {
    const { stdout } = await run("tar", ["-tvzf", file], { timeoutMs: minute });
    const entries = stdout.trim().split("\n");
    expect(entries.filter((entry) => !/^[d-]rw.r-.r-. 0\/0 .* weave\//.test(entry))).toEqual([]);
    expect(globSync("**/*.ts", { cwd: installed })).toEqual([]);
    expect((await run(weave, ["--help"])).stdout).toContain("weave join TOKEN");
  });

  test("lists what is inside, with all licences", () => {
    expectInventory(installed, join(installed, "sbom.cdx.json"), join(installed, "copyright"));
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
      await unpack();
      await othersRemembered(async () => [await status()]);
      await lab.ok("h1", "sh", "-c", "kill -KILL $(cat /run/weave/router.pid)");
      await until(async () => (await router().catch(() => before)) !== before, { what: "the new router" });
      expect(await stopPings([ping])).toMatchObject([{ lost: [] }]);
    });
  });

  test("installs its units and podman's driver at the launch, is upgraded, and goes without a trace", {
    timeout: 25 * minute,
  }, async () => {
    const machine = await Machine.boot(`archive-${process.pid}`, await dockerHostFiles(13), packages);
    onTestFinished(() => machine.end(), 5 * minute);
    const shell = (line: string) => machine.ok("sh", "-ec", `cd /packages; ${line}`);
    const router = async () => (JSON.parse(await shell("weave status --json")) as StatusView).router;
    const follow = async (heading: string) => {
      for (const { command } of stepsOf("install", heading)) await shell(command);
    };
    await shell("apt-get install --yes --no-install-recommends iproute2 iputils-ping libatomic1 procps");
    await follow("The archive");
    expect(await shell("weave launch --mtu 12 || systemctl is-enabled weave || true")).toBe("disabled\n");
    await shell("weave launch --mtu 1300; systemctl is-enabled weave; /usr/local/libexec/netavark/weave info");
    const datapath = await shell("systemctl show -p MainPID weave-datapath");
    await shell(`weave host rename ${(await router()).id} office; weave set --conn-limit 50`);
    expect(await shell("weave set --open 2>&1 || true")).toContain("previous settings");
    expect(await router()).toMatchObject({ name: "office", mtu: 1300, encryption: true });
    expect(await shell("systemctl show -p MainPID weave-datapath")).toBe(datapath);

    const { id } = await router();
    const address = (await shell("ip netns add one; weave attach one")).trim();
    await shell("weave expose; echo '# from an older version' >>/etc/systemd/system/weave.service");
    await follow("Upgrade the archive");
    expect(await router()).toMatchObject({ id, name: "office", mtu: 1300 });
    expect(await shell("systemctl cat weave")).not.toContain("from an older version");
    await shell(`ping -c1 -w30 ${address}`);

    await follow("Remove the archive");
    expect(await shell("find /etc /opt /usr/local -name '*weave*' -not -type d")).toBe("");
  });

  test("brings up a lab", async () => {
    const name = `archive-${process.pid}`;
    const lab = async (...words: string[]) =>
      (await run(weave, ["lab", ...words, "--name", name], { timeoutMs: 2 * minute })).stdout;
    try {
      const { hosts } = JSON.parse(await lab("up", "--hosts", "2", "--json")) as LabView;
      expect(hosts.map(({ state }) => state)).toEqual(["up", "up"]);
      await lab("ping");
    } finally {
      await lab("down");
    }
  });
});
