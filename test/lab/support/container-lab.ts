/**
 * A `meshLab` for journeys about containers: lines of the shell as the guides have them, Docker, namespaces as containers, CNI calls and
 * policies. Its folder, daemons and namespaces go with the lab.
 */

import { mkdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect } from "vitest";
import type { AttachedView } from "../../../api/containers.ts";
import { ipOf } from "../../../base/ip.ts";
import type { ScratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { labDown } from "../../../weave-cli/lab/down.ts";
import { processesOf } from "../../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab, writeLab } from "../../../weave-cli/lab/state.ts";
import { type LabProgram, type MeshLabOptions, meshLab, until } from "./mesh-lab.ts";
import { type CniRequest, cniCaller } from "./runtimes/cni-calls.ts";
import { type DockerOptions, dockerClient, endContainers, startDocker } from "./runtimes/docker-host.ts";
import { makeBusyboxImage } from "./runtimes/podman-host.ts";
import { scratchPods } from "./runtimes/scratch-pods.ts";

/** `./test/run --full` adds the rare and long steps. */
export const isFull = process.env["WEAVE_TEST_FULL"] === "1";

/** Repeats `probe`, also after an exception, until the assertion holds. Only inside a test. */
export const soon = <Answer>(probe: () => Answer) => expect.poll(probe, { timeout: 60_000, interval: 200 });

/** `id`: `NAMESPACE/NAME`. */
export function networkPolicy(id: string, spec: object) {
  const [namespace, name] = id.split("/");
  return { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata: { namespace, name }, spec };
}

export function clusterPolicy(name: string, spec: object) {
  const all = { tier: "Admin", priority: 1, subject: { namespaces: {} }, ...spec };
  return {
    apiVersion: "policy.networking.k8s.io/v1alpha2",
    kind: "ClusterNetworkPolicy",
    metadata: { name },
    spec: all,
  };
}

export const selecting = (value: string, key = "app") => ({ podSelector: { matchLabels: { [key]: value } } });

/** Translates `--name`, `--network`, `--namespace` and `--label` of `weave attach`. Undefined if `flags` has more. */
function attachRequestOf(flags: string) {
  const usualFlag = /--(name|network|namespace|label)[ =]([\w./=-]+)/g;
  if (flags.replace(usualFlag, "").trim() !== "") return undefined;
  const valuesOf = (flag: string) =>
    [...flags.matchAll(usualFlag)].flatMap(([, name, value = ""]) => (name === flag ? value : []));
  const [names, labels] = [valuesOf("name").slice(-1), valuesOf("label")];
  return {
    network: valuesOf("network").at(-1),
    namespace: valuesOf("namespace").at(-1),
    names: names.length > 0 ? names : undefined,
    labels: labels.length > 0 ? Object.fromEntries(labels.map((label) => label.split("="))) : undefined,
  };
}

/** A namespace on the mesh. */
export interface Box extends ScratchNamespace {
  readonly host: string;
  readonly address: string;
  readonly ipv6: string;
  readonly mac: string;
  readonly device: string;
}

/** A host or container of the lab by its name, or a namespace. */
export type Member = string | (ScratchNamespace & { readonly host?: string });

export type ContainerLab = ReturnType<typeof containerLab>;

/** To be called at the top of a test file, or in a `describe`. */
export function containerLab(options: MeshLabOptions) {
  const lab = meshLab(options);
  const directory = join(tmpdir(), `weave-${lab.name}`);
  const newPod = scratchPods();
  const daemons = new Map<string, { readonly program: LabProgram; readonly options: DockerOptions }>();
  const plugins = new Map<string, Promise<string>>();
  let image: Promise<void> | undefined;

  beforeAll(async () => {
    await mkdir(directory, { recursive: true });
  });
  afterAll(async () => {
    await labDown(lab.name);
    await endContainers(directory);
    await rm(directory, { recursive: true, force: true, maxRetries: 10, retryDelay: 300 });
  });

  /** Runs a script to its first error, whatever its exit status. */
  function attempt(member: Member, script: string) {
    const words = ["-ec", `docker() { ${dockerClient} "$@"; }\n${script}`];
    return typeof member === "string" ? lab.exec(member, "sh", ...words) : member.run("sh", ...words);
  }

  /** The script's output without the space around it. @throws if it fails */
  async function sh(member: Member, script: string): Promise<string> {
    const { status, stdout, stderr } = await attempt(member, script);
    if (status !== 0) throw new Error(`${script}: exit status ${status}: ${stdout}${stderr}`);
    return stdout.trim();
  }

  /** Starts a program that ends with the lab. */
  function start(member: Member, ...command: string[]): LabProgram {
    if (typeof member === "string") return lab.start(member, ...command);
    return lab.start(member.host ?? "h1", "nsenter", `--net=${member.path}`, ...command);
  }

  /** Writes a file into the folder, and returns its path. */
  async function file(name: string, text: string): Promise<string> {
    await mkdir(join(directory, name, ".."), { recursive: true });
    await writeFile(join(directory, name), text);
    return join(directory, name);
  }

  /** Calls a plugin as a runtime does. The first call on a host installs them. */
  async function cni(host: string, request: CniRequest) {
    const bin = join(directory, `${host}-cni`);
    if (!plugins.has(host)) plugins.set(host, sh(host, `weave cni install --bin-dir ${bin} --conf-dir ${bin}.d`));
    await plugins.get(host);
    return cniCaller(() => lab.name, host, bin)(request);
  }

  const pings = async (from: Member, target: string) => (await attempt(from, `ping -c1 -W1 ${target}`)).status === 0;
  const pidsOf = async (host: string, role: "router" | "datapath" = "router") =>
    (await processesOf(hostNamed(await readLab(lab.name), host), role)).map(({ pid }) => pid);
  const makeImage = () => (image ??= makeBusyboxImage(directory));
  const hasDockerNetwork = async (host: string) => (await attempt(host, "docker network inspect weave")).status === 0;
  /** Makes the host independent of the machine's own DNS servers. */
  const useNameServer = async (host: string, address: string) =>
    sh(host, `mount --bind ${await file(`${host}-${address}.conf`, `nameserver ${address}\n`)} /etc/resolv.conf`);

  return {
    ...lab,
    directory,
    attempt,
    sh,
    start,
    newPod,
    file,
    cni,
    pings,
    pidsOf,
    makeImage,
    hasDockerNetwork,
    useNameServer,
    /** Both outputs of a script, whatever its exit status. */
    says: (member: Member, script: string) => attempt(member, script).then(({ stdout, stderr }) => stdout + stderr),
    reaches: (from: Member, target: string) => until(() => pings(from, target), { what: `an answer of ${target}` }),
    /** The namespace of one of the lab's own containers, for `weave attach`. */
    pathOf: (container: string) => `/run/netns/${lab.containers().find(({ name }) => name === container)?.netns}`,
    /** On the admin h1. */
    apply: (...manifests: object[]) => lab.client("h1").call("POST /v1/policy/objects", { manifests }),
    /** The first address of each running holder of the name, as the host knows them. */
    known: async (host: string, name: string) =>
      (await lab.client(host).call("GET /v1/names")).names
        .flatMap((one) => (one.name === `${name}.weave.internal` ? (one.addresses[0] ?? []) : []))
        .join(),

    /** The router's warnings, one per line. */
    warnings: async (host: string) => (await lab.client(host).call("GET /v1/status")).router.warnings.join("\n"),

    /** The router's notices about containers whose address has changed. Empty if there are none. */
    addressChanges: async (host: string) =>
      (await lab.client(host).call("GET /v1/status")).router.features["Changed addresses"] ?? "",

    async signal(host: string, signal: NodeJS.Signals, role: "router" | "datapath" = "router"): Promise<void> {
      for (const pid of await pidsOf(host, role)) process.kill(pid, signal);
    },

    /** Does what `weave attach FLAGS` does, for a new namespace or for `existing`. The usual flags go through the API. */
    attach: async (host: string, flags = "", existing?: ScratchNamespace): Promise<Box> => {
      const namespace = existing ?? (await newPod());
      const request = attachRequestOf(flags);
      const view: AttachedView = request
        ? await lab.client(host).call("POST /v1/containers", { container: namespace.path, ...request })
        : JSON.parse(await sh(host, `weave attach --json ${flags} ${namespace.path}`));
      const [address, ipv6] = [ipOf(view.addresses[0] ?? ""), ipOf(view.ipv6[0] ?? "")];
      return { ...namespace, host, address, ipv6, mac: view.mac ?? "", device: view.interface };
    },

    /** Adds the pod `shop/NAME` as kubelet has it done. @throws the plugin's error */
    async addPod(host: string, name: string, uid: string): Promise<Box> {
      const namespace = await newPod();
      const config = { cniVersion: "1.0.0", name: "weave", type: "weave-net", isDefaultGateway: true, ipMasq: true };
      const environment = { CNI_ARGS: `K8S_POD_NAMESPACE=shop;K8S_POD_NAME=${name};K8S_POD_UID=${uid}` };
      const { output } = await cni(host, {
        command: "ADD",
        container: name,
        netns: namespace.path,
        config,
        environment,
      });
      if (output?.ips === undefined) throw new Error(output?.msg);
      const [address = "", ipv6 = ""] = output.ips.map((one) => ipOf(one.address));
      return { ...namespace, host, address, ipv6, mac: output.interfaces?.at(-1)?.mac ?? "", device: "eth0" };
    },

    /** Starts Docker with the images of podman-host.ts, also as `busybox` and `nginx`. If a router runs, waits for its network. */
    async startDocker(host: string, options: DockerOptions & { readonly nameServer?: string } = {}): Promise<void> {
      await useNameServer(host, options.nameServer ?? "10.99.0.250");
      const [program] = await Promise.all([startDocker(lab, host, directory, options), makeImage()]);
      daemons.set(host, { program, options });
      await sh(host, `docker load -qi ${directory}/busybox.tar`);
      await sh(host, "docker tag registry.test/busybox:1 busybox; docker tag registry.test/web:1 nginx");
      if ((await pidsOf(host)).length > 0)
        await until(() => hasDockerNetwork(host), { what: `Docker's network on ${host}`, everyMs: 300 });
    },

    async restartDocker(host: string, signal?: NodeJS.Signals): Promise<void> {
      const { program, options } = daemons.get(host) ?? expect.fail(`${host} has no Docker`);
      await program.stop(signal);
      daemons.set(host, { program: await startDocker(lab, host, directory, options), options });
    },

    /** Sets the option `deferred-starts` for the routers' next launches. `weave set` does not work in a lab. */
    async setDeferredStarts(value: "on" | "off"): Promise<void> {
      const state = await readLab(lab.name);
      const others = state.launchFlags?.filter((flag) => !/^--(no-)?deferred-starts$/.test(flag)) ?? [];
      await writeLab({
        ...state,
        launchFlags: [...others, value === "on" ? "--deferred-starts" : "--no-deferred-starts"],
      });
    },

    /** Starts a DNS server that listens at `address`, and has one answer for every name. */
    async startNameServer(member: Member, address: string, answer: string): Promise<LabProgram> {
      // Not --no-daemon: it forks no process for TCP, so the connection of a client that hangs blocks all answers.
      const flags = `-k --log-facility=- --pid-file= --no-resolv --no-hosts -z -a ${address} --address=/#/${answer}`;
      const server = start(member, "sh", "-c", `exec dnsmasq ${flags} 2>&1`);
      await server.printed("started");
      return server;
    },
  };
}
