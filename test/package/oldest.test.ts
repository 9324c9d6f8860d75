/**
 * The package on a host whose parts are as old as those of Ubuntu 22.04 and RHEL 9, or older: Debian 11 (systemd 247, iproute2 5.10,
 * util-linux 2.36, no libbpf 1) with conda-forge's glibc 2.34 and libstdc++ 11. The release workflow tests the real distributions.
 */
import { cpSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../host/run.ts";
import { until } from "../lab/support/mesh-lab.ts";
import { buildPackage, newSigningKey, publishRelease, version } from "./built.ts";
import { repository, serveDownloads } from "./downloads.ts";
import { Machine, machineFiles } from "./machine.ts";

const minute = 60_000;
const install = ["sh", "/packages/releases/latest/download/install.sh"];
const libraries = join(import.meta.dirname, "../../build/oldest-libraries");

/** Debian 11's dpkg cannot read zstd, unlike that of Ubuntu 22.04. */
const prepare = `cd "$1"; chmod 755 .; mkdir lib
cp -P "$2"/x86_64-conda-linux-gnu/sysroot/lib64/*.so.* "$2"/lib/libstdc++.so.6* lib
dpkg-deb --raw-extract "$3" files; dpkg-deb -Znone --build files "$3"`;

/** Between the second and third line only the new loader can start a program. */
const replaceLibraries = `echo /packages/lib >/etc/ld.so.conf.d/00.conf
ldconfig -X
/packages/lib/ld-linux-x86-64.so.2 /bin/ln -sf /packages/lib/ld-linux-x86-64.so.2 /lib64/
sed -i -e '/^Package: libc6$/,/^$/s/^Version: .*/Version: 2.34/' -e 's/, libc6 (<< 2.32)//' \\
  -e '/^Package: libstdc++6$/,/^$/s/^Version: .*/Version: 11.2.0/' /var/lib/dpkg/status`;

/** systemd-nspawn makes this file read-only. */
const allowLabs = `mount --bind /proc/sys/kernel/hostname /proc/sys/kernel/hostname
mount -o remount,bind,rw /proc/sys/kernel/hostname`;

describe.runIf(process.arch === "x64")("on the oldest host", { timeout: 10 * minute }, () => {
  let directory = "";
  let host: Machine;

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "weave-oldest-"));
    const deb = await buildPackage(directory);
    await run("sh", ["-euc", prepare, "sh", directory, libraries, deb], { timeoutMs: 5 * minute });
    await publishRelease(directory, repository, { version, packages: [deb], key: await newSigningKey() });
    cpSync(join(import.meta.dirname, "journey.sh"), join(directory, "journey.sh"));
    host = await Machine.boot(`oldest-${process.pid}`, await machineFiles(11, ["curl"]), directory);
    await serveDownloads(host, directory);
  }, 30 * minute);
  afterAll(async () => {
    await host.end();
    rmSync(directory, { recursive: true, force: true });
  }, 5 * minute);

  test("install.sh refuses glibc 2.31, and accepts 2.34", async () => {
    expect(await host.exec(...install)).toMatchObject({
      status: 69,
      stderr: expect.stringContaining("has glibc 2.31"),
    });
    await host.ok("sh", "-ec", replaceLibraries);
    await host.ok(...install);
  });

  test("weave works with only the programs that the rpm requires", async () => {
    await host.ok("dpkg", "--remove", "--force-depends", "ethtool", "iptables", "nftables");
    await host.ok("sh", "-ec", allowLabs);
    await host.ok("systemd-run", "--unit=journey", "sh", "-c", "sh /packages/journey.sh; echo status $?");
    const output = () => host.ok("journalctl", "--unit=journey", "--output=cat");
    await until(async () => /^status \d+$/m.test(await output()), {
      what: "journey.sh",
      timeoutMs: 9 * minute,
      everyMs: 2_000,
    });
    expect(await output()).toMatch(/^status 0$/m);
  });

  test("the router runs without libbpf, and the kernel accepts its BPF programs", async () => {
    await host.ok("weave", "launch", "--flood-filter", "xdp");
    await host.ok("weave", "status", "--ready", "--wait", "60s");
    expect(await host.ok("ldconfig", "--print-cache")).not.toContain("libbpf.so.1");
    expect(await host.ok("tc", "filter", "show", "dev", "weave", "egress")).toContain("weave_ingress");
    expect((await host.exec("weave", "doctor")).stdout).not.toMatch(/cannot load|rejected a BPF program/);
  });
});
