/**
 * Runs each scenario on a bridge of the runtime's and on weave, and compares what the programs see. A difference must be one that the
 * scenario names, and docs/guides/docker.md must list exactly those. The hosts h1 and h2 have a site as their internet.
 */
import { spawn } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync } from "node:fs";
import { cp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, test } from "vitest";
import { run } from "../../../../host/run.ts";
import { labKill, labStart } from "../../../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../../../weave-cli/lab/state.ts";
import { powerOn } from "../../../../weave-cli/lab/virtual-host.ts";
import { type LabProgram, meshLab, programOf, until } from "../mesh-lab.ts";
import {
  type DockerOptions,
  type DockerRelease,
  dockerClient,
  endContainers,
  giveOwnRun,
  startDocker,
} from "../runtimes/docker-host.ts";
import { makeBusyboxImage, podman5Configure, podmanClear } from "../runtimes/podman-host.ts";
import { machine, type Site, siteOf } from "../topologies/site.ts";
import { type Engine, type Ground, Place } from "./place.ts";
import type { Scenario } from "./scenario.ts";
import { otherNameServer, scenarios, startContainers } from "./scenarios.ts";

const hosts = ["h1", "h2"] as const;
const here = (path: string) => fileURLToPath(new URL(path, import.meta.url));

/** The first column of the table of differences. */
export function listedDifferences(): readonly string[] {
  const page = readFileSync(here("../../../../docs/guides/docker.md"), "utf8");
  const section = /^## Differences from Docker's bridge$(.*?)^## /ms.exec(page)?.[1] ?? "";
  return Array.from(section.matchAll(/^\| (.*?) \|/gm), ([, name = ""]) => name.replaceAll("`", "")).slice(1);
}

/** Call it at the top of a test file, or in a `describe`. `core`: only the scenarios of `./test/run`. */
export function compareWithBridge(engine: Engine & { readonly release: DockerRelease }, extent: "core" | "all"): void {
  const lab = meshLab({ hosts: 2, containers: 0 });
  const site = siteOf(lab, [otherNameServer]);
  let directory: string;
  let nameServers: readonly LabProgram[] = [];
  let places: readonly Place[];
  const daemons = new Map<string, LabProgram>();
  // Docker's firewall would drop the packets of podman's bridge.
  const options = { release: engine.release, flags: engine.runtime === "podman" ? ["--iptables=false"] : engine.flags };

  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "weave-reference-"));
    nameServers = await Promise.all([
      startNameServer(site, machine, "192.0.2.80"),
      startNameServer(site, otherNameServer, "192.0.2.82"),
    ]);
    const libraries = ["/usr", "/lib", "/lib64"].filter((path) => existsSync(path));
    const ground: Ground = {
      ...engine,
      lab,
      client: engine.runtime === "docker" ? dockerClient : "podman",
      volumes: [...libraries.map((path) => `-v${path}:${path}:ro`), `-v${directory}/test:/test:ro`],
      async restartDocker(host) {
        await daemons.get(host)?.stop();
        daemons.set(host, await startDocker(lab, host, directory, options));
      },
      async reboot(host) {
        await labKill(lab.name, host, "host");
        await endContainers(join(directory, host));
        // The host's /run. Its mounts ended with the host's mount namespace.
        await rm(join(directory, host, "run"), { recursive: true });
        const state = await readLab(lab.name);
        await powerOn(state, hostNamed(state, host));
        // Before the router starts, or it would ask the machine's podman 4 and take its stopped containers for removed.
        await providePodman(ground, host, directory);
        await labStart(lab.name, host, { connected: true });
        await site.connect(host);
        daemons.set(host, await boot(ground, host, directory, options));
        // Before Docker 29, the containers on weave's networks start after Docker's API has begun to answer.
        if (engine.runtime === "docker") await lab.ok(host, "weave", "status", "--ready", "--wait", "100s");
      },
      outside: async ([program = "", ...words]) => (await run(program, words, { netns: site.netns() })).stdout,
    };
    await writeFiles(directory);
    for (const host of hosts) await site.connect(host);
    await Promise.all(hosts.map(async (host) => daemons.set(host, await install(ground, host, directory, options))));
    places = (["bridge", "one host", "two hosts", "separate"] as const).map((kind) => new Place(kind, ground));
    // A separate network changes the containers that start later on `weave`
    // (features/docker/README.md#routes-beside-separate-networks).
    await Promise.all(places.slice(0, -1).map(startContainers));
    await Promise.all(places.slice(-1).map(startContainers));
  });

  afterAll(async () => {
    for (const server of nameServers) await server.stop();
    // podman's control groups would outlive the lab.
    if (engine.runtime === "podman") await Promise.allSettled(hosts.map((host) => podmanClear(lab, host)));
    await lab.lab("down");
    await endContainers(directory);
    await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
  });

  for (const scenario of scenarios)
    if ((extent === "all" || !scenario.isRare) && (scenario.needs?.(engine) ?? true))
      test(scenario.name, () => compare(scenario, places, engine));
}

async function compare(scenario: Scenario, places: readonly Place[], { flags }: Engine): Promise<void> {
  const seen: Record<string, string> = {};
  const see = async (place: Place) => {
    seen[place.kind] = await scenario.see(place);
  };
  if (scenario.beforeReboot !== undefined) {
    for (const place of places) await scenario.beforeReboot(place);
    await places[0]?.ground.reboot("h1");
  }
  if (scenario.isSerial) for (const place of places) await see(place);
  else await Promise.all(places.map(see));
  // An option of dockerd may change the reference. Without options, a scenario that fails everywhere must not pass.
  const reference = flags.length === 0 ? scenario.bridge : seen["bridge"];
  const wanted = places.map(async (place) => {
    if (place.kind === "bridge") return [place.kind, reference];
    const difference = await scenario.differs?.(place);
    expect(difference, "a difference is not what the bridge shows").not.toBe(scenario.bridge);
    return [place.kind, difference ?? (scenario.isProtection ? scenario.bridge : reference)];
  });
  expect(seen).toEqual(Object.fromEntries(await Promise.all(wanted)));
}

/** It knows printer.lan, and gives example.org the address `example`. */
async function startNameServer(site: Site, address: string, example: string): Promise<LabProgram> {
  const flags = `--no-resolv --no-hosts --keep-in-foreground --bind-interfaces --pid-file --log-facility=-
    --listen-address=${address} --local=/#/ --host-record=example.org,${example} --host-record=printer.lan,192.0.2.81`;
  const words = [`--net=${site.netns()}`, "sh", "-c", 'exec dnsmasq "$@" 2>&1', "sh", ...flags.split(/\s+/)];
  const server = programOf(spawn("nsenter", words), "the site's name server");
  await server.printed("started");
  return server;
}

async function writeFiles(directory: string): Promise<void> {
  await makeBusyboxImage(directory);
  await writeFile(join(directory, "resolv.conf"), `nameserver ${machine}\nsearch lan\n`);
  for (const name of ["requests.sh", "start.sh", "udp.py"]) await cp(here(name), join(directory, "test", name));
  await run("musl-gcc", ["-static", "-o", join(directory, "test/musl"), here("../dns/resolve.c")]);
}

/** Returns dockerd. */
async function boot(ground: Ground, host: string, directory: string, options: DockerOptions): Promise<LabProgram> {
  const { lab } = ground;
  await lab.ok(host, "ip", "route", "replace", "default", "via", machine);
  await lab.ok(host, "mount", "--bind", join(directory, "resolv.conf"), "/etc/resolv.conf");
  // Without Docker's rules, the administrator masquerades.
  const masquerading =
    "table ip own { chain out { type nat hook postrouting priority 100; oifname site masquerade; }; }";
  if (ground.flags.includes("--iptables=false")) await lab.ok(host, "nft", masquerading);
  return startDocker(lab, host, directory, options);
}

async function providePodman({ lab, runtime }: Ground, host: string, directory: string): Promise<void> {
  if (runtime !== "podman") return;
  await giveOwnRun(lab, host, directory);
  await podman5Configure(lab, host, directory);
}

/** The first boot, which also gives the host its image and the network `weave`. Returns dockerd. */
async function install(ground: Ground, host: string, directory: string, options: DockerOptions): Promise<LabProgram> {
  const { lab, client } = ground;
  await providePodman(ground, host, directory);
  const daemon = await boot(ground, host, directory, options);
  if (ground.runtime === "podman") await lab.ok(host, client, "network", "create", "--driver=weave", "weave");
  await lab.ok(host, client, "load", "--quiet", "--input", join(directory, "busybox.tar"));
  const hasNetwork = async () => (await lab.exec(host, client, "network", "inspect", "weave")).status === 0;
  await until(hasNetwork, { what: `the network of ${host}`, everyMs: 300 });
  return daemon;
}
