/** The command's arguments; the units by systemd's own check. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { installation } from "../host/program.ts";
import { closing } from "./lab-command/lab-demo.ts";
import { flagsOf } from "./launch/flags.ts";
import { assertNoSwitchValueIn, assertOneAdmissionOption } from "./launch/launch.ts";
import { targetsOf } from "./membership/connect.ts";
import { unitTexts } from "./service/systemd.ts";

test("a host is forgotten by the target as given, by id and by name, and one that is not dialled is an error", () => {
  const connection = (remote: string, name: string, outbound = true) => ({
    remote,
    name,
    id: `02:0${name.slice(1)}`,
    outbound,
  });
  const status = {
    router: { port: 6783 },
    targets: ["db.example", "10.0.0.2", "10.0.0.3:7000", "[fd00::3]:7000"].map((target) => ({ target })),
    connections: [
      connection("10.0.0.2:6783", "h2"),
      connection("10.0.0.3:7000", "h3"),
      connection("10.0.0.9:41", "h4", false),
    ],
    peers: [
      { key: "2", id: "02:02", name: "h2", underlay: null },
      { key: "3", id: "02:03", name: "h3", underlay: "[fd00::3]:7000" },
      ...["02:05", "02:06"].map((id) => ({ key: id, id, name: "twice", underlay: null })),
    ],
  } as never;
  expect(targetsOf("db.example", status)).toEqual(["db.example"]);
  for (const same of ["h2", "H2", "10.0.0.2:6783"]) expect(targetsOf(same, status)).toEqual(["10.0.0.2"]);
  expect(targetsOf("h3", status)).toEqual(["10.0.0.3:7000", "[fd00::3]:7000"]);
  expect(() => targetsOf("twice", status)).toThrow(/02:05 .*02:06/);
  expect(targetsOf("10.0.0.77", status)).toEqual([]);
  for (const unknown of ["h4", "h9", "", "10.0.0.3"])
    expect(() => targetsOf(unknown, status)).toThrow(expect.objectContaining({ code: "PEER_UNKNOWN" }));
});

test("the hints after weave lab name a command that the shell finds", () => {
  const text = closing({ name: "x", keep: true, map: false, json: false });
  const [, command = ""] = /^ {2}(?:sudo )?(\S+) lab down --name x/m.exec(text) ?? [];
  expect(spawnSync("sh", ["-c", `command -v ${command}`]).status).toBe(0);
});

test("a launch neither ignores a token, nor deletes an identity without a means to rejoin the mesh", () => {
  const check = (options: Record<string, unknown>, stored: string) => () =>
    assertOneAdmissionOption(flagsOf(options), stored);
  expect(check({ join: "TOKEN", open: true }, "")).toThrow("--open");
  expect(check({ join: "TOKEN", open: false }, "")).not.toThrow();
  expect(check({ identity: "new" }, "")).toThrow("requires a token");
  expect(check({ identity: "new" }, "open = false")).toThrow("requires a token");
  expect(check({ identity: "new" }, "join = /deleted/token")).toThrow("requires a token");
  expect(check({ identity: "new", join: "TOKEN" }, "")).not.toThrow();
  expect(check({ identity: "new" }, "password-file = /etc/weave/password")).not.toThrow();
});

test("a token's file may have a relative path, and a damaged token is not taken for one", () => {
  const joinOf = (join: string) => flagsOf({ join }).get("join");
  // The tests run in the repository's root, which has a Makefile.
  for (const file of ["a.admin", "mesh/workers", "Makefile"]) expect(joinOf(file)).toBe(`${process.cwd()}/${file}`);
  for (const kept of ["/etc/weave/token", "weave-CiAbc", "weave-CiAbc.", "eave-CiAbc", ""])
    expect(joinOf(kept)).toBe(kept);
});

test("a value after a switch is not taken for a peer", () => {
  expect(() => assertNoSwitchValueIn(["off"], flagsOf({ flows: true }))).toThrow("--no-flows");
  expect(() => assertNoSwitchValueIn(["office"], flagsOf({ flows: true }))).not.toThrow();
});

test("the units pass systemd's own check, and are as closed as it can be", ({ skip }) => {
  if (spawnSync("systemd-analyze", ["--version"]).status !== 0) skip();
  const directory = mkdtempSync(`${tmpdir()}/weave-units-`);
  const texts = unitTexts(installation);
  for (const [unit, text] of texts) writeFileSync(`${directory}/${unit}`, text);
  /** systemd's exposure score, of 100. The router needs its rights; the datapath process drops its own at the start. */
  const exposureMax: Readonly<Record<string, number>> = { "weave.service": 55, "weave-datapath.service": 40 };
  for (const unit of texts.keys()) {
    const verified = spawnSync("systemd-analyze", ["verify", "--man=no", `${directory}/${unit}`], { encoding: "utf8" });
    expect(verified.stderr.split("\n").filter((line) => line.includes(unit))).toEqual([]);
    const security = spawnSync(
      "systemd-analyze",
      ["security", "--offline=yes", `--threshold=${exposureMax[unit]}`, `${directory}/${unit}`],
      { encoding: "utf8" },
    );
    expect(security.status, security.stdout + security.stderr).toBe(0);
  }
  rmSync(directory, { recursive: true });
});

test("a label takes one word, so that the container may follow", () => {
  const words = ["attach", "--label", "app=web", "--label", "tier=front", "web"];
  const weave = fileURLToPath(new URL("../weave", import.meta.url));
  const { status, stderr } = spawnSync(weave, words, { encoding: "utf8", env: { WEAVE_RUN_DIR: "/nowhere" } });
  expect({ status, stderr }).toEqual({ status: 7, stderr: expect.stringContaining("API_UNREACHABLE") });
});

test.for([
  ["route approve 192.168.5.0/24 office", "weave route approve office 192.168.5.0/24"],
  ["dns add 192.0.2.7 printer", "weave dns add NAME 192.0.2.7"],
  ["route revoke --use default vps", "weave route revoke --use vps default"],
] as const)("weave %s shows the right order of its arguments", ([line, remedy]) => {
  const weave = fileURLToPath(new URL("../weave", import.meta.url));
  const { status, stderr } = spawnSync(weave, line.split(" "), {
    encoding: "utf8",
    env: { WEAVE_RUN_DIR: "/nowhere" },
  });
  expect({ status, stderr }).toEqual({ status: 2, stderr: expect.stringContaining(remedy) });
});

test("weave prepare does not take the first admin for its directory", () => {
  const cwd = mkdtempSync(`${tmpdir()}/weave-prepare-`);
  const weave = fileURLToPath(new URL("../weave", import.meta.url));
  const prepare = (first: string) => spawnSync(weave, ["prepare", first, "b.example.com"], { cwd, encoding: "utf8" });
  for (const admin of ["a.example.com", "east=203.0.113.1", "a:7000"])
    expect(prepare(admin)).toMatchObject({
      status: 2,
      stderr: expect.stringContaining(`weave prepare DIRECTORY ${admin} b.example.com`),
    });
  expect(readdirSync(cwd)).toEqual([]);
  expect(prepare("./a.example.com").status).toBe(0);
  rmSync(cwd, { recursive: true });
});
