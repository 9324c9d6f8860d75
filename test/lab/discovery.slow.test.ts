/**
 * Real programs find each other between three hosts behind NATs: avahi (mDNS) and Cyclone DDS, which ROS 2 uses. The same
 * programs run in a second network, and neither network hears the other.
 */

import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { netnsOfName } from "../../host/netns.ts";
import { containerNamed, readLab } from "../../weave-cli/lab/state.ts";
import { type LabProgram, meshLab, until } from "./mesh-lab.ts";
import { unpacked } from "./unpacked.ts";

// h1 is public and runs no program. It relays between h3 and h4, which have no direct path.
const lab = meshLab({
  hosts: 4,
  containers: 2,
  words: ["--nat=h2=full-cone,h3=port-restricted,h4=symmetric"],
});
const hosts = ["h2", "h3", "h4"];
/** The containers of each network. */
const networks = { weave: hosts.map((host) => `${host}c1`), robots: hosts.map((host) => `${host}c2`) };
const containers = Object.values(networks).flat();
const neighboursOf = (container: string) =>
  Object.values(networks).flatMap((all) => (all.includes(container) ? all.filter((one) => one !== container) : []));
let folder = "";

/** A message bus, the daemon, a service with the container's name, and a browser. All end with the first process. */
const avahi = `set -e
PATH="$3/usr/sbin:$3/usr/bin:$PATH"
mount --bind "$1/passwd" /etc/passwd
mount --bind "$1/group" /etc/group
mount -t tmpfs tmpfs /run
export DBUS_SYSTEM_BUS_ADDRESS=unix:path=/run/bus
dbus-daemon --session --fork --address="$DBUS_SYSTEM_BUS_ADDRESS"
avahi-daemon --no-drop-root --no-chroot --no-rlimits --file="$3/etc/avahi/avahi-daemon.conf" &
avahi-publish --no-fail --service "$2" _robot._tcp 9 >&2 &
exec stdbuf -oL avahi-browse --no-fail --parsable --resolve _robot._tcp`;

beforeAll(async () => {
  folder = await mkdtemp(join(tmpdir(), "weave-avahi-"));
  await writeFile(join(folder, "passwd"), "root:x:0:0::/:\navahi:x:0:0::/:\n");
  await writeFile(join(folder, "group"), "root:x:0:\navahi:x:0:\n");
  for (const host of hosts) {
    const path = netnsOfName(containerNamed(await readLab(lab.name), `${host}c2`).container.netns);
    await lab.ok(host, "weave", "detach", path);
    if (host === "h2") await lab.ok(host, "weave", "network", "create", "robots");
    await until(async () => (await lab.ok(host, "weave", "network", "ls")).includes("robots"), {
      what: `${host} to know robots`,
    });
    await lab.ok(host, "weave", "attach", "--network", "robots", path);
  }
});

afterAll(() => rm(folder, { recursive: true, force: true }));

/**
 * Starts the program in each container, under the container's name as host name, and waits until each has found its neighbours.
 * `found`: the containers that a program's output names.
 */
async function expectDiscovery(
  command: (container: string) => readonly string[],
  found: (output: string) => readonly string[],
  meanwhile?: () => Promise<void>,
): Promise<void> {
  const isolated = ["unshare", "--uts", "--mount", "--pid", "--kill-child", "sh", "-c", 'hostname "$0" && exec "$@"'];
  const began = performance.now();
  const programs = new Map<string, LabProgram>(
    containers.map((one) => [one, lab.start(one, ...isolated, one, ...command(one))]),
  );
  const foundBy = (one: string) => found(programs.get(one)?.stdout() ?? "");
  try {
    await until(
      async () => containers.every((one) => neighboursOf(one).every((other) => foundBy(one).includes(other))),
      {
        what: "each program to find its neighbours",
        timeoutMs: 120_000,
      },
    ).catch((error: Error) => {
      throw new Error(
        [error.message, ...Array.from(programs.values(), (one) => one.stdout() + one.stderr())].join("\n"),
      );
    });
    console.log(`all found each other after ${Math.round(performance.now() - began)} ms`);
    await meanwhile?.();
    // An announcement from the other network is printed, also if nothing else passes.
    for (const [one, program] of programs)
      expect(new Set(program.stdout().match(/h\dc\d/g)).add(one)).toEqual(new Set([one, ...neighboursOf(one)]));
  } finally {
    await Promise.all(Array.from(programs.values(), (one) => one.stop("SIGKILL")));
  }
}

const matchesOf = (pattern: RegExp) => (output: string) =>
  Array.from(output.matchAll(pattern), ([, name]) => name as string);

test("avahi resolves the services of its own network", async () => {
  await expectDiscovery(
    (container) => ["sh", "-c", avahi, "sh", folder, container, unpacked],
    matchesOf(/^=;[^;]*;IPv4;(\w+);/gm),
  );
});

test("DDS participants find those of their own network, by a group that only their hosts listen to", async () => {
  const discoveryGroup = "239.255.0.1";
  await expectDiscovery(
    () => ["stdbuf", "-oL", "ddsperf", "ping", "2Hz"],
    // Lines with the round trips to a participant, so data has passed as well.
    matchesOf(/ (h\dc\d):\d+ size \d+ mean /g),
    async () => {
      const shown = async () =>
        (await lab.client("h1").call("GET /v1/multicast")).groups
          .filter(({ group }) => group === discoveryGroup)
          .map(
            ({ network, hosts: all }) =>
              `${network}: ${all
                .map(({ name }) => name)
                .sort()
                .join(",")}`,
          );
      await until(async () => (await shown()).join(" ") === "robots: h2,h3,h4 weave: h2,h3,h4", {
        what: "h1 to know the listeners",
      });
    },
  );
});
