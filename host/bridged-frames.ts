/**
 * Frames between two ports of a bridge pass the rules for IP packets only if br_netfilter is loaded and switched on. Policies need
 * that. So do Services and mapped ports, whose replies must be translated back.
 *
 * The router switches it on for single bridges, by their option `nf_call_iptables`. The sysctl `bridge-nf-call-iptables` would send the
 * frames of all bridges through the host's firewall, where Docker's policy drops those of virtual machines (decision 0158).
 */
import { globSync } from "node:fs";
import { ignoreError } from "../base/ignored-errors.ts";
import { hostError } from "./error.ts";
import { type KernelWatch, watchKernel } from "./kernel/watch.ts";
import { getLink, type Link, listLinks, setLink } from "./netlink/link.ts";
import { bridgeOf, defaultNetwork, networkOfBridge } from "./network-devices.ts";
import { check } from "./nftables/kernel.ts";
import { Transaction } from "./nftables/transaction.ts";
import { run } from "./run.ts";
import { oneAtATime } from "./serialize.ts";
import { readSysctl, releaseSysctls, writeSysctls } from "./sysctl.ts";
import { readText } from "./text-file.ts";
import { isInUserNamespace } from "./user-namespace.ts";

const module = "br_netfilter";
/** Loading the module sets each of these to 1. */
const hostSettings = ["iptables", "ip6tables", "arptables"].map((name) => `bridge-nf-call-${name}`);
/** See sysctl.d(5). */
const settingFiles = ["/etc/sysctl.conf", "/{etc,run,usr/local/lib,usr/lib,lib}/sysctl.d/*.conf"];
/** Each attempt starts programs, and a router that lacks the module asks every second. */
const loadEveryMs = 10_000;

let nextLoadAt = 0;
const serialize = oneAtATime();
let watch: KernelWatch | undefined;
/** The mesh's bridges as the kernel last listed them. */
let knownBridges: readonly Link[] | undefined;

/**
 * Switches the filtering on for all bridges of the mesh. It stays on until they are removed. A repeated call is cheap.
 * @throws HOST_REQUIREMENT_MISSING, HOST_NETLINK_REFUSED
 */
export function filterBridgedFrames(): Promise<void> {
  return serialize(async () => {
    await ensureModule("policies and Services do not work");
    for (const bridge of await meshBridges()) if (!hasOption(bridge)) await setOption(bridge.name);
  });
}

/** For the bridge of a separate network, before its first container. It follows the default network's bridge. @throws HOST_NETLINK_REFUSED */
export function filterNewBridge(bridge: string): Promise<void> {
  return serialize(async () => {
    if (hasOption(await getLink(bridgeOf(defaultNetwork)))) await setOption(bridge);
  });
}

/**
 * Switches the filtering on for another program's bridge.
 * @throws HOST_REQUIREMENT_MISSING, HOST_NETLINK_REFUSED
 */
export function filterForeignBridge(bridge: string): Promise<void> {
  return serialize(async () => {
    await ensureModule("the host's rules miss their packets");
    await setOption(bridge);
  });
}

/** Whether the mesh's bridged frames of an IP version pass the hooks of IP now. */
export async function areBridgedFramesFiltered(version: 4 | 6): Promise<boolean> {
  const forAllBridges = await readSysctl(`net/bridge/bridge-nf-call-${version === 4 ? "ip" : "ip6"}tables`);
  if (forAllBridges !== "0") return forAllBridges === "1";
  return (await serialize(meshBridges)).some(hasOption);
}

/** Whether bridged frames of other programs' bridges pass the host's firewall now. */
export async function areAllBridgesFiltered(): Promise<boolean> {
  return (await readSysctl("net/bridge/bridge-nf-call-iptables")) === "1";
}

/** Asks the kernel only after a change of a device. Calls must not overlap. */
async function meshBridges(): Promise<readonly Link[]> {
  watch ??= watchKernel();
  if (watch.take().devices) knownBridges = undefined;
  knownBridges ??= (await listLinks("bridge")).filter(({ name }) => networkOfBridge(name) !== undefined);
  return knownBridges;
}

function hasOption(bridge: Link | undefined): boolean {
  return bridge?.options.IFLA_BR_NF_CALL_IPTABLES === 1 && bridge.options.IFLA_BR_NF_CALL_IP6TABLES === 1;
}

async function setOption(bridge: string): Promise<void> {
  knownBridges = undefined;
  await setLink(bridge, { kind: "bridge", options: { IFLA_BR_NF_CALL_IPTABLES: 1, IFLA_BR_NF_CALL_IP6TABLES: 1 } });
}

async function isLoaded(): Promise<boolean> {
  return (await readSysctl("net/bridge/bridge-nf-call-iptables")) !== undefined;
}

/** @throws HOST_REQUIREMENT_MISSING */
async function ensureModule(loss: string): Promise<void> {
  if (await isLoaded()) return;
  // From a container the router could make the kernel load it, but could not set the outer host's sysctls back.
  if (!isInUserNamespace && performance.now() >= nextLoadAt) {
    nextLoadAt = performance.now() + loadEveryMs;
    const attempts = [
      () => check(physdevRule()),
      () => run("modprobe", [module]),
      // Our systemd unit may not load modules itself.
      () => run("systemctl", ["start", `modprobe@${module}.service`]),
    ];
    for (const attempt of attempts) {
      await attempt().catch(() => ignoreError("br-netfilter-is-checked-afterwards"));
      if (await isLoaded()) return undoHostSettings();
    }
  }
  const remedy = isInUserNamespace
    ? `Run modprobe ${module} on the machine that runs this container, and add it to /etc/modules there`
    : `Run modprobe ${module} on the host, or use a kernel with CONFIG_BRIDGE_NETFILTER`;
  const text = `${loss}, because the kernel does not filter bridged frames: cannot load the kernel module ${module}. ${remedy}`;
  throw hostError("HOST_REQUIREMENT_MISSING", text, { missing: module });
}

/**
 * Leaves the host's other bridges unfiltered, as they were before the router loaded the module. A setting that the host's own files
 * name is the administrator's: udev applies those files when the module is loaded.
 */
async function undoHostSettings(): Promise<void> {
  const lines = globSync(settingFiles).flatMap((file) => readText(file)?.split("\n") ?? []);
  const isConfigured = (name: string) =>
    lines.some((line) => new RegExp(`^\\s*-?net[./]bridge[./]${name}\\s*=\\s*1`).test(line));
  const paths = hostSettings.filter((name) => !isConfigured(name)).map((name) => `net/bridge/${name}`);
  try {
    await writeSysctls(Object.fromEntries(paths.map((path) => [path, "0"])));
  } finally {
    // Other programs may need them, and then switch them on.
    releaseSysctls(paths);
  }
}

/**
 * When the kernel checks its first rule with the match `physdev`, it loads br_netfilter with the host's own modprobe
 * (net/netfilter/xt_physdev.c). This works in a pod, which has neither modprobe nor the modules, but only once after each boot.
 */
export function physdevRule(): Transaction {
  // struct xt_physdev_info: four interface names, `invert`, and `bitmask` with XT_PHYSDEV_OP_BRIDGED; padded to 8 bytes.
  const info = new Uint8Array(72);
  info[65] = 0x04;
  const to = new Transaction({ family: "ip", name: "weave_probe" });
  to.addTable();
  to.addChain("forward", { type: "filter", hook: "forward", priority: 0 });
  to.addRule("forward", [{ extension: "physdev", info }]);
  return to;
}
