/** On a kernel that does not describe its types, libbpf refuses the checksum guard. The gate must not go with it (decision 0153). */
import { beforeAll, expect, test } from "vitest";
import { type Box, containerLab, soon } from "../support/container-lab.ts";

const lab = containerLab({ hosts: 1, containers: 0 });
let client: Box;
let server: Box;

const status = () => lab.says("h1", "weave status");
const reaches = async (from: Box, to: Box) => (await from.run("ping", "-c1", "-W1", to.address)).status === 0;
const offloads = async (box: Box) =>
  (await box.run("ethtool", "-k", box.device)).stdout.includes("tx-checksumming: on");

beforeAll(async () => {
  client = await lab.attach("h1");
});

test("with BTF, containers offload checksums and status has no warning about them", async () => {
  expect(await offloads(client)).toBe(true);
  expect(await status()).not.toContain("checksum guard");
});

test("without BTF, containers talk without offload, and status names the missing protection", async () => {
  await lab.sh("h1", "weave stop; mount -t tmpfs none /sys/kernel/btf");
  expect(await lab.says("h1", "weave launch")).toContain("CONFIG_DEBUG_INFO_BTF, so the checksum guard cannot run");
  [client, server] = [await lab.attach("h1"), await lab.attach("h1")];
  await soon(() => reaches(client, server)).toBe(true);
  expect(await offloads(client)).toBe(false);
  expect(await status()).toMatch(/the checksum guard cannot run on [^\s,]+, [^\s,]+\. /);
  expect(await status()).not.toContain("the kernel rejected a BPF program");
});

test("without BTF and without a router, no packet passes after a flush", async () => {
  await lab.sh("h1", "weave stop");
  expect(await reaches(client, server)).toBe(true);
  await lab.sh("h1", "nft flush ruleset");
  expect(await reaches(client, server)).toBe(false);

  await lab.sh("h1", "weave launch");
  await soon(() => reaches(client, server)).toBe(true);
  expect(await status()).toContain("the checksum guard cannot run");
});
