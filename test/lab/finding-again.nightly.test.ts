/** Hosts find each other at new addresses, each time after a restart without flags. */
import { expect, test } from "vitest";
import { meshLab } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2, containers: 0 });
const sh = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);
const eventually = (host: string, script: string) =>
  expect.poll(() => sh(host, script), { timeout: 60_000, interval: 1_000 });
const moveTo = (address: string) => `ip address flush dev eth0; ip address add ${address}/16 dev eth0`;

async function restartAt(first: string, second: string): Promise<void> {
  await Promise.all([sh("h1", `weave stop; ${moveTo(first)}`), sh("h2", `weave stop; ${moveTo(second)}`)]);
  await Promise.all(["h1", "h2"].map((host) => sh(host, "weave launch")));
}

test("two hosts swap their addresses while they are stopped", async () => {
  for (const n of [2, 1]) await sh(`h${n}`, `weave reset --force; ${moveTo(`10.99.0.${n}`)}`);
  await sh("h1", "weave launch");
  await sh("h2", `weave join ${(await lab.json<{ token: string }>("h1", "invite")).token}`);
  await restartAt("10.99.0.2", "10.99.0.1");
  await eventually("h2", "weave status connections").toContain("established");
});

test("a host that joined by address follows a shared name, which does not resolve at its start", async () => {
  await sh("h1", "weave invite --address home.example");
  await eventually("h2", "weave status targets").toContain("home.example:6783");
  await restartAt("10.99.7.1", "10.99.7.2");
  expect(await sh("h2", "sleep 3; weave doctor || true")).toContain("weave connect ADDRESS");
  await sh("h2", "echo 10.99.7.1 home.example >>/etc/hosts");
  await eventually("h2", "weave status connections").toContain("established");
});

test("the host that shared a name removes it", async () => {
  await expect(sh("h2", "weave connect --remove home.example")).rejects.toThrow("Run this command there");
  await sh("h1", "weave connect --remove home.example");
  await eventually("h2", "weave status targets").not.toContain("home.example");
});

test("a token's address is shared as that of the host that answers there", async () => {
  await sh("h1", "weave invite --address 10.99.7.2; weave connect 10.99.7.2");
  await eventually("h2", "weave status targets").toMatch(/10.99.7.2:6783 +shared +address of h2/);
});
