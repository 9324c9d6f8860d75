/**
 * The CNI's own client, cnitool of libcni: every command it has, with the newest version of the specification, and with the one
 * that Debian's plugins behind ours speak. Only with WEAVE_TEST_FULL=1, since it is a Go module that has to be installed.
 */
import { cp, mkdir, mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { scratchNamespace } from "../../host/scratch-namespace.ts";
import { goProgram, pathOf, reasonOf } from "../bench/programs.ts";
import { type CniOutput, standardPlugins } from "./cni-calls.ts";
import { meshLab } from "./mesh-lab.ts";

const cnitoolProgram = {
  variable: "CNITOOL",
  module: "github.com/containernetworking/cni/cnitool@v1.3.0",
  name: "cnitool",
};
const installMsMax = 600_000;

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")("cnitool", () => {
  const lab = meshLab({ hosts: 1, ipv6: true, containers: 1 });
  let folder: string;
  let cnitool: string;
  let missing: string | undefined;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "weave-cnitool-"));
    const program = await goProgram(cnitoolProgram);
    missing = reasonOf([program]);
    if (missing === undefined) cnitool = pathOf(program);
  }, installMsMax);
  beforeEach(({ skip }) => skip(missing !== undefined, missing));
  afterAll(() => rm(folder, { recursive: true, force: true }));

  const pods = async () => (await lab.json<ContainerView[]>("h1", "ps")).filter(({ id }) => id.startsWith("cnitool"));

  /** As `weave setup-cni` installs us, beside the plugins that are there; calls for one container. */
  async function callerFor(name: string, pod: string): Promise<(command: string) => Promise<string>> {
    const [plugins, networks] = [join(folder, name), join(folder, `${name}.d`)];
    await mkdir(plugins, { recursive: true });
    await lab.ok("h1", "weave", "setup-cni", "--bin-dir", plugins, "--conf-dir", networks);
    const places = [`CNI_PATH=${plugins}`, `NETCONFPATH=${networks}`];
    return (command) => lab.ok("h1", "env", ...places, cnitool, command, "weave", pod);
  }

  test("speaks 1.1.0 with us alone: status, add, check, del, gc", async () => {
    await using pod = await scratchNamespace("cnitool");
    const call = await callerFor("alone", pod.path);
    await call("status");
    const added = JSON.parse(await call("add")) as CniOutput;
    expect(added.cniVersion).toBe("1.1.0");
    expect(added.ips).toHaveLength(2);
    await call("check");
    expect((await pod.run("ping", "-c1", "-W5", lab.address("h1c1"))).stdout).toContain("1 received");
    await call("del");
    await call("del");
    await call("add");
    expect(await pods()).toHaveLength(1);
    // cnitool lists no valid attachments.
    await call("gc");
    expect(await pods()).toEqual([]);
  });

  test("speaks 1.0.0 when Debian's portmap and bandwidth are behind us", async () => {
    await using pod = await scratchNamespace("cnitool");
    await cp(standardPlugins, join(folder, "chained"), { recursive: true });
    const call = await callerFor("chained", pod.path);
    expect((JSON.parse(await call("add")) as CniOutput).cniVersion).toBe("1.0.0");
    await call("del");
    expect(await pods()).toEqual([]);
  });
});
