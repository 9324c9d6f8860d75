/**
 * Kubernetes' own clients of a container runtime, crictl and the networking part of critest, with containerd and our plugins.
 * Only with WEAVE_TEST_FULL=1, since they are Go modules that have to be installed.
 */
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import type { ContainerView } from "../../api/containers.ts";
import { goProgram, pathOf, reasonOf } from "../bench/programs.ts";
import { startContainerd } from "./containerd-host.ts";
import { meshLab } from "./mesh-lab.ts";
import { busyboxImage, makeBusyboxImage, webImage } from "./podman-host.ts";

const crictl = { variable: "CRICTL", module: "sigs.k8s.io/cri-tools/cmd/crictl@v1.34.0", name: "crictl" };
const critest = { variable: "CRITEST", module: "sigs.k8s.io/cri-tools@v1.34.0", name: "critest", tests: "cmd/critest" };
/** Half of Kubernetes is compiled for them. */
const installMsMax = 1_200_000;

describe.runIf(process.env["WEAVE_TEST_FULL"] === "1")("Kubernetes' clients of a runtime", () => {
  const lab = meshLab({ hosts: 1, containers: 1 });
  let folder: string;
  let programs: Readonly<Record<"crictl" | "critest", string>>;

  let missing: string | undefined;

  beforeAll(async () => {
    folder = await mkdtemp(join(tmpdir(), "weave-critest-"));
    const found = { crictl: await goProgram(crictl), critest: await goProgram(critest) };
    missing = reasonOf(Object.values(found));
    if (missing !== undefined) return;
    programs = { crictl: pathOf(found.crictl), critest: pathOf(found.critest) };
    await makeBusyboxImage(folder);
    await startContainerd(lab, "h1", folder);
  }, installMsMax);
  beforeEach(({ skip }) => skip(missing !== undefined, missing));

  afterAll(async () => {
    await lab.lab("down");
    await rm(folder, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
  });

  const endpoint = () => `unix://${join(folder, "h1", "containerd.sock")}`;

  test("crictl runs a pod that others reach, and removes it", async () => {
    const call = async (...words: string[]) =>
      (await lab.ok("h1", programs.crictl, "--timeout", "60s", "--runtime-endpoint", endpoint(), ...words)).trim();
    const file = join(folder, "pod.json");
    const metadata = { name: "pod", uid: "pod-uid", namespace: "default", attempt: 0 };
    await writeFile(file, JSON.stringify({ metadata, log_directory: join(folder, "logs"), linux: {} }));
    const id = await call("runp", file);
    const inspected = JSON.parse(await call("inspectp", id)) as {
      readonly status: { readonly network: { readonly ip: string } };
    };
    expect(await lab.ok("h1c1", "ping", "-c1", "-W5", inspected.status.network.ip)).toContain("1 received");
    await call("stopp", id);
    await call("rmp", id);
    expect((await lab.json<ContainerView[]>("h1", "ps")).map((one) => one.id)).not.toContain(id);
  });

  test("critest is content with the network", { timeout: 300_000 }, async () => {
    const images = join(folder, "images.yaml");
    await writeFile(images, `defaultTestContainerImage: ${busyboxImage}\nwebServerTestImage: ${webImage}\n`);
    const { stdout } = await lab.exec(
      "h1",
      programs.critest,
      `-runtime-endpoint=${endpoint()}`,
      `-test-images-file=${images}`,
      "-ginkgo.focus=Networking",
      "-ginkgo.no-color",
    );
    expect(stdout).toMatch(/Ran [1-9]\d* of .* Specs/);
    expect(stdout.slice(-3_000)).toMatch(/SUCCESS! -- [1-9]\d* Passed \| 0 Failed/);
  });
});
