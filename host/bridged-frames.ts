/**
 * Frames between two ports of a bridge pass the rules for IP packets only if br_netfilter is loaded and switched on
 * (Documentation/networking/ip-sysctl, bridge-nf-call-iptables). Policies need that. So do Services and mapped ports, whose replies
 * must be translated back. Other programs switch the host's setting off to spare their own bridges, so each of our bridges also has
 * its own setting.
 *
 * The module affects all bridges of the host. So the router loads it only when it needs it (decision 0061).
 */
import { ignoreError } from "../base/ignored-errors.ts";
import { hostError } from "./error.ts";
import { listLinks, setLink } from "./netlink/link.ts";
import { networkOfBridge } from "./network-devices.ts";
import { check } from "./nftables/kernel.ts";
import { Transaction } from "./nftables/transaction.ts";
import { run } from "./run.ts";
import { oneAtATime } from "./serialize.ts";
import { hasIpv6, readSysctl, releaseSysctls, writeSysctls } from "./sysctl.ts";

const module = "br_netfilter";
const settings = ["iptables", ...(hasIpv6 ? ["ip6tables"] : [])].map((name) => `net/bridge/bridge-nf-call-${name}`);
/** Each attempt starts programs, and a router that lacks the module asks every second. */
const loadEveryMs = 10_000;

let areBridgesTold = false;
let nextLoadAt = 0;
const serialize = oneAtATime();

/**
 * Switches the filtering on. Reads a few small files if it is on already.
 * @throws HOST_REQUIREMENT_MISSING, HOST_NETLINK_REFUSED
 */
export async function filterBridgedFrames(): Promise<void> {
  await serialize(async () => {
    if (!(await isLoaded())) await loadModule();
    if (areBridgesTold) return;
    const bridges = (await listLinks("bridge")).map(({ name }) => name);
    await tell(bridges.filter((name) => networkOfBridge(name) !== undefined));
    areBridgesTold = true;
  });
  try {
    await writeSysctls(Object.fromEntries(settings.map((name) => [name, "1"])));
  } catch (error) {
    const wanted = settings.map((name) => `${name.replaceAll("/", ".")}=1`).join(" ");
    throw unfiltered(`${(error as Error).message}. Run sysctl -w ${wanted}`, error);
  }
}

/** For the bridge of a separate network, before its first container. @throws HOST_NETLINK_REFUSED */
export function filterNewBridge(bridge: string): Promise<void> {
  return serialize(() => tell(areBridgesTold ? [bridge] : []));
}

async function tell(bridges: readonly string[]): Promise<void> {
  const options = { IFLA_BR_NF_CALL_IPTABLES: 1, IFLA_BR_NF_CALL_IP6TABLES: 1 };
  for (const name of bridges) await setLink(name, { kind: "bridge", options });
}

/** Lets other programs switch the host's setting off. Our bridges keep their own. */
export function releaseBridgedFrames(): void {
  releaseSysctls(settings);
}

/** Whether the bridged frames of an IP version pass the hooks of IP now. */
export async function areBridgedFramesFiltered(version: 4 | 6): Promise<boolean> {
  return (
    areBridgesTold || (await readSysctl(`net/bridge/bridge-nf-call-${version === 4 ? "ip" : "ip6"}tables`)) === "1"
  );
}

async function isLoaded(): Promise<boolean> {
  return (await readSysctl("net/bridge/bridge-nf-call-iptables")) !== undefined;
}

/** @throws HOST_REQUIREMENT_MISSING */
async function loadModule(): Promise<void> {
  if (performance.now() >= nextLoadAt) {
    nextLoadAt = performance.now() + loadEveryMs;
    const attempts = [
      () => check(physdevRule()),
      () => run("modprobe", [module]),
      // Our systemd unit may not load modules itself.
      () => run("systemctl", ["start", `modprobe@${module}.service`]),
    ];
    for (const attempt of attempts) {
      await attempt().catch(() => ignoreError("br-netfilter-is-checked-afterwards"));
      if (await isLoaded()) return;
    }
  }
  const remedy = `Run modprobe ${module} on the host, or use a kernel with CONFIG_BRIDGE_NETFILTER`;
  throw unfiltered(`cannot load the kernel module ${module}. ${remedy}`);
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

function unfiltered(reason: string, cause?: unknown): Error {
  const text = `policies and Services do not work, because the kernel does not filter bridged frames: ${reason}`;
  return hostError("HOST_REQUIREMENT_MISSING", text, { missing: module }, cause);
}
