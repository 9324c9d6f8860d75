/**
 * The Debian package and install.sh on Debian 12 and 13: a machine with systemd and without a network installs it, runs it by its
 * hardened units, upgrades it without a lost packet, and purges it without a trace.
 */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { StatusView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import { exitStatuses } from "../../weave-cli/exit-code.ts";
import { programOf } from "../lab/support/mesh-lab.ts";
import { startPing, stopPings } from "../lab/support/traffic/ping-stream.ts";
import {
  buildPackage,
  expectBoringSsl,
  expectInventory,
  newSigningKey,
  publishRelease,
  version,
  withVersion,
} from "./built.ts";
import { repository, serveDownloads } from "./downloads.ts";
import { connect, dockerHostFiles, Machine } from "./machine.ts";
import { othersRemembered } from "./remembered.ts";

const minute = 60_000;
const script = "/packages/releases/latest/download/install.sh";
const next = `${version}.1`;

describe("the Debian package", () => {
  const directory = mkdtempSync(join(tmpdir(), "weave-deb-"));
  const packages = join(directory, "packages");
  const files = join(directory, "files");
  let file = "";

  beforeAll(async () => {
    file = await buildPackage(packages);
    await run("dpkg-deb", ["--raw-extract", file, files], { timeoutMs: minute });
    await run("env", ["--chdir", packages, "apt-get", "download", "texlive-binaries"], { timeoutMs: 5 * minute });
    const key = await newSigningKey();
    await publishRelease(packages, repository, { version, packages: [file], key });
    await publishRelease(packages, repository, { version: next, packages: [await withVersion(file, next)], key });
  }, 15 * minute);
  afterAll(() => rmSync(directory, { recursive: true, force: true }), 5 * minute);

  test("brings manual, completions and units, and of our sources nothing but programs", async () => {
    const { stdout } = await run("dpkg-deb", ["--contents", file], { timeoutMs: minute });
    for (const path of [
      "/usr/bin/weave",
      "/usr/lib/systemd/system/weave.service",
      "/usr/share/man/man1/weave-attach.1.gz",
      "/usr/share/bash-completion/completions/weave",
      "/usr/share/weave/mesh.schema.json",
    ])
      expect(stdout).toContain(`.${path}`);
    expect(stdout).not.toMatch(/\.ts$|\.test\.|\/vitest\//m);
  });

  test("names the source files in a stack trace", async () => {
    const fault = "process.stdout.write = () => { throw new Error('fault') }; require(process.argv[1])";
    const words = ["--eval", fault, join(files, "usr/libexec/weave/weave-cli/main.js"), "version"];
    const { stderr } = await run(process.execPath, words, { acceptStatus: [exitStatuses.fault.status] });
    expect(stderr).toMatch(/\(weave-cli\/output\.ts:\d+:\d+\).*\(weave-cli\/installation\/version\.ts:/s);
  });

  test("lists what is inside, with all licences", () => {
    const about = (name: string) => join(files, "usr/share/doc/weave", name);
    expectInventory(join(files, "usr/libexec/weave"), about("sbom.cdx.json"), about("copyright"));
  });

  test("names the versions of the libraries whose change restarts the datapath process", () => {
    const unit = readFileSync(join(files, "usr/lib/systemd/system/weave-datapath.service"), "utf8");
    expect(unit).toMatch(/^Environment=WEAVE_LIBRARIES=boring\S+@\d\S+,libc6\S+@\d\S+,libsodium\S+@\d\S+$/m);
  });

  test("encrypts with BoringSSL", () => expectBoringSsl(join(files, "usr/libexec/weave")));

  describe.for([12, 13] as const)("on Debian %i", (release) => {
    const names = [`debian${release}-${process.pid}-1`, `debian${release}-${process.pid}-2`] as const;
    const machines: Machine[] = [];
    const addresses = new Map<string, string>();
    const installer = ["sh", script];
    let token = "";
    let said = "";
    /** A member is the container `app` of a machine. */
    const mesh = {
      address: (member: string) => addresses.get(member) ?? "",
      start(member: string, ...command: string[]) {
        const machine = machines.find(({ name }) => name === member) as Machine;
        return programOf(machine.start("ip", "netns", "exec", "app", ...command), member);
      },
    };

    beforeAll(async () => {
      const tree = await dockerHostFiles(release);
      for (const name of names) machines.push(await Machine.boot(name, tree, packages));
      const [first, second] = machines as [Machine, Machine];
      await connect(first, second);
      for (const machine of machines) {
        await serveDownloads(machine, packages);
        // Weave runs without this program; only `purge` uses it.
        await machine.ok("chmod", "0", "/usr/sbin/nft");
        said = await machine.ok(...installer, "--version", version);
      }
      await first.ok("weave", "launch");
      await first.ok("weave", "status", "--ready", "--wait", "60s");
      ({ token } = JSON.parse(await first.ok("weave", "invite", "--json")) as { token: string });
      await second.ok("weave", "join", "--name=office", token);
      for (const machine of machines) {
        await machine.ok("weave", "status", "--ready", "--wait", "60s");
        await machine.ok("ip", "netns", "add", "app");
        addresses.set(machine.name, (await machine.ok("weave", "attach", "app")).trim());
      }
    }, 15 * minute);
    afterAll(async () => {
      for (const machine of machines) await machine.end();
    }, minute);

    test("install.sh reports what it installed, and what comes next", () => {
      expect(said).toContain(`Installed weave ${version}.`);
      expect(said).toContain("weave join TOKEN");
    });

    test.for([
      ["a release that it cannot download", "sh $script --version 9.9.9", 69, "download/v9.9.9"],
      ["a version that is a path", "sh $script --version ../1", 64, "not a valid version"],
      ["a user", "cat $script | setpriv --reuid=65534 sh", 77, "as root"],
      ["a host without apt or dnf", "PATH=/nowhere /bin/sh $script", 69, "archive"],
    ] as const)("install.sh refuses %s", async ([, line, status, text]) => {
      const result = await (machines[0] as Machine).exec("env", `script=${script}`, "sh", "-c", line);
      expect(result).toMatchObject({ status, stderr: expect.stringContaining(text) });
    });

    test("runs as its units allow, and is upgraded without a lost packet", { timeout: 5 * minute }, async () => {
      const ping = await startPing(mesh, ...names);
      for (const machine of machines) {
        const processOf = async (unit: string) => await machine.ok("systemctl", "show", "-p", "MainPID", unit);
        const before = await Promise.all(["weave", "weave-datapath"].map(processOf));
        await othersRemembered(async () => [JSON.parse(await machine.ok("weave", "status", "--json")) as StatusView]);
        expect(await machine.ok(...installer)).toContain(`${next} (was ${version})`);
        expect(await machine.ok(...installer)).toContain(`${next} is already installed`);
        await machine.ok("weave", "status", "--ready", "--wait", "60s");
        const after = await Promise.all(["weave", "weave-datapath"].map(processOf));
        expect(after[0]).not.toBe(before[0]);
        expect(after[1]).toBe(before[1]);
      }
      expect(await stopPings([ping])).toMatchObject([{ lost: [] }]);
    });

    test("shows the token to no user, and needs none at the next boot", { timeout: 5 * minute }, async () => {
      const [, second] = machines as [Machine, Machine];
      const visible = await second.ok("sh", "-c", "ps -eww -o args; systemctl show weave; cat /etc/weave/*");
      expect(visible).toContain("name = office");
      expect(visible).not.toContain(token);
      expect(await second.ok("weave", "stop")).toContain("will start automatically at boot");
      await second.ok("sh", "-c", "rm -r /run/weave && systemctl start multi-user.target");
      await second.ok("weave", "status", "--ready", "--wait", "60s");
      expect(JSON.parse(await second.ok("weave", "status", "--json"))).toMatchObject({ router: { name: "office" } });
      // Containers end with /run/weave.
      await second.ok("weave", "attach", "app");
      await second.ok("ip", "netns", "exec", "app", "ping", "-c1", "-w30", mesh.address(names[0]));
    });

    test("counts a router that waits for its restart as one to stop", { timeout: 5 * minute }, async () => {
      const sh = (line: string) => (machines[1] as Machine).ok("sh", "-ec", line);
      const dropIns = "/run/systemd/system/weave.service.d";
      await sh(`mkdir ${dropIns}; printf '[Service]\\nRestartSec=600' >${dropIns}/slow.conf; systemctl daemon-reload`);
      await sh("systemctl kill -s KILL weave; while systemctl is-active weave; do sleep 0.1; done");
      expect(await sh("weave stop")).toContain("stopped the router");
      await sh(`rm -r ${dropIns}; systemctl daemon-reload; weave launch`);
    });

    test("keeps the host's identity when apt removes it", { timeout: 5 * minute }, async () => {
      const [, second] = machines as [Machine, Machine];
      await second.ok("apt-get", "remove", "--yes", "weave");
      expect(await second.ok("sh", "-c", "ls /usr/bin; ps -eww -o args")).not.toMatch(/^weave$|libexec\/weave/m);
      await second.ok("install", "/usr/bin/true", "/usr/sbin/weave");
      const again = await second.exec(...installer);
      expect(again).toMatchObject({
        status: 0,
        stderr: expect.stringContaining("/usr/sbin/weave is a different program"),
      });
      await second.ok("systemctl", "start", "weave");
      await second.ok("ip", "netns", "exec", "app", "ping", "-c1", "-w60", mesh.address(names[0]));
    });

    test("is purged without a trace", { timeout: 5 * minute }, async () => {
      const [machine] = machines as [Machine];
      expect(await machine.ok("iptables", "-S", "FORWARD")).toContain("weave");
      expect(await machine.ok("docker", "network", "ls")).toContain("weave");
      // A router of a routed mesh leaves this rule behind.
      await machine.ok(..."ip rule add pref 6782 lookup 6783".split(" "));
      await machine.ok("chmod", "755", "/usr/sbin/nft");
      const image = "tar -ch /usr/bin/sleep $(ldd /usr/bin/sleep | grep -o '/[^ ]*') | docker import - sleep";
      await machine.ok("sh", "-c", `${image} && docker run -d --network weave --name tenant sleep /usr/bin/sleep 600`);
      // Without a reset the purge has more to do.
      if (release === 12) expect(await machine.ok("weave", "reset", "--force")).toContain("no longer starts at boot");
      await machine.ok("dpkg", "--purge", "weave");
      // Docker would wait 15 seconds for each call of a missing driver.
      await machine.ok("timeout", "14", "docker", "rm", "-f", "tenant");
      const look = [
        "apt-get clean",
        "dpkg-divert --list",
        "find / -xdev -name '*weave*' -not -path '/proc/*' -not -path '/var/lib/dpkg/*' -not -path '/var/log/*'",
        "ip -o link",
        "ip rule",
        "nft list tables",
        "iptables -S",
        "systemctl list-units --all",
        "docker network ls",
      ].join("; ");
      const left = await machine.ok("sh", "-c", look);
      expect(left).toContain("DOCKER-USER");
      expect(left.split("\n").filter((line) => /weave|WEAVE|veth|678[34]/.test(line))).toEqual([]);
    });

    test("is installed before or after TeX Live, which also has a program weave", async () => {
      const shell = (line: string) => (machines[0] as Machine).ok("sh", "-ec", line);
      const tex = "dpkg --unpack /packages/texlive-binaries_*.deb";
      await shell(`${tex}; cp /usr/bin/weave /tmp/tex; dpkg --install /packages/weave_${version}_*.deb`);
      await shell(`dpkg --purge texlive-binaries; ${tex}; cmp /tmp/tex /usr/bin/weave.distrib`);
      expect(await shell("weave version")).toContain(version);
      await shell("dpkg --remove weave; cmp /tmp/tex /usr/bin/weave");
    });
  });
});
