/** The networking tests of critest, Kubernetes' validation suite for container runtimes, against containerd with our CNI plugins. */
import { expect, test } from "vitest";
import { containerLab } from "../../lab/support/container-lab.ts";
import { startContainerd } from "../../lab/support/runtimes/containerd-host.ts";
import { busyboxImage, webImage } from "../../lab/support/runtimes/podman-host.ts";
import { goProgram } from "./images.ts";

const lab = containerLab({ hosts: 1, ipv6: true, containers: 0 });

test("critest's networking tests pass, and their pods leave nothing behind", async () => {
  const critest = await goProgram("critest.test");
  await lab.makeImage();
  await startContainerd(lab, "h1", lab.directory);
  const images = await lab.file(
    "images.yaml",
    `defaultTestContainerImage: ${busyboxImage}\nwebServerTestImage: ${webImage}\n`,
  );
  const flags = [
    `-runtime-endpoint=unix://${lab.directory}/h1/containerd.sock`,
    `-test-images-file=${images}`,
    "-ginkgo.focus=Networking",
    "-ginkgo.no-color",
  ];
  expect(await lab.sh("h1", `${critest} ${flags.join(" ")}`)).toMatch(/SUCCESS! -- 4 Passed \| 0 Failed/);
  expect(await lab.sh("h1", "ip link; iptables -t nat -S")).not.toMatch(/vethwepl|CNI-DN-/);
  const containers = await lab.client("h1").call("GET /v1/containers");
  expect(containers.filter(({ id }) => !id.startsWith("weave:"))).toEqual([]);
});
