/** The checks of a launch on a host whose own routes overlap a range. */
import { expect, test } from "vitest";
import { meshLab } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2, containers: 0 });
const shell = (host: string, script: string) => lab.ok(host, "sh", "-ec", script);

test("a launch refuses the default range only for a new mesh, and a joining host judges the mesh's range", async () => {
  await shell("h2", "weave reset --force; ip route add 10.40.0.0/16 dev eth0; ip route add 172.30.9.0/24 dev eth0");
  await shell("h1", "weave reset --force; weave launch --ipalloc-range 172.30.0.0/16");
  await expect(shell("h2", "weave launch")).rejects.toThrow(/default range .* overlaps .* 10.40.0.0/);
  await expect(shell("h2", "weave launch --ipalloc-range 240.0.0.0/7")).rejects.toThrow("from /8 to /29");
  await shell("h2", `${/weave join \S+/.exec(await shell("h1", "weave invite"))?.[0]}`);
  const status = () => shell("h2", "weave status");
  await expect.poll(status, { timeout: 30_000 }).toMatch(/172.30.0.0.16 overlaps .* 172.30.9.0/);
  expect(await status()).not.toContain("10.40.0.0");
});
