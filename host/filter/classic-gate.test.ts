/** The classic programs of the gate (native/classic_gate.h) in a user namespace, with frames that differ in one field. Needs root. */
import { copyFileSync, globSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join } from "node:path";
import { afterAll, expect, test } from "vitest";
import { acceptedMark } from "../devices/bridge.ts";
import { installation } from "../program.ts";
import { run } from "../run.ts";

interface Frame {
  readonly destination: string;
  readonly etherType: number;
  readonly mark: number;
}

type Case = readonly [change: Partial<Frame>, passes: boolean];

// The root of a user namespace cannot enter another user's private home directory, where the clone may be.
const copies = mkdtempSync(join(tmpdir(), "weave-classic-gate-"));
const needed = ["host/testing/classic-gate.py", "build/{weave-attach,weave-bpf,*.bpf.o}"];
for (const file of globSync(needed, { cwd: installation }))
  copyFileSync(join(installation, file), join(copies, basename(file)));
afterAll(() => rmSync(copies, { recursive: true }));

async function expectFates(program: string, frame: Frame, cases: readonly Case[]): Promise<void> {
  const frames = JSON.stringify(cases.map(([change]) => ({ ...frame, ...change })));
  const words = ["python3", join(copies, "classic-gate.py"), join(copies, "weave-attach"), program, frames];
  const { stdout } = await run("unshare", ["--map-root-user", "--net", ...words], { timeoutMs: 60_000 });
  const passed = JSON.parse(stdout) as readonly boolean[];
  expect(cases.map(([change], index) => [change, passed[index]])).toEqual(cases);
}

test.each(["containerExit", "ownExit"])("%s passes only frames with the rules' bit in their mark", (program) =>
  expectFates(program, { destination: "02:00:00:00:00:02", etherType: 0x0800, mark: acceptedMark }, [
    [{}, true],
    [{ mark: acceptedMark | 0x4000 }, true],
    [{ mark: 0 }, false],
    [{ mark: 0x7fff_ffff - acceptedMark }, false],
  ]),
);

test("the ingress program drops only packets that would reach the port's own IP stack", () =>
  expectFates("ingress", { destination: "01:80:c2:00:00:0e", etherType: 0x0800, mark: 0 }, [
    [{}, false],
    ...[0x86dd, 0x0806, 0x8100, 0x88a8].map((etherType): Case => [{ etherType }, false]),
    [{ etherType: 0x88cc }, true],
    [{ destination: "01:80:c2:00:00:00" }, false],
    [{ destination: "01:80:c2:00:00:10" }, true],
    [{ destination: "01:80:c2:00:01:0e" }, true],
    [{ destination: "01:80:c2:01:00:0e" }, true],
  ]));
