/** The signed repositories with real apt, unattended-upgrades and dnf: releases reach a running host, and forged ones do not. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../host/run.ts";
import { bootHostWith } from "./apt-or-dnf.ts";
import { buildPackage, convertPackage, newSigningKey, publishRelease, version, withVersion } from "./built.ts";
import { repository, serveDownloads } from "./downloads.ts";
import type { Machine } from "./machine.ts";

const minute = 60_000;
const next = `${version}.1`;
const install = `sh /packages/releases/download/v${version}/install.sh`;
const newLibraries = "sed -i 's/WEAVE_LIBRARIES=.*/&.1/' usr/lib/systemd/system/weave-datapath.service";

const managers = {
  apt: {
    // Debian's own mirror is out of reach.
    update: "apt-get update -o Dir::Etc::SourceList=-; unattended-upgrade --verbose",
    query: "dpkg-query --show weave | cut -f2",
    remove: "apt-get purge --yes weave",
    badSignature: "NO_PUBKEY",
  },
  dnf: {
    update: "dnf upgrade --assumeyes --refresh",
    query: "rpm --query --queryformat '%{VERSION}' weave",
    remove: "dnf remove --assumeyes weave",
    badSignature: "GPG signature verification error",
  },
};

test("a release cannot be made for a file: URL, whose index apt verifies only once", async () => {
  const script = join(import.meta.dirname, "../../deploy/release/repositories.sh");
  await expect(run("sh", [script, "/nowhere", "file:///srv", version])).rejects.toThrow("must begin with https://");
});

describe.for(["apt", "dnf"] as const)("with %s", { timeout: 10 * minute }, (manager) => {
  const { update, query, remove, badSignature } = managers[manager];
  let directory = "";
  let host: Machine;
  let key = "";
  let newer = "";
  let candidate = "";

  const shell = async (line: string) => (await host.ok("sh", "-ec", line)).trim();
  const attempt = (line: string) => host.exec("sh", "-c", `exec 2>&1; ${line}`);
  const processes = () =>
    shell("systemctl show --value -p MainPID weave weave-datapath").then((ids) => ids.split(/\s+/));
  const publish = (release: string, file: string, signer: string) =>
    publishRelease(join(directory, "served"), repository, { version: release, packages: [file], key: signer });

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "weave-updates-"));
    const converted = async (deb: string) => (manager === "dnf" ? await convertPackage(deb, "rpm") : deb);
    const deb = await buildPackage(directory);
    newer = await converted(await withVersion(deb, next, newLibraries));
    candidate = await converted(await withVersion(deb, `${next}-rc.1`));
    key = await newSigningKey();
    await publish(version, await converted(deb), key);
    host = await bootHostWith(manager, join(directory, "served"));
    await serveDownloads(host, join(directory, "served"));
  }, 30 * minute);
  afterAll(async () => {
    await host.end();
    rmSync(directory, { recursive: true, force: true });
  }, 5 * minute);

  test("a failed installation leaves no repository", async () => {
    expect(await attempt(`${install} --version 9.9.9`)).toMatchObject({ status: 69 });
    expect(await shell("find /etc -name '*weave*'")).toBe("");
  });

  test("install.sh installs a package that runs", async () => {
    expect(await shell(install)).toMatch(new RegExp(`with ${manager}\n.*unattended.*\nInstalled weave ${version}`));
    await shell("weave launch; weave status --ready --wait 60s; ip netns add app; weave attach app >/tmp/address");
  });

  test.runIf(manager === "apt")("install.sh waits for another program that uses apt", async () => {
    const hold = `import fcntl, subprocess
with open("/var/lib/apt/lists/lock", "w") as lock:
  fcntl.lockf(lock, fcntl.LOCK_EX)
  script = subprocess.Popen("${install}", shell=True, stdout=subprocess.PIPE, text=True)
  assert any("Waiting" in line for line in script.stdout)
exit(script.wait())`;
    await host.ok("python3", "-c", hold);
  });

  test.runIf(manager === "dnf")("install.sh warns if it cannot add br_netfilter to the running kernel", async () => {
    const withModule = (name: string) =>
      shell(`cd /lib; mkdir -p modules/$(uname -r); echo kernel/net/bridge/${name}.ko.xz: >modules/$(uname -r)/modules.dep
        ${install} 2>&1; rm -r modules`);
    expect(await withModule("bridge")).toContain("dnf install kernel-modules-extra");
    expect(await withModule("br_netfilter")).not.toContain("Warning");
  });

  test("a release with another key's signature is refused", async () => {
    await publish(next, newer, await newSigningKey());
    expect((await attempt(update)).stdout).toContain(badSignature);
    expect(await attempt(install)).toMatchObject({ status: 69, stdout: expect.stringContaining(badSignature) });
    const chosen = await attempt(`${install} --version ${next}`);
    expect(chosen).toMatchObject({ status: 69, stdout: expect.stringMatching(/NO_PUBKEY|GPG check FAILED/) });
    expect(await shell(query)).toBe(version);
  });

  test("a package that was changed after the signing is refused", async () => {
    await publish(next, newer, key);
    const served = join(directory, "served/releases/latest/download", basename(newer));
    await run("dd", [`of=${served}`, "conv=notrunc", "seek=10000"], { input: "forged" });
    expect((await attempt(update)).stdout).toMatch(/failed to download, aborting|checksum doesn't match/);
    expect(await shell(query)).toBe(version);
  });

  test("a release with a new library arrives unattended, and replaces both processes", async () => {
    await publish(next, newer, key);
    const before = await processes();
    expect(await attempt(update)).toMatchObject({ status: 0, stdout: expect.not.stringMatching(/^[WE]: /m) });
    expect(await shell(query)).toBe(next);
    await shell("weave status --ready --wait 60s; ping -c1 -w30 $(cat /tmp/address)");
    expect((await processes()).filter((id) => id !== "0" && !before.includes(id))).toHaveLength(2);
  });

  test("--version goes back and stays there, until install.sh runs again", async () => {
    await shell(`${install} --version ${version}`);
    await attempt(update);
    expect(await shell(query)).toBe(version);
    expect(await shell(install)).toContain(`Installed weave ${next} (was ${version})`);
  });

  test("--version installs a release candidate, and its release replaces it", async () => {
    await publish(`${next}-rc.1`, candidate, key);
    await publish(next, newer, key);
    await shell(`${install} --version ${next}-rc.1`);
    expect(await shell(install)).toContain(`Installed weave ${next} (was ${next}~rc.1)`);
  });

  test("after a change of the key, the new install.sh installs, and the old key is refused", async () => {
    await shell(`${install} --version ${version}`);
    await publish(next, newer, await newSigningKey());
    expect(await shell(`sh /packages/releases/latest/download/install.sh`)).toContain(`Installed weave ${next}`);
    await publish(next, newer, key);
    expect((await attempt(update)).stdout).toContain(badSignature);
    if (manager === "dnf") expect(await shell("rpm --query gpg-pubkey | wc -l")).toBe("1");
  });

  test("the removal ends the processes", async () => {
    await shell(`weave status --ready --wait 60s; ${remove}`);
    const left = await shell("ps -eww -o args; ls /usr/libexec /etc/systemd/system/*.wants; docker network ls");
    expect(left).not.toMatch(/(?<!cache\/dnf\/)weave/);
  });
});
