/** Starts the same containers with each runtime of docs/reference/runtimes.md, as its user would. All runtimes share the hosts of one lab. */
import { cp, mkdir, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { linkLocalAddress } from "../../../../host/devices/bridge.ts";
import type { RunResult } from "../../../../host/run.ts";
import { type MeshLab, until } from "../mesh-lab.ts";
import { dockerClient, startDocker } from "./docker-host.ts";
import { podman5Configure, unpackPodman4, webImage, writeConfiguration } from "./podman-host.ts";

/** A container that serves a page. Its name is unique in the lab. */
export interface Service {
  readonly name: string;
  /** It is on the runtime's separate network, and not on the default one. */
  readonly isSeparate?: boolean;
  /** It uses the route `default`. */
  readonly hasRoute?: boolean;
  /** A name that it shares with other containers. It has a health check, which passes while /tmp/healthy exists. */
  readonly pool?: string;
}

export interface Runtime {
  /** The beginning of its containers' names, and the name of its separate network. */
  readonly id: string;
  /** The namespace of its containers, for policies. */
  readonly namespace: string;
  /** The key of the label whose value is a container's name. */
  readonly nameLabel: string;
  readonly start: (host: string, services: readonly Service[]) => Promise<void>;
  /** Runs a line of the shell in a container. */
  readonly exec: (host: string, name: string, line: string) => Promise<RunResult>;
  restart(host: string, name: string): Promise<unknown>;
  /** Does the work of its systemd units at boot. */
  boot?(host: string, name: string): Promise<unknown>;
  /** Does the work of its systemd timer. */
  readonly checkHealth?: (host: string, name: string) => Promise<unknown>;
}

const healthCheck = "test -e /tmp/healthy";
const dnsFlags = [`--dns=${linkLocalAddress}`, "--dns-search=weave.internal"];

/** By the headings of the table in docs/reference/runtimes.md. `directory` has busybox.tar. */
export function runtimesOf(lab: MeshLab, directory: string) {
  return {
    "weave attach": attachRuntime(lab),
    Docker: dockerRuntime(lab),
    Compose: composeRuntime(lab, directory),
    "podman 5": podmanRuntime(lab),
    CNI: cniRuntime(lab, directory),
  } satisfies Record<string, Runtime>;
}

/** Starts Docker and configures both releases of podman, also after a reboot. */
export async function bootRuntimes(lab: MeshLab, host: string, directory: string): Promise<void> {
  await lab.ok(host, "mount", "--bind", join(directory, "resolv.conf"), "/etc/resolv.conf");
  await startDocker(lab, host, directory);
  await podman5Configure(lab, host, directory);
}

/** Installs all runtimes on a new host, with the image and the default network. */
export async function installRuntimes(lab: MeshLab, host: string, directory: string): Promise<void> {
  // Independent of the machine's own DNS servers.
  await writeFile(join(directory, "resolv.conf"), "nameserver 10.99.0.1\n");
  await bootRuntimes(lab, host, directory);
  const own = join(directory, host, "podman-4");
  const backend = `[network]\nnetwork_backend = "cni"\ncni_plugin_dirs = ["${own}/bin"]\nnetwork_config_dir = "${own}/net.d"\n`;
  await writeConfiguration(own, "/run/podman-4", backend);
  await cp(await unpackPodman4(), join(own, "podman"));
  await lab.ok(host, "weave", "cni", "install", "--bin-dir", join(own, "bin"), "--conf-dir", join(own, "net.d"));
  for (const client of [[dockerClient], ["podman"], podman4(directory, host)])
    await lab.ok(host, ...client, "load", "--quiet", "--input", join(directory, "busybox.tar"));
  await lab.ok(host, "podman", "network", "create", "--driver=weave", "weave");
  const hasNetwork = async () => (await lab.exec(host, dockerClient, "network", "inspect", "weave")).status === 0;
  await until(hasNetwork, { what: `Docker's network on ${host}`, everyMs: 300 });
}

/** Removes podman's containers, whose control groups would outlive the lab. */
export async function clearRuntimes(lab: MeshLab, hosts: readonly string[], directory: string): Promise<void> {
  const commands = hosts.flatMap((host) => [["podman"], podman4(directory, host)].map((client) => ({ host, client })));
  await Promise.allSettled(commands.map(({ host, client }) => lab.exec(host, ...client, "rm", "-af", "--time=0")));
}

/** The command of Debian 12's podman, which calls CNI plugins. */
function podman4(directory: string, host: string): readonly string[] {
  const own = join(directory, host, "podman-4");
  const files = [`CONTAINERS_CONF=${own}/etc/containers.conf`, `CONTAINERS_STORAGE_CONF=${own}/etc/storage.conf`];
  return ["env", ...files, join(own, "podman")];
}

/** The commands that Docker and podman have in common. */
function commandsOf(lab: MeshLab, clientOf: (host: string) => readonly string[]) {
  const ok = (host: string, ...words: string[]) => lab.ok(host, ...clientOf(host), ...words);
  return {
    ok,
    run: (host: string, name: string, flags: readonly string[]) =>
      ok(host, "run", "--detach", "--restart=always", `--name=${name}`, ...flags, webImage),
    exec: (host: string, name: string, line: string) =>
      lab.exec(host, ...clientOf(host), "exec", name, "sh", "-c", line),
    restart: (host: string, name: string) => ok(host, "restart", "--time=0", name),
  };
}

/** The flags of `docker run` and `podman run`. */
function runFlags(id: string, { name, isSeparate, hasRoute, pool }: Service): readonly string[] {
  const health = [`--health-cmd=${healthCheck}`, "--health-interval=1s", "--health-retries=1"];
  return [
    `--network=${isSeparate ? id : "weave"}`,
    `--label=weave.namespace=${id}`,
    `--label=app=${name}`,
    ...(hasRoute ? ["--label=weave.route=default"] : []),
    ...(pool === undefined ? [] : [`--network-alias=${pool}`, ...health]),
  ];
}

const hasSeparate = (services: readonly Service[]) => services.some(({ isSeparate }) => isSeparate);

function attachRuntime(lab: MeshLab): Runtime {
  const id = "attach";
  const docker = commandsOf(lab, () => [dockerClient]);
  async function start(host: string, services: readonly Service[]): Promise<void> {
    if (hasSeparate(services)) await lab.ok(host, "weave", "network", "add", id);
    for (const { name, isSeparate, hasRoute } of services) {
      await docker.run(host, name, ["--network=none", "--restart=no", ...dnsFlags]);
      const flags = [...(isSeparate ? [`--network=${id}`] : []), ...(hasRoute ? ["--route=default"] : [])];
      await lab.ok(host, "weave", "attach", `--namespace=${id}`, `--label=app=${name}`, ...flags, name);
    }
  }
  return { ...docker, id, namespace: id, nameLabel: "app", start };
}

function dockerRuntime(lab: MeshLab): Runtime {
  const id = "docker";
  const docker = commandsOf(lab, () => [dockerClient]);
  async function start(host: string, services: readonly Service[]): Promise<void> {
    if (hasSeparate(services)) await docker.ok(host, "network", "create", "--driver=weave", "--ipam-driver=null", id);
    for (const service of services)
      await docker.run(host, service.name, [...runFlags(id, service), ...(service.isSeparate ? dnsFlags : [])]);
  }
  return { ...docker, id, namespace: id, nameLabel: "app", start };
}

function composeRuntime(lab: MeshLab, directory: string): Runtime {
  const id = "compose";
  const docker = commandsOf(lab, () => [dockerClient]);
  const described = ({ isSeparate, hasRoute, pool }: Service) => ({
    image: webImage,
    restart: "always",
    networks: { [isSeparate ? "inner" : "default"]: pool === undefined ? {} : { aliases: [pool] } },
    ...(isSeparate && { dns: linkLocalAddress }),
    ...(hasRoute && { labels: { "weave.route": "default" } }),
    ...(pool !== undefined && { healthcheck: { test: healthCheck, interval: "1s", retries: 1 } }),
  });
  const networks = { default: { name: "weave", external: true }, inner: { driver: "weave", ipam: { driver: "null" } } };
  async function start(host: string, wanted: readonly Service[]): Promise<void> {
    const project = join(directory, host, id);
    await mkdir(project, { recursive: true });
    const services = Object.fromEntries(wanted.map((service) => [service.name, described(service)]));
    await writeFile(join(project, "compose.yaml"), JSON.stringify({ services, networks }));
    await lab.ok(host, "/usr/bin/docker-compose", "--file", join(project, "compose.yaml"), "up", "--detach");
  }
  const nameLabel = "com.docker.compose.service";
  const containerOf = async (host: string, name: string) =>
    (await docker.ok(host, "ps", "--quiet", `--filter=label=${nameLabel}=${name}`)).trim();
  return {
    id,
    namespace: id,
    nameLabel,
    start,
    exec: async (host, name, line) => docker.exec(host, await containerOf(host, name), line),
    restart: async (host, name) => docker.restart(host, await containerOf(host, name)),
  };
}

function podmanRuntime(lab: MeshLab): Runtime {
  // podman has a network of its own name.
  const id = "podman5";
  const podman = commandsOf(lab, () => ["podman"]);
  return {
    ...podman,
    id,
    namespace: id,
    nameLabel: "app",
    async start(host, services) {
      if (hasSeparate(services)) await podman.ok(host, "network", "create", "--driver=weave", id);
      for (const service of services) await podman.run(host, service.name, runFlags(id, service));
    },
    boot: (host, name) => podman.ok(host, "start", name),
    checkHealth: (host, name) => lab.exec(host, "podman", "healthcheck", "run", name),
  };
}

/** Labels are a part of a CNI network's configuration, so each container has its own. */
function cniRuntime(lab: MeshLab, directory: string): Runtime {
  const id = "cni";
  const podman = commandsOf(lab, (host) => podman4(directory, host));
  const addresses = new Map<string, string>();
  const named = async (host: string, name: string, starting: Promise<unknown>) => {
    await starting;
    // By address, because the router's podman is release 5, and does not know these containers.
    const format = "--format={{range .NetworkSettings.Networks}}{{.IPAddress}}{{end}}";
    const address = (await podman.ok(host, "container", "inspect", format, name)).trim();
    const former = addresses.get(name);
    if (former !== undefined) await lab.ok(host, "weave", "dns-remove", name, "--address", former);
    addresses.set(name, address);
    await lab.ok(host, "weave", "dns-add", name, address);
  };
  return {
    id,
    namespace: "default",
    nameLabel: "app",
    async start(host, services) {
      for (const { name, isSeparate } of services) {
        const place = isSeparate ? { network: id } : { isDefaultGateway: true, ipMasq: true };
        const plugins = [{ type: "weave-net", ...place, args: { cni: { labels: [{ key: "app", value: name }] } } }];
        const file = join(directory, host, "podman-4/net.d", `${name}.conflist`);
        await writeFile(file, JSON.stringify({ cniVersion: "1.0.0", name, plugins }));
        await named(host, name, podman.run(host, name, [`--network=${name}`, ...dnsFlags]));
      }
    },
    exec: podman.exec,
    restart: (host, name) => named(host, name, podman.restart(host, name)),
    boot: (host, name) => named(host, name, podman.ok(host, "start", name)),
  };
}
