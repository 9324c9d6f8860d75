/**
 * podman's containers keep their addresses across power cuts and orderly reboots. h1 has podman 5 with the netavark
 * plugin, h2 has podman 4 with the CNI plugin, and the client on h3 stays up and dials the addresses that it saw first.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { containerLab, soon } from "../support/container-lab.ts";
import { endContainers, giveOwnRun } from "../support/runtimes/docker-host.ts";
import {
  podman5Configure,
  podmanClear,
  unpackPodman4,
  webImage,
  writeConfiguration,
} from "../support/runtimes/podman-host.ts";

const lab = containerLab({ hosts: 3, containers: 0 });
const { sh, directory } = lab;
/** `job` is what Quadlet makes of a service: each start replaces the container. `app` is a pod. */
const names = ["one", "two", "three", "job", "app"];

async function podman4Configure(host: string): Promise<void> {
  const own = join(directory, host, "podman-4");
  const backend = `[network]\nnetwork_backend = "cni"\ncni_plugin_dirs = ["${own}/bin"]\nnetwork_config_dir = "${own}/net.d"\n`;
  await sh(
    host,
    `mount --bind ${await writeConfiguration(own, "/run/podman-4", backend)} /etc/containers
    mount --bind ${await unpackPodman4()} /usr/bin/podman
    mount --make-rprivate /run/netns
    mount -t tmpfs tmpfs /run/netns
    weave cni install --bin-dir ${own}/bin --conf-dir ${own}/net.d`,
  );
}

beforeAll(async () => {
  await lab.makeImage();
  await sh("h3", "weave expose");
});
afterAll(() => Promise.allSettled(["h1", "h2"].map((host) => podmanClear(lab, host))));

describe.for([
  { release: "podman 5", host: "h1", configure: () => podman5Configure(lab, "h1", directory) },
  { release: "podman 4", host: "h2", configure: () => podman4Configure("h2") },
])("$release", ({ host, configure }) => {
  const runJob = (version: number) =>
    `podman run -d --replace --rm --name job --network weave -l PODMAN_SYSTEMD_UNIT=job.service -l version=${version} ${webImage}`;
  const createPod = `podman pod create --replace --name app --network weave -l app=shop --infra-image ${webImage} --infra-command '/bin/httpd -f -h /www'`;
  const inParallel = (lines: readonly string[]) =>
    sh(
      host,
      `${lines.map((line, at) => `${line} & p${at}=$!`).join("\n")}\n${lines.map((_, at) => `wait $p${at}`).join(" && ")}`,
    );
  const addresses = async () => {
    const infra = await sh(host, "podman pod inspect -f {{.InfraContainerID}} app");
    const containers = names.map((name) => (name === "app" ? infra : name)).join(" ");
    return (
      await sh(host, `podman container inspect -f {{.NetworkSettings.Networks.weave.IPAddress}} ${containers}`)
    ).split("\n");
  };
  let first: readonly string[] = [];

  async function boot(): Promise<void> {
    await giveOwnRun(lab, host, directory);
    await configure();
  }

  async function cutPower(): Promise<void> {
    await labKill(lab.name, host, "host");
    await endContainers(join(directory, host));
    await rm(join(directory, host, "run"), { recursive: true });
    await labStart(lab.name, host, { connected: true });
    await boot();
  }

  async function expectFirstAddresses(): Promise<void> {
    expect(await addresses()).toEqual(first);
    for (const address of first)
      await soon(() => lab.says("h3", `busybox timeout 2 busybox wget -qO- ${address}`)).toBe("hello\n");
    expect(await lab.addressChanges(host)).toBe("");
  }

  beforeAll(async () => {
    await boot();
    await sh(
      host,
      `podman load -qi ${directory}/busybox.tar; podman network exists weave || podman network create -d weave weave`,
    );
    for (const name of names.slice(0, 3))
      await sh(host, `podman run -d --restart always --network weave --name ${name} -l app=${name} ${webImage}`);
    await sh(host, `${runJob(1)}; ${createPod}; podman pod start app`);
    first = await addresses();
  });

  test("each container and the pod answer at an address of their own", async () => {
    expect(new Set(first).size).toBe(names.length);
    await expectFirstAddresses();
  });

  test("after a power cut, with the command of podman-restart.service", async () => {
    await cutPower();
    await sh(host, `${runJob(2)}; podman pod start app; podman start --all --filter restart-policy=always`);
    await expectFirstAddresses();
  });

  test("after a power cut, when all start at once and the pod is created anew", async () => {
    await cutPower();
    const starts = names.slice(0, 3).map((name) => `podman start ${name}`);
    await inParallel([`(${createPod} && podman pod start app)`, runJob(3), ...starts.toReversed()]);
    await expectFirstAddresses();
  });

  test("after an orderly shutdown, in another order", async () => {
    await sh(host, "podman stop --all --time 0");
    await cutPower();
    await sh(host, `podman pod start app; ${runJob(4)}; podman start three two one`);
    await expectFirstAddresses();
  });

  test("weave status names a container whose address was taken, but not one that was given another with --ip", async () => {
    const [one, two] = first;
    await sh(
      host,
      `podman rm -f -t0 one two
      podman run -d --network weave --name one --ip ${two} ${webImage}
      podman run -d --network weave --name two ${webImage}`,
    );
    await soon(() => lab.addressChanges(host)).toMatch(
      new RegExp(`container two changed from ${two} to .* reassigned`),
    );
    expect(await lab.addressChanges(host)).not.toContain(`from ${one} `);
  });
});
