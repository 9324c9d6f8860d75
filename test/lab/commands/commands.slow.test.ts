/**
 * Every command of `weave` on a lab of 2 hosts, as users type it: its effect, its output as text and as JSON, and its
 * exit status. h1's router is launched by the command itself, so it has the supervisor that a host without systemd has.
 */

import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import type { ContainerView, DetachedView } from "../../../api/containers.ts";
import type { Problem } from "../../../api/error.ts";
import { launchOptions } from "../../../api/launch-options.ts";
import type { ReportView } from "../../../api/report.ts";
import type { StatusView, TargetView } from "../../../api/status.ts";
import { slowDown } from "../../../base/testing/slow-down.ts";
import { readText } from "../../../host/files/text-file.ts";
import { netnsOfName } from "../../../host/netns.ts";
import { type RunResult, run } from "../../../host/run.ts";
import { exitStatuses } from "../../../weave-cli/exit-code.ts";
import { labRun } from "../../../weave-cli/lab/exec.ts";
import { awaitRouter, processesOf, startLabRouter } from "../../../weave-cli/lab/host-process.ts";
import { commandLineOf, recordOf, withDescendants } from "../../../weave-cli/lab/process.ts";
import { hostNamed, type LabHost, readLab } from "../../../weave-cli/lab/state.ts";
import { isAlive } from "../../../weave-cli/service/processes.ts";
import { othersRemembered } from "../../package/remembered.ts";
import { makeAdmin } from "../support/admin.ts";
import { meshLab, until, weave } from "../support/mesh-lab.ts";
import { stepsOn } from "../support/steps.ts";
import { startPing, stopPings } from "../support/traffic/ping-stream.ts";

const mesh = meshLab({ hosts: 2, containers: 1 });
const blue = `wt-host-${process.pid}-blue`;
let h1: LabHost;

beforeAll(async () => {
  h1 = hostNamed(await readLab(mesh.name), "h1");
  await run("ip", ["netns", "add", blue]);
  // The mesh outlives the reset of h1. Each launch would remind of the phrase's file.
  await makeAdmin(mesh, "h2");
  await mesh.ok("h1", "rm", "/var/lib/weave/recovery-phrase");
});

afterAll(() => run("ip", ["netns", "del", blue], { acceptStatus: [0, 1] }));

const inside = (member: string, command: string, ...args: string[]) =>
  labRun({ lab: mesh.name, member, command, args }, { timeoutMs: 90_000 });
const on = (host: string, ...words: string[]): Promise<RunResult> => inside(host, "weave", ...words);
/** Standard output of a command that must succeed with nothing but progress on its standard error. */
const done = async (...words: string[]) => {
  const { status, stdout, stderr } = await on("h1", ...words);
  const messages = stderr.replace(/^weave: the router is still starting after .*\n/gm, "");
  expect({ words, status, messages }).toEqual({ words, status: 0, messages: "" });
  return stdout;
};
const json = async <Answer>(...words: string[]) => JSON.parse(await done(...words, "--json")) as Answer;
/** A command that must fail: with this status and code, in words and as a problem. */
const fails = async (status: number, code: string, ...words: string[]) => {
  const text = await on("h1", ...words);
  const problem = await on("h1", ...words, "--json");
  expect({ words, status: text.status, stdout: text.stdout }).toEqual({ words, status, stdout: "" });
  expect(text.stderr).toMatch(/^weave: /);
  expect(text.stderr).toContain(`(${code})`);
  expect({ words, status: problem.status }).toEqual({ words, status });
  const { code: said, detail } = JSON.parse(problem.stderr) as Problem;
  expect({ said, shown: text.stderr.includes(detail) }).toEqual({ said: code, shown: true });
  expect(JSON.parse(problem.stderr)).not.toHaveProperty("status");
  return detail;
};
const statusOf = async (host: string, ...words: string[]) => (await on(host, ...words)).status;
const statusOfH1 = () => mesh.client("h1").call("GET /v1/status");
const awaitH2 = () => until(async () => (await stepsOn(mesh).connectionOf("h1", "h2")) ?? false, { what: "h2" });
const stored = async () => (await inside("h1", "cat", "/etc/weave/weave.conf")).stdout;
const links = async () => (await inside("h1", "ip", "-brief", "link")).stdout;
const hangs = async (netns: string, name = "ethwe") =>
  (await run("ip", ["-n", netns, "link", "show", "dev", name], { acceptStatus: [0, 1] })).status === 0;
/** Ends h1's router, suspends its datapath process, and returns the id of that process. */
async function leaveHungDatapath(): Promise<number> {
  const pid = await until(async () => (await statusOfH1()).datapath.pid ?? false, { what: "a datapath" });
  const { router } = await statusOfH1();
  process.kill(router.pid, "SIGTERM");
  await until(async () => !isAlive(router.pid), { what: "the router's end" });
  process.kill(pid, "SIGSTOP");
  return pid;
}

describe("help", async () => {
  const { stdout } = await run(weave, ["--help-all"]);
  const commands = [...stdout.matchAll(/^ {2}([a-z][a-z-]*) /gm)]
    .map(([, name]) => name as string)
    .filter((name) => name !== "weave" && name !== "help");

  test("weave lists its commands and exit statuses", () => {
    expect(commands.length).toBeGreaterThan(15);
    for (const { status, meaning } of Object.values(exitStatuses)) expect(stdout).toContain(`${status}  ${meaning}`);
  });

  test("weave --help begins with the five commands of the README", async () => {
    const linesIn = (text: string) => [...text.matchAll(/^ *(host\d# [^#\n]*)/gm)].map(([, line]) => line?.trim());
    const readme = await readFile(new URL("../../../README.md", import.meta.url), "utf8");
    const first = linesIn(stdout.slice(0, stdout.indexOf("Usage:")));
    expect(first).toHaveLength(5);
    expect(linesIn(readme.slice(readme.indexOf("## On real hosts")))).toEqual(first);
  });

  test.for(commands)("weave %s --help shows an example, and --json or subcommands", async (name) => {
    const help = (await run(weave, [name, "--help"])).stdout;
    expect(help).toMatch(new RegExp(`^Usage: weave ${name}`));
    expect(help).toMatch(new RegExp(`Examples:\\n {2}weave ${name}`));
    expect(help).toMatch(/--json|^Commands:/m);
    if (name !== "launch") return;
    expect(help.match(/^ {2}--(?!json|help)/gm)).toHaveLength(6);
    const all = (await run(weave, [name, "--help-all"])).stdout;
    for (const option of launchOptions) expect(all.includes(`--${option.name}`), option.name).toBe(!option.isHidden);
  });

  test("no command, or none that exists, is a wrong command line", async () => {
    expect((await run(weave, [], { acceptStatus: [2] })).status).toBe(2);
    const { status, stderr } = await run(weave, ["nonsense"], { acceptStatus: [2] });
    expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining("nonsense") });
  });
});

describe("launch", () => {
  test("says that a router runs already", async () => {
    expect(await on("h1", "launch")).toMatchObject({
      status: 0,
      stderr: expect.stringContaining("is already running with these"),
    });
    expect(await fails(3, "ROUTER_ALREADY_RUNNING", "launch", "--relay=off")).toContain("weave stop");
    // The lab launched it with --foreground.
    expect(await statusOf("h1", "set", "--relay=off")).toBe(9);
    expect(await statusOf("h1", "restart")).toBe(9);
    for (const [line, level] of [
      ["set --log-level warn", "warn"],
      ["set --log-level debug", "debug"],
      ["unset log-level", "info"],
    ] as const) {
      expect(await done(...line.split(" "))).toContain("not stored");
      expect((await json<ReportView>("report")).options["logLevel"]).toBe(level);
    }
  });

  test("names the flag that is wrong, and leaves nothing running", async () => {
    await done("stop");
    await fails(2, "CONFIG_INVALID", "launch", "--mtu=12");
    const wrong: (readonly [string, RegExp])[] = [
      ["--ipalloc-range=10.0.0.0/40", /--ipalloc-range: 10.0.0.0\/40 /],
      ["--password-file=/nowhere", /--password-file: .*\/nowhere/],
      ["--no-such-flag", /no-such-flag/],
      ["not a host", /"not a host"/],
    ];
    for (const [word, said] of wrong) {
      const { status, stderr } = await on("h1", "launch", word);
      expect({ word, status, stderr }).toEqual({ word, status: 2, stderr: expect.stringMatching(said) });
    }
    const leftOver =
      existsSync(join(h1.directory, "run/supervisor.pid")) || existsSync(join(h1.directory, "run/weave.sock"));
    expect(leftOver).toBe(false);
    const forgetful = await inside("h1", "env", "WEAVE_PASSWORD=secret", "weave", "launch");
    expect(forgetful).toMatchObject({ status: 2, stderr: expect.stringContaining("--password-file") });
    const proxied = ["HTTPS_PROXY=http://me:secret@proxy:3128", "weave", "launch", "--proxy=env", "--mtu=12"];
    expect((await inside("h1", "env", ...proxied)).status).toBe(2);
    expect((await inside("h1", "grep", "-rls", "me:secret", "/etc/weave", "/run/weave")).stdout).toBe("");
    expect(await stored()).toBe("");
  });

  test("says why it cannot become ready", async () => {
    const listener = mesh.start("h1", process.execPath, "-e", "require('net').createServer().listen(6783)");
    const isHeld = async () => (await inside("h1", "ss", "-Hltn", "sport = :6783")).stdout !== "";
    await until(isHeld, { what: "the listener" });
    const { status, stderr } = await on("h1", "launch", "h2");
    expect({ status, stderr }).toEqual({ status: 9, stderr: expect.stringContaining("6783") });
    await listener.stop();
    await until(async () => !(await isHeld()), { what: "an end of it" });
    // As in a container without --privileged: no container could be attached.
    const readOnly = "mount --bind /proc/sys /proc/sys && mount -o remount,bind,ro /proc/sys";
    const refused = await inside("h1", "unshare", "--mount", "sh", "-c", `${readOnly} && weave launch h2`);
    expect(refused).toMatchObject({ status: 9, stderr: expect.stringMatching(/is missing \/proc\/sys .*remount,rw/) });
  });

  test("two at once: one router, and the other launch is told so instead of taking it for its own", async () => {
    const launches = await Promise.all([on("h1", "launch", "h2"), on("h1", "launch", "h2")]);
    expect(launches.map(({ status, stderr }) => `${status} ${stderr}`).toSorted()).toEqual([
      "0 ",
      expect.stringMatching(/^3 .*ROUTER_ALREADY_RUNNING/),
    ]);
    await done("stop");
  });

  describe("on an overloaded machine", () => {
    const idleMsMax = 4_000;
    const supervisorFile = () => join(h1.directory, "run/supervisor.pid");

    /** Starts the router as `weave launch`, `weave join` and `weave set` do, but with a shorter limit. */
    async function start() {
      const module = (name: string) => `await import("${join(weave, "../weave-cli/service", name)}")`;
      const script = `const { startRouter } = ${module("router-service.ts")};
        const { readSettings } = ${module("stored-settings.ts")};
        await startRouter({ configuration: readSettings(), arguments: [] }, ${idleMsMax});`;
      // Not `node -e`, because the router inherits Node's options.
      const file = join(h1.directory, "start.mjs");
      await writeFile(file, script);
      const command = mesh.start("h1", process.execPath, file);
      const findRouter = async () => {
        const supervisor = await recordOf(Number(readText(supervisorFile())));
        return supervisor && (await withDescendants([supervisor]))[1]?.pid;
      };
      return { command, router: await until(findRouter, { what: "the router's process", everyMs: 10 }) };
    }

    test("a slow router gets far longer than the limit, and the user sees its progress", async () => {
      const { command, router } = await start();
      await slowDown(router, idleMsMax / 8, 2.5 * idleMsMax);
      expect([await command.ended, command.stderr()]).toEqual([
        0,
        expect.stringMatching(/starting after \d\d s: it is/),
      ]);
      expect((await statusOfH1()).router.pid).toBe(router);
      await done("stop");
    });

    test("a router that is stuck is ended, and the error says what to do", async () => {
      const { command, router } = await start();
      process.kill(router, "SIGSTOP");
      expect(await command.ended).toBe(1);
      expect(command.stderr()).toMatch(/made no progress for 4 s while .* weave logs.*run the command again/);
      expect(isAlive(router)).toBe(false);
      await done("stop");
    });

    test("the same holds for the router of a lab host", async () => {
      const start = async () => {
        await startLabRouter(await readLab(mesh.name), h1);
        const isRouter = async ({ pid }: { pid: number }) => (await commandLineOf(pid)).join().includes("router/main");
        return until(
          async () => {
            for (const found of await processesOf(h1, "router")) if (await isRouter(found)) return found.pid;
            return undefined;
          },
          { what: "the router's process", everyMs: 10 },
        );
      };
      const router = await start();
      const ready = async () => awaitRouter(await readLab(mesh.name), h1, idleMsMax);
      process.kill(router, "SIGSTOP");
      await expect(ready()).rejects.toThrow("made no progress for 4 s");
      await Promise.all([ready(), slowDown(router, idleMsMax / 8, 2 * idleMsMax)]);
      await done("stop");
    });
  });

  test("the removal of the package ends a router and a datapath process that hang", async () => {
    await done("launch", "h2");
    await done("status", "--wait=30s");
    const { router, datapath } = await statusOfH1();
    const pids = [router.pid, datapath.pid ?? expect.fail("no datapath process")];
    for (const pid of pids) process.kill(pid, "SIGSTOP");
    const removal = await inside("h1", "sh", join(weave, "../deploy/debian/prerm"), "remove");
    expect(removal.stderr).toBe("weave: warning: killing the router, because it is not responding\n");
    await until(async () => !pids.some(isAlive), { what: "their end" });
  });

  test("a stop fails if it cannot stop the datapath process", async () => {
    await done("launch", "h2");
    await leaveHungDatapath();
    // No signal leaves a PID namespace.
    const failed = await inside("h1", "unshare", "--pid", "--fork", "--mount-proc", "weave", "stop");
    expect(failed.stderr).toContain("cannot stop the datapath process");
    expect(failed.status).not.toBe(0);
    expect(await done("stop")).toContain("the router was not running; stopped its datapath process");
  });

  test("returns when the router is ready, and its supervisor starts it again", async () => {
    const launched = await json<StatusView>("launch", "h2");
    expect(launched.router).toMatchObject({ name: "h1", encryption: true, port: 6783, mtu: 1376 });
    await done("host", "rename", "h1", "first");
    const { router } = await statusOfH1();
    expect(router.pid).toBe(launched.router.pid);
    process.kill(router.pid, "SIGKILL");
    const { router: again } = await until(() => statusOfH1().catch(() => undefined), {
      what: "the supervisor to start the router again",
    });
    expect(again).toMatchObject({ name: "first", id: router.id });
    expect(again.pid).not.toBe(router.pid);
  });

  test("doctor finds a router whose supervisor has ended, and a launch starts another", async () => {
    const supervisor = async () => Number(await readFile(join(h1.directory, "run/supervisor.pid"), "utf8"));
    process.kill(await supervisor(), "SIGKILL");
    expect((await on("h1", "doctor")).stdout).toContain("WARN  supervisor");
    expect(await statusOf("h1", "launch")).toBe(0);
    expect(isAlive(await supervisor())).toBe(true);
  });
});

describe("connect and forget", () => {
  const targets = async () => (await json<TargetView[]>("status", "targets")).map(({ target }) => target).toSorted();

  test("change what the router keeps trying", async () => {
    expect(await on("h1", "connect", "10.99.0.77", "10.99.0.78:7000")).toMatchObject({
      status: 0,
      stdout: "",
      stderr: expect.stringContaining("10.99.0.78:7000 is not connected yet; the router will keep trying"),
    });
    expect(await targets()).toEqual(["10.99.0.77", "10.99.0.78:7000", "h2"]);
    expect(await mesh.ok("h1", "weave", "connect", "--replace", "h2", "10.99.0.77")).toBe(
      "connected to h2\nremoved target 10.99.0.78:7000\n",
    );
    expect(await targets()).toEqual(["10.99.0.77", "h2"]);
    expect(await json("forget", "10.99.0.77")).toEqual({ changed: true });
    expect(await targets()).toEqual(["h2"]);
    await fails(2, "CONFIG_INVALID", "connect", "no host!");
    expect(await fails(4, "PEER_UNKNOWN", "forget", "h9")).toContain("no host or target is named h9");
    expect(await fails(4, "PEER_UNKNOWN", "forget", "10.0.0.77", "h9")).toContain("nothing was changed");
  });
});

describe("attach, ps and detach", () => {
  const shown = async (id: string) => (await json<ContainerView[]>("ps", id))[0];

  test("a namespace by name, path, and process get an address; repeating changes nothing", async () => {
    const address = (await done("attach", blue)).trim();
    expect(address).toMatch(/^10\.\d+\.\d+\.\d+$/);
    expect(await hangs(blue)).toBe(true);
    expect((await done("attach", blue)).trim()).toBe(address);
    const byPath = await json<ContainerView>("attach", netnsOfName(blue));
    expect(byPath).toMatchObject({ id: blue, interface: "ethwe", addresses: [`${address}/13`] });
    expect(byPath).toEqual({ ...(await shown(blue)), changed: false, warnings: [] });
    expect(await done("ps", blue)).toMatch(new RegExp(`^CONTAINER .*\\n${blue} +weave +ethwe +${address}/13`));
    expect((await done("detach", blue)).trim()).toBe(address);
    expect(await hangs(blue)).toBe(false);
    await fails(4, "CONTAINER_UNKNOWN", "ps", blue);

    const sleeper = mesh.start("h1", "unshare", "--net", "sh", "-c", "echo $$; exec sleep 1000");
    await sleeper.printed(/\d+\n/);
    const pid = sleeper.stdout().trim();
    expect((await done("attach", pid)).trim()).toMatch(/^10\.\d+\.\d+\.\d+$/);
    expect((await inside("h1", "nsenter", "--net", "-t", pid, "ip", "link", "show", "ethwe")).status).toBe(0);
    expect((await json<DetachedView>("detach", pid)).released.length).toBe(1);
    await sleeper.stop();
  });

  test("addresses as they are asked for: exactly, of a subnet, of the range, of the user's own", async () => {
    const addressRequests = ["10.33.7.7/24", "ip:10.33.7.8/24", "net:10.34.1.0/24", "net:default", "192.168.77.1/24"];
    const attached = await json<ContainerView>("attach", ...addressRequests, "--interface", "mesh0", blue);
    expect(attached).toMatchObject({ interface: "mesh0" });
    const [exact, prefixed, ofSubnet, ofRange, own] = attached.addresses;
    expect([exact, prefixed, own]).toEqual(["10.33.7.7/24", "10.33.7.8/24", "192.168.77.1/24"]);
    expect(ofSubnet).toMatch(/^10\.34\.1\.\d+\/24$/);
    expect(ofRange).toMatch(/^10\.\d+\.\d+\.\d+\/13$/);
    const inContainer = (await run("ip", ["-n", blue, "-brief", "-4", "address", "show", "dev", "mesh0"])).stdout;
    for (const address of attached.addresses) expect(inContainer).toContain(address);
    // Another host cannot take an address that is in use.
    const taken = await on("h2", "attach", "10.33.7.7/24", mesh.view().hosts[1]?.containers[0]?.netns ?? "");
    expect({ status: taken.status, said: taken.stderr }).toEqual({
      status: 5,
      said: expect.stringContaining("10.33.7.7"),
    });
    await fails(4, "CONTAINER_UNKNOWN", "detach", "--interface", "other0", blue);
    expect((await done("detach", "--interface", "mesh0", blue)).trim().split("\n").length).toBe(5);
    expect(await hangs(blue, "mesh0")).toBe(false);
  });

  test("what cannot be attached is refused in words", async () => {
    await fails(4, "HOST_CONTAINER_UNKNOWN", "attach", "no-such-container");
    await fails(2, "ADDRESS_INVALID", "attach", "10.2.1.3", blue);
    await fails(2, "ADDRESS_INVALID", "attach", "10.2.1.3/24");
    expect(await statusOf("h1", "attach")).toBe(2);
    expect(await json("detach", blue)).toMatchObject({ changed: false });
    expect(await fails(5, "HOST_CONTAINER_IN_HOST_NETWORK", "attach", "/proc/self/ns/net")).toContain("host");
  });
});

describe("status, report, logs and version", () => {
  test("each view is text for people, and the same part of the whole as JSON", async () => {
    await awaitH2();
    const whole = await json<StatusView>("status");
    const text = await done("status");
    expect(text).toMatch(/^first is ready .*range 10\.32\.0\.0\/13/);
    expect(text).toMatch(/^h2 .* direct /m);
    expect(await done("host", "ls")).toMatch(new RegExp(`^first +${whole.router.id} +admin`, "m"));
    const views: Readonly<Record<string, readonly string[]>> = {
      peers: ["first", "h2", "10.99.0.2"],
      connections: ["10.99.0.2", "established", "encrypted", "h2"],
      targets: ["h2"],
      ipam: ["10.32.0.0/13", "first", "h2", "% of the range"],
      datapath: ["h2"],
    };
    for (const [name, facts] of Object.entries(views)) {
      const [shown, part] = await Promise.all([done("status", name), json<object>("status", name)]);
      for (const fact of facts) expect(shown).toContain(fact);
      const expected = whole[name as keyof StatusView] as object;
      expect(Array.isArray(part)).toBe(Array.isArray(expected));
      if (!Array.isArray(part)) expect(Object.keys(part)).toEqual(Object.keys(expected));
    }
    await fails(2, "API_REQUEST_INVALID", "status", "weather");
  });

  test("a report holds all of it, and no secret", async () => {
    const report = JSON.parse(await done("report", "--json")) as ReportView;
    expect(report.status.router.name).toBe("first");
    expect(report.options["password"]).toBe(false);
    expect(report.containers.length).toBe(1);
    expect(Object.keys(report.events)).toContain("connection-up");
    expect(report.host.cpus).toBeGreaterThan(0);
  });

  test("the log is text, JSON lines, its end, or what follows", async () => {
    expect(await done("logs")).toMatch(/^\d{4}-\d\d-\d\d .*launch/m);
    expect((await done("logs", "-n", "2")).trim().split("\n").length).toBe(2);
    const lines = (await done("logs", "-n", "3", "--json")).trim().split("\n");
    for (const line of lines)
      expect(JSON.parse(line)).toMatchObject({ time: expect.any(Number), msg: expect.any(String) });
    const follower = mesh.start("h1", "weave", "logs", "-f", "-n", "1");
    await follower.printed("\n");
    expect(await statusOf("h2", "stop")).toBe(0);
    await follower.printed("connection-down");
    await follower.stop();
    expect(await statusOf("h2", "launch", "h1")).toBe(0);
  });

  test("a reader that has read enough ends what follows, and is no fault", async () => {
    for (const words of ["logs -f", "status --json"]) {
      const { status, stderr } = await inside("h1", "bash", "-o", "pipefail", "-c", `weave ${words} | true`);
      expect([words, status, stderr]).toEqual([words, 0, ""]);
    }
  });

  test("versions of command and router", async () => {
    const { version } = JSON.parse(await readFile(new URL("../../../package.json", import.meta.url), "utf8")) as {
      version: string;
    };
    expect(await json("version")).toEqual({ command: version, router: version });
    expect(await done("version")).toContain(`weave router ${version}`);
  });
});

describe("set", () => {
  const router = async () => (await statusOfH1()).router;
  const limit = async () => (await router()).connectionLimit;

  test("changes an option while traffic continues, and keeps the old settings if the router refuses", async () => {
    await mesh.ok("h1", "sh", "-c", "echo '# mine' >>/etc/weave/weave.conf");
    await mesh.ok("h1c1", "ping", "-c1", "-w30", mesh.address("h2c1"));
    await othersRemembered(async () => [await statusOfH1()]);
    const ping = await startPing(mesh, "h1c1", "h2c1");
    const usual = await limit();
    expect(await json("set", "--conn-limit=70")).toEqual({ changed: true, restarted: true });
    const [{ pid }, text] = [await router(), await stored()];
    expect(await limit()).toBe(70);
    expect(text).toMatch(/^conn-limit = 70$/m);
    expect(text).toMatch(/^# mine$/m);
    expect(await done("set")).toMatch(/^conn-limit +70 /m);

    for (const wrong of [
      "--mtu=12",
      "--name=second",
      "--identity=keep",
      "--state-dir=/var/lib/weave/other",
      "relay=off",
    ])
      expect(await statusOf("h1", "set", wrong), wrong).toBe(2);
    expect((await router()).pid).toBe(pid);
    // Only the router knows that its mesh is encrypted.
    const refused = await on("h1", "set", "--conn-limit=90", "--open");
    expect(refused).toMatchObject({ status: 2, stderr: expect.stringContaining("previous settings") });
    expect([await limit(), await stored()]).toEqual([70, text]);

    await json("unset", "conn-limit");
    expect(await limit()).toBe(usual);
    expect(await stopPings([ping])).toMatchObject([{ lost: [] }]);
  });

  test("a new log level is stored, and takes effect without a restart", async () => {
    const level = async () => (await json<ReportView>("report")).options["logLevel"];
    const { pid } = await router();
    expect(await json("set", "--log-level", "debug")).toEqual({ changed: true, restarted: false });
    expect(await json("set", "--log-level", "debug")).toEqual({ changed: false, restarted: false });
    expect([await level(), await stored()]).toEqual(["debug", expect.stringContaining("log-level = debug")]);
    expect(await json("unset", "log-level")).toEqual({ changed: true, restarted: false });
    expect([await level(), (await router()).pid]).toEqual(["info", pid]);
  });

  test("restart reads weave.conf while traffic continues, and leaves the router alone if the file is invalid", async () => {
    const [before, text] = [await statusOfH1(), await stored()];
    const ping = await startPing(mesh, "h1c1", "h2c1");
    await mesh.ok("h1", "sh", "-c", "echo 'conn-limit = 1' >>/etc/weave/weave.conf");
    await fails(2, "CONFIG_INVALID", "restart");
    expect((await router()).pid).toBe(before.router.pid);

    await mesh.ok("h1", "sed", "-i", "s/^conn-limit = 1$/conn-limit = 60/", "/etc/weave/weave.conf");
    await mesh.ok("h1", "sh", "-c", "echo 'state-dir = /var/lib/weave/other' >>/etc/weave/weave.conf");
    await fails(2, "CONFIG_INVALID", "restart");
    expect((await router()).pid).toBe(before.router.pid);

    await mesh.ok("h1", "sed", "-i", "/^state-dir = .*other$/d", "/etc/weave/weave.conf");
    expect(await json("restart")).toEqual({ changed: true, restarted: true });
    expect(await statusOf("h1", "status", "--ready")).toBe(0);
    expect([await limit(), (await statusOfH1()).datapath.pid]).toEqual([60, before.datapath.pid]);
    expect(await stopPings([ping])).toMatchObject([{ lost: [] }]);
    await json("unset", "conn-limit");
    expect(await stored()).toBe(text);
  });

  test("restart replaces a router that hangs", { timeout: 120_000 }, async () => {
    const { pid } = await router();
    process.kill(pid, "SIGSTOP");
    expect(await on("h1", "restart")).toMatchObject({
      status: 0,
      stderr: expect.stringContaining("killing the router"),
    });
    expect((await router()).pid).not.toBe(pid);
  });
});

describe("stop, launch and reset", () => {
  const address = async () => (await json<ContainerView[]>("ps")).find(({ id }) => id === blue)?.addresses;

  test("stop keeps bridge, containers' interfaces and state: the next launch has the same addresses", async () => {
    await done("attach", blue);
    const before = await address();
    expect(before?.length).toBe(1);
    const { router } = await statusOfH1();
    expect(await json("stop")).toEqual({ changed: true, startsAtBoot: false });
    expect(await recordOf(router.pid)).toBeUndefined();
    expect(await links()).toMatch(/^weave .*\n(.*\n)*vethwe/m);
    expect(await hangs(blue)).toBe(true);
    await fails(7, "API_UNREACHABLE", "status");
    await fails(7, "API_UNREACHABLE", "attach", blue);
    expect(await json("version")).toMatchObject({ router: null });
    expect(await done("stop")).toBe("the router was not running\nit will not start at boot\n");
    await fails(7, "ROUTER_NOT_RUNNING", "reset");
    await fails(7, "ROUTER_NOT_RUNNING", "restart");

    const elsewhere = "echo last words >/etc/weave/log; echo log-file = /etc/weave/log >/etc/weave/weave.conf";
    await inside("h1", "sh", "-c", elsewhere);
    expect(await done("logs")).toBe("last words\n");
    await inside("h1", "rm", "/etc/weave/log");

    // After a downgrade, each error names a command that works.
    await inside("h1", "sh", "-c", "printf 'motd = hi\\nlog-level = chatty\\nsafe = 1\\n' >/etc/weave/weave.conf");
    const adviceOf = async (...words: string[]) =>
      /run: weave ([a-z -]+)/.exec((await on("h1", ...words)).stderr)?.[1]?.trim() ?? "";
    const first = await adviceOf("launch");
    expect(first).toBe("unset motd safe");
    const second = await adviceOf(...first.split(" "));
    expect(second).toBe("unset log-level");
    await done(...second.split(" "));
    expect([await stored(), await adviceOf("status")]).toEqual(["", ""]);

    // The configuration file supplies the options that no flag sets.
    await inside("h1", "sh", "-c", "printf 'mtu = 1200\\nconn-limit = 70\\npeers = h2\\n' >/etc/weave/weave.conf");
    const launched = await json<StatusView>("launch", "--conn-limit=80");
    expect(launched.router.connectionLimit).toBe(80);
    expect(launched.router).toMatchObject({ id: router.id, name: router.name, mtu: 1200 });
    expect(launched.targets.map(({ target }) => target)).toEqual(["h2"]);
    expect(await address()).toEqual(before);
    expect((await done("attach", blue)).trim()).toBe(before?.[0]?.split("/")[0]);
  });

  test("reset hands the addresses over and leaves no trace", async () => {
    expect(await on("h1", "reset")).toMatchObject({ status: 5, stderr: expect.stringContaining(blue) });
    await awaitH2();
    expect(await json("reset", "--force")).toMatchObject({ wasRunning: true });
    expect(await links()).not.toMatch(/weave|vethwe/);
    expect(await hangs(blue)).toBe(false);
    expect((await inside("h1", "nft", "list", "ruleset")).stdout.trim()).toBe("");
    expect((await inside("h1", "ls", "-A", "/var/lib/weave")).stdout).toBe("");
    // The lock file stays, or two launches could lock two different files.
    expect((await inside("h1", "ls", "-A", "/run/weave")).stdout).toBe("launch.lock\n");
    const heir = await until(
      async () => {
        const { owners } = (await mesh.client("h2").call("GET /v1/status")).ipam;
        return owners.length === 1 && owners[0];
      },
      { what: "h2 to own everything" },
    );
    expect(heir).toMatchObject({ self: true, share: 1 });
    expect(await json("reset", "--force")).toMatchObject({ wasRunning: false });
    // As new: another identity, and the mesh's ring.
    const launched = await mesh.json<StatusView>("h1", "join", await stepsOn(mesh).invite("h2"));
    expect(launched.router).toMatchObject({ name: "h1", mtu: 1376 });
    expect((await done("attach", blue)).trim()).toMatch(/^10\.\d+\.\d+\.\d+$/);
  });

  test("a launch warns of a password file that every user may read, and goes on", async () => {
    await on("h1", "reset", "--force");
    await inside(
      "h1",
      "sh",
      "-c",
      "head -c 32 /dev/urandom | base64 >/etc/weave/password && chmod 644 /etc/weave/password",
    );
    const { status, stderr } = await on("h1", "launch", "--password-file=/etc/weave/password");
    expect({ status, stderr }).toEqual({ status: 0, stderr: expect.stringContaining("chmod o= /etc/weave/password") });
    expect((await statusOfH1()).router.warnings).toHaveLength(1);
  });

  test("a reset fails if the datapath process survives, and the next one ends it", async () => {
    const pid = await leaveHungDatapath();
    // No signal leaves a PID namespace.
    const failed = await inside("h1", "unshare", "--pid", "--fork", "--mount-proc", "weave", "reset", "--force");
    expect(failed.stderr).toMatch(/datapath process is still running.*RESET_INCOMPLETE/);
    await json("reset", "--force");
    await until(async () => !isAlive(pid), { what: "its end" });
  });
});
