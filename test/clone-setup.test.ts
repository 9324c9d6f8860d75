/** What `./weave` does in a fresh clone, for an ordinary user and under sudo. `./test/fresh-machine` tries the whole set-up. */
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { installation } from "../host/program.ts";
import { anyStatus, run } from "../host/run.ts";

const timeoutMs = 100_000;
const directory = mkdtempSync(join(tmpdir(), "weave-clone-"));
const clone = join(directory, "weave");
/** The clone's owner, who has no sudo. */
const asOwner = "setpriv --reuid=65534 --regid=65534 --clear-groups --no-new-privs";

/**
 * Runs a script as root in the clone, with mounts of its own and no network. The clone has our npm packages, as after
 * `npm install`; writes to them, and to /var/cache, vanish with the script.
 */
function inClone(script: string) {
  const mounts = `mount -t tmpfs tmpfs /var/cache
    mkdir -p /var/cache/upper /var/cache/work
    chown 65534 /var/cache/upper
    mount -t overlay -o "lowerdir=$0/node_modules,upperdir=/var/cache/upper,workdir=/var/cache/work,metacopy=on" overlay "$1/node_modules"
    mount -t tmpfs tmpfs /run
    cd "$1"
    unset NODE_COMPILE_CACHE SUDO_USER`;
  const words = ["--mount", "--net", "sh", "-ec", `${mounts}\n${script}`, installation, clone];
  return run("unshare", words, { timeoutMs, acceptStatus: anyStatus });
}

/** Shell code that hides a file or a program's output behind `text`. */
const replacing = (path: string, text: string) =>
  `printf '%s\\n' '${text}' >/run/file; chmod 755 /run/file; mount --bind /run/file ${path}`;

beforeAll(async () => {
  chmodSync(directory, 0o755);
  const copy = `mkdir -p "$1/node_modules"
    git -C "$0" ls-files -z --cached --others --exclude-standard | tar -C "$0" -c --null --ignore-failed-read -T - | tar -x -C "$1"
    chown -R 65534:65534 "$1"`;
  await run("sh", ["-ec", copy, installation, clone], { timeoutMs });
});
beforeEach(async () => {
  const reset = `rm -rf "$1/build"; mkdir "$1/build"; cp "$0/build/npm" "$1/build"; chown -R 65534:65534 "$1/build"`;
  await run("sh", ["-ec", reset, installation, clone]);
});
afterAll(() => rmSync(directory, { recursive: true }));

describe("before it installs anything", () => {
  test.for([
    ["a Mac", replacing("/usr/bin/uname", "#!/bin/sh\necho Darwin arm64"), /macOS.*docs\/guides\/laptop-lab\.md/],
    ["a 32-bit system", replacing("/usr/bin/uname", "#!/bin/sh\necho Linux armv7l"), /armv7l.*x86_64 and aarch64/],
    ["Debian 11", replacing("/etc/os-release", "ID=debian\nVERSION_ID=11"), /needs Debian 12/],
    ["Ubuntu 20.04", replacing("/etc/os-release", "ID=ubuntu\nVERSION_ID=20.04"), /needs Debian 12, Ubuntu 22.04/],
  ] as const)("it refuses %s", async ([, disguise, message]) => {
    const { status, stderr } = await inClone(`${disguise}; ./weave status`);
    expect([status, stderr]).toEqual([69, expect.stringMatching(message)]);
    expect(existsSync(join(clone, "build/lock"))).toBe(false);
  });

  test("it says how to take back files that root left", async () => {
    const { status, stderr } = await inClone(`touch build/installation.log; ${asOwner} ./weave --install npm`);
    expect([status, stderr]).toEqual([69, expect.stringContaining(`sudo chown -R 65534:65534 '${clone}'`)]);
  });

  test("it gives a user without sudo the command that installs missing packages", async () => {
    const { status, stderr } = await inClone(`${asOwner} sh deploy/clone/apt-install.sh 'nothing|dpkg' 'one|other'`);
    expect([status, stderr]).toEqual([69, expect.stringContaining("satisfy --no-install-recommends 'one|other'")]);
  });
});

test.for(["--help", "lab --help", "version", "prepare /run/keys/mesh a.example.com"])(
  "weave %s needs no root and compiles nothing",
  async (words) => {
    const noMake = replacing("/usr/bin/make", "#!/bin/sh\nexit 1");
    const { status, stderr } = await inClone(`${noMake}; mkdir -m 777 /run/keys; ${asOwner} ./weave ${words}`);
    expect([status, stderr]).toEqual([0, ""]);
  },
);

test("a step that finishes immediately does not hang", async () => {
  const script = `log=$1/step.log; . "$0/deploy/clone/steps.sh"; trap 'exit 130' TERM
    for round in $(seq 100); do step "round $round" true; done`;
  await run("timeout", ["--signal=KILL", "60", "sh", "-ec", script, installation, directory], { timeoutMs });
});

test.for([
  ["succeeds", "touch package-lock.json; ./weave version", 0],
  ["fails", `${replacing("/usr/bin/make", "#!/bin/sh\ntouch build/object; exit 1")}; ./weave --install`, 69],
] as const)("an installation that %s under sudo leaves no file of root in the clone", async ([, script, wanted]) => {
  const { stdout } = await inClone(`(${script}) >&2 || echo $?; find . -name node_modules -prune -o -uid 0 -print`);
  expect(stdout).toBe(wanted === 0 ? "" : `${wanted}\n`);
  expect(existsSync(join(clone, "build/lock"))).toBe(true);
});

test("npm install leaves the lock file alone, even if this npm would write it differently", async () => {
  const lock = '{ "name": "before", "lockfileVersion": 3, "packages": {} }';
  const { stdout, stderr } = await inClone(`mkdir /run/project; cp .npmrc /run/project; cd /run/project
    echo '{ "name": "after" }' >package.json; echo '${lock}' >package-lock.json
    HOME=/run NODE_PATH=/usr/share/nodejs npm install --offline --no-audit >&2; cat package-lock.json`);
  expect(stdout, stderr).toBe(`${lock}\n`);
});

test("the lock file has the versions that package.json names", () => {
  const read = (name: string) => JSON.parse(readFileSync(join(installation, name), "utf8"));
  const { dependencies, devDependencies, optionalDependencies } = read("package-lock.json").packages[""];
  expect(read("package.json")).toMatchObject({ dependencies, devDependencies, optionalDependencies });
});

test("a step shows its progress, and its own output only if it fails", async () => {
  const { status, stdout, stderr } = await inClone(`log=/run/log; . deploy/clone/steps.sh
    files=2; step compiling sh -c 'echo compile a; until [ -s /run/out ]; do sleep 0.1; done' >/run/out; cat /run/out
    step linking sh -c 'echo no such symbol; exit 1'`);
  expect(stdout).toMatch(/^weave: compiling \(1 s\) 1 of 2 files\n/);
  expect([status, stderr]).toEqual([69, expect.stringMatching(/^no such symbol\nweave: linking failed/)]);
});
