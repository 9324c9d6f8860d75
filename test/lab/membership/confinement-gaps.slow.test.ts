/** docs/guides/members.md: the command that weakens a confinement warns, whichever step comes first. */

import { expect, test } from "vitest";
import { containerLab } from "../support/container-lab.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const { sh } = lab;
const run = (line: string) => sh("h1", `weave ${line} 2>&1`);

test("status warns of a name that a confined host shares, until an admin has approved the name", async () => {
  const warning = "may reach confined host h2";
  for (const host of ["h1", "h2"]) await lab.attach(host, "--name db");
  await lab.settled();
  expect(await run("status")).not.toContain(warning);
  expect(await run("host confine h2 weave")).not.toContain("weakened");
  expect(await run("status")).toContain(warning);
  await run("dns approve h1 db");
  expect(await run("status")).not.toContain(warning);
});

test("a feature warns after a confinement", async () => {
  await run("network add jobs");
  await run("host confine h2 jobs");
  await sh(
    "h1",
    "for name in lan site; do ip link add $name up type veth peer name $name-end; ip link set $name-end up; done; ip address add 192.168.7.1/24 dev site",
  );
  expect(await run("lan add lan")).toContain("h2 is weakened by LAN port lan on h1");
  const output = await run("route add --two-way 192.168.7.0/24");
  expect(output).toContain("h2 is weakened by the two-way route");
  expect(output).not.toContain("LAN port");
  await run("stop");
  expect(await run("launch --fast-path trusted=192.168.7.0/24")).toContain("h2 is weakened by --fast-path trusted=");
});

test("a confinement warns after a feature", async () => {
  const file = await lab.file("mesh.yaml", "version: 1\nhosts: { h2: { confinement: [jobs] } }");
  for (const line of ["host confine h2 jobs", `apply -f ${file}`, "invite --network jobs"]) {
    await run("host unconfine h2");
    expect((await run(line)).match(/is weakened by/g), line).toHaveLength(3);
  }
});
