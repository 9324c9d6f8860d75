/**
 * A rented server and two hosts behind NAT, each with Docker. A fourth host without weave stands for the rest of the
 * internet: it runs the DNS server for `example.com`, and the clients that must outlast every power cut.
 */
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../../host/run.ts";
import { labKill } from "../../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { powerOn } from "../../../weave-cli/lab/virtual-host.ts";
import { type ContainerLab, containerLab } from "../support/container-lab.ts";
import { chooseRelease, endContainers, giveOwnRun, startDocker } from "../support/runtimes/docker-host.ts";
import { archiveImages } from "../support/runtimes/image-archive.ts";
import { underlayOf } from "../support/steps.ts";

export const [server, home, office, internet] = ["h1", "h2", "h3", "h4"];
export const hosts = [server, home, office];

/** Before release 28.1, Alertmanager chooses its address before weave can hide the address of Docker's egress interface. */
const docker = { release: chooseRelease(28) };

/** Call it at the top of the test file. The hosts run nothing yet. */
export function applicationLab(): ContainerLab {
  return containerLab({ hosts: 4, bare: { nats: { [home]: "port-restricted", [office]: "port-restricted" } } });
}

/** Packs the images of the applications in this directory, and returns the archive's path. */
export async function archiveApplications(lab: ContainerLab): Promise<string> {
  const { stdout: root } = await run("sh", [join(import.meta.dirname, "programs.sh")], { timeoutMs: 280_000 });
  const path = "/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin";
  return archiveImages(lab.directory, "applications", root.trim(), path, {
    "nginx:latest": ["nginx", "-g", "daemon off;"],
    "alertmanager:latest": ["prometheus-alertmanager"],
    "etcd:latest": ["etcd"],
    "postgres:latest": ["postgres"],
  });
}

/** Starts the internet's DNS server, and on each host Docker with the images of `archive`. */
export async function installDocker(lab: ContainerLab, archive: string): Promise<void> {
  const dnsmasq = [
    "exec dnsmasq -k --log-facility=- --pid-file= --no-resolv --no-hosts --address=/#/",
    `--host-record=www.example.com,${underlayOf(server)} --host-record=pager.example.com,${underlayOf(internet)} 2>&1`,
  ];
  await lab.start(internet, "sh", "-c", dnsmasq.join(" ")).printed("started");
  await lab.useNameServer(internet, underlayOf(internet));
  await Promise.all(
    hosts.map(async (host) => {
      await lab.useNameServer(host, underlayOf(internet));
      await startDocker(lab, host, lab.directory, docker);
      await lab.sh(host, `docker load --quiet --input ${archive}`);
    }),
  );
}

/** Cuts the power of a host and of its NAT router. The host's files survive, including writes that were not synced. */
export async function cutPower(lab: ContainerLab, host: string): Promise<void> {
  // The kernel closes the connections of killed processes, but the peers of a host without power hear nothing.
  await lab.ok(
    host,
    "nft",
    "table inet silence { chain out { type filter hook postrouting priority 0; oif eth0 drop; }; }",
  );
  await labKill(lab.name, host, "host");
  await endContainers(join(lab.directory, host));
  await rm(join(lab.directory, host, "run"), { recursive: true });
}

/** Powers a host on, and starts weave and then Docker, in the order of their systemd units. It starts no container. */
export async function boot(lab: ContainerLab, host: string): Promise<void> {
  const state = await readLab(lab.name);
  await powerOn(state, hostNamed(state, host));
  await lab.useNameServer(host, underlayOf(internet));
  await giveOwnRun(lab, host, lab.directory);
  await lab.sh(host, "weave launch");
  await startDocker(lab, host, lab.directory, docker);
}
