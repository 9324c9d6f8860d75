/**
 * Measures which two homes stay connected when their server is gone, and compares that with the tables in docs/reference/network.md. Each
 * pair has a lab of its own, because a third home would relay.
 */
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { expect, test, vi } from "vitest";
import { type HomesLab, homesLab, natTimeoutMs } from "../support/topologies/homes-lab.ts";

vi.setConfig({ maxConcurrency: 4, testTimeout: 900_000 });

const page = readFileSync(new URL("../../../docs/reference/network.md", import.meta.url), "utf8");
const section = page.split("### Without the server")[1]?.split("\n#")[0] ?? "";
const rows = section.split("\n").map((line) =>
  line
    .split("|")
    .slice(1, -1)
    .map((cell) => cell.trim()),
);
const rowOf = (title: string) => rows.find(([first]) => first === title) ?? [];

/** In the order of the steps. */
const outcomes = ["no", "until reboot", "yes"] as const;
/** A step that should fail gets the promised time, and one that should work as long as a busy machine needs. */
const promisedMs = 30_000;

/** `reboots`: each must end with the homes connected. */
async function survives(
  lab: HomesLab,
  documented: string | undefined,
  reboots: readonly (() => Promise<unknown>)[],
  home = "h2",
) {
  const waitOptions = (step: number) => (outcomes.indexOf(documented as "no") > step ? undefined : promisedMs);
  // Without traffic, so a path exists only if it is kept.
  await lab.becomesDirect(home, "h3", documented === "no" ? promisedMs : undefined);
  await lab.off("h1");
  await sleep(natTimeoutMs + 5_000);
  if (!(await lab.talk(home, "h3", waitOptions(0)))) return "no";
  for (const reboot of reboots) {
    await reboot();
    if (!(await lab.talk(home, "h3", waitOptions(1)))) return "until reboot";
  }
  return "yes";
}

/** The strictest pairs that go on, and the mildest ones that do not. */
test.concurrent.each([
  ["none", "udp-blocked"],
  ["full-cone", "udp-blocked"],
  ["restricted", "symmetric"],
  ["restricted", "no-firewall"],
  ["port-restricted", "symmetric"],
  ["port-restricted", "double"],
  ["symmetric-sequential", "symmetric-sequential"],
  ["symmetric-sequential", "double"],
  ["double", "double"],
] as const)("%s with %s", async (a, b) => {
  const documented = rowOf(a)[rowOf("").indexOf(b)];
  await using lab = await homesLab([a, b]);
  const reboots = [["h2", "h3"], ["h2"], ["h3"]].map((hosts) => () => lab.reboot(...hosts));
  expect(await survives(lab, documented, reboots)).toBe(documented);
});

test.concurrent.each(["port-restricted", "restricted"] as const)("a new LAN address, with a %s peer", async (kind) => {
  const documented = rowOf("a new LAN address at the reboot")[rowOf("behind a port-restricted NAT").indexOf(kind)];
  await using lab = await homesLab(["port-restricted", kind]);
  const move =
    "ip address flush dev eth0; ip address add 192.168.1.9/24 dev eth0; ip route add default via 192.168.1.1";
  // The NAT stays on, and remembers the old address.
  expect(await survives(lab, documented, [() => lab.sh("h2", `weave stop; ${move}; weave launch`)])).toBe(documented);
});

test.concurrent.each(["port-restricted", "restricted"] as const)(
  "two hosts in one home, with a %s peer",
  async (kind) => {
    const documented = rowOf("the second of two hosts in one home")[
      rowOf("behind a port-restricted NAT").indexOf(kind)
    ];
    await using lab = await homesLab(["port-restricted", kind, "port-restricted"]);
    await lab.becomesDirect("h2", "h3");
    await lab.sh("h4", "weave stop; ip link delete eth0");
    await lab.sh("h2", `ip link add link eth0 name eth0 netns ${lab.host("h4").netns} type macvlan mode bridge`);
    const plugIn = "ip link set eth0 up; ip address add 192.168.1.3/24 dev eth0; ip route add default via 192.168.1.1";
    await lab.sh("h4", `${plugIn}; weave launch`);
    const reboot = async () => {
      await Promise.all(["h2", "h3", "h4"].map((host) => lab.sh(host, "weave stop")));
      await sleep(natTimeoutMs + 5_000);
      for (const host of ["h4", "h2", "h3"]) await lab.sh(host, "weave launch");
    };
    expect(await survives(lab, documented, [reboot], "h4")).toBe(documented);
  },
);
