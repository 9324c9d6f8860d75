/**
 * Frames between two ports of a bridge pass the IP hooks of netfilter only if br_netfilter is loaded and enabled.
 * Policies need that. So do Kubernetes Services and mapped ports, whose replies must be translated back.
 *
 * The router enables br_netfilter for each bridge, by the bridge option `nf_call_iptables`. The sysctl
 * `bridge-nf-call-iptables` would send the frames of all bridges through the host's firewall, where Docker's DROP
 * policy would discard the frames of virtual machines (docs/design/kernel.md#br_netfilter).
 */
import { globSync } from "node:fs";
import { ignoreError } from "../../base/ignored-errors.ts";
import { hostError } from "../error.ts";
import { readText } from "../files/text-file.ts";
import { type KernelWatch, watchKernel } from "../kernel/watch.ts";
import { getLink, type Link, listLinks, setLink } from "../netlink/link.ts";
import { check } from "../nftables/kernel.ts";
import { Transaction } from "../nftables/transaction.ts";
import { run } from "../run.ts";
import { oneAtATime } from "../serialize.ts";
import { isInUserNamespace } from "../system/user-namespace.ts";
import { bridgeOf, defaultNetwork, networkOfBridge } from "./network-devices.ts";
import { readSysctl, writeSysctls } from "./sysctl.ts";

const module = "br_netfilter";
/** The host-wide sysctls of br_netfilter. Loading the module sets each of them to 1. */
const hostSettings = ["iptables", "ip6tables", "arptables"].map((name) => `bridge-nf-call-${name}`);
/** The files in which an administrator configures sysctls (sysctl.d(5)). */
const settingFiles = ["/etc/sysctl.conf", "/{etc,run,usr/local/lib,usr/lib,lib}/sysctl.d/*.conf"];
/**
 * The shortest interval between attempts to load the module. Each attempt runs external programs, and callers retry
 * every second.
 */
const loadEveryMs = 10_000;

let nextLoadAt = 0;
const serialize = oneAtATime();
let watch: KernelWatch | undefined;
/** The mesh's bridges as the kernel last listed them. */
let knownBridges: readonly Link[] | undefined;

/**
 * Enables br_netfilter on all bridges of the mesh, until the bridges are removed. A repeated call is cheap.
 * @throws HOST_REQUIREMENT_MISSING, HOST_NETLINK_REFUSED
 */
export function filterBridgedFrames(): Promise<void> {
  return serialize(async () => {
    await ensureModule("policies and Services do not work");
    for (const bridge of await meshBridges()) if (!hasOption(bridge)) await setOption(bridge.name);
  });
}

/**
 * Enables br_netfilter on the new bridge of a separate network, if the default network's bridge has it enabled. Call it
 * before the first container is attached.
 * @throws HOST_NETLINK_REFUSED
 */
export function filterNewBridge(bridge: string): Promise<void> {
  return serialize(async () => {
    if (hasOption(await getLink(bridgeOf(defaultNetwork)))) await setOption(bridge);
  });
}

/**
 * Enables br_netfilter on another program's bridge.
 * @throws HOST_REQUIREMENT_MISSING, HOST_NETLINK_REFUSED
 */
export function filterForeignBridge(bridge: string): Promise<void> {
  return serialize(async () => {
    await ensureModule("their packets bypass the host's rules");
    await setOption(bridge);
  });
}

/** Whether IPv4 or IPv6 frames on the mesh's bridges currently pass the IP hooks of netfilter. */
export async function areBridgedFramesFiltered(version: 4 | 6): Promise<boolean> {
  const forAllBridges = await readSysctl(`net/bridge/bridge-nf-call-${version === 4 ? "ip" : "ip6"}tables`);
  if (forAllBridges !== "0") return forAllBridges === "1";
  return (await serialize(meshBridges)).some(hasOption);
}

/** Whether bridged frames of other programs' bridges pass the host's firewall now. */
export async function areAllBridgesFiltered(): Promise<boolean> {
  return (await readSysctl("net/bridge/bridge-nf-call-iptables")) === "1";
}

/** Lists the mesh's bridges. The result is cached until a device changes. Calls must not overlap. */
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

/**
 * Loads br_netfilter if necessary. `loss` begins the error message, and says what does not work without the module.
 * @throws HOST_REQUIREMENT_MISSING
 */
async function ensureModule(loss: string): Promise<void> {
  if (await isLoaded()) return;
  // In a user namespace the router could make the kernel load the module, but could not undo the changes that this
  // makes to the outer host's sysctls.
  if (!isInUserNamespace && performance.now() >= nextLoadAt) {
    nextLoadAt = performance.now() + loadEveryMs;
    const attempts = [
      () => check(physdevRule()),
      () => run("modprobe", [module]),
      // The router's systemd unit is not allowed to load modules, so ask systemd to do it.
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
 * Resets the host-wide sysctls to 0, so that other bridges stay unfiltered as before the router loaded the module.
 * It skips a sysctl that the administrator has set to 1 in a file: udev applies those files when the module is loaded.
 */
async function undoHostSettings(): Promise<void> {
  const lines = globSync(settingFiles).flatMap((file) => readText(file)?.split("\n") ?? []);
  const isConfigured = (name: string) =>
    lines.some((line) => new RegExp(`^\\s*-?net[./]bridge[./]${name}\\s*=\\s*1`).test(line));
  const paths = hostSettings.filter((name) => !isConfigured(name)).map((name) => `net/bridge/${name}`);
  // The router does not keep these sysctls at 0, because other programs may need to enable them.
  await writeSysctls(Object.fromEntries(paths.map((path) => [path, "0"])));
}

/**
 * Returns a transaction that makes the kernel load br_netfilter. It only needs to be checked, not committed.
 * When the kernel checks its first rule with the match `physdev`, it loads br_netfilter with the host's own modprobe
 * (net/netfilter/xt_physdev.c). This works in a pod, which has neither modprobe nor the modules, but only once after
 * each boot.
 */
export function physdevRule(): Transaction {
  // struct xt_physdev_info: four interface names, `invert`, and `bitmask` with XT_PHYSDEV_OP_BRIDGED; padded to 8
  // bytes.
  const info = new Uint8Array(72);
  info[65] = 0x04;
  const to = new Transaction({ family: "ip", name: "weave_probe" });
  to.addTable();
  to.addChain("forward", { type: "filter", hook: "forward", priority: 0 });
  to.addRule("forward", [{ extension: "physdev", info }]);
  return to;
}
