/**
 * Frames that pass from one port of a bridge to another meet the rules of IP packets only if br_netfilter is loaded and told
 * to (Documentation/networking/ip-sysctl, bridge-nf-call-iptables). Other programs switch it off to spare their own bridges. Our
 * bridges are told so by themselves, too, which they do not touch: so nothing passes until the setting is back.
 */
import { hostError } from "./error.ts";
import { ipBatch, showLinks } from "./link.ts";
import { networkOfBridge } from "./network-devices.ts";
import { run } from "./run.ts";
import { hasIpv6, readSysctl, releaseSysctls, writeSysctls } from "./sysctl.ts";
import { oneAtATime } from "./turns.ts";

const module = "br_netfilter";
const settings = ["iptables", ...(hasIpv6 ? ["ip6tables"] : [])].map((name) => `net/bridge/bridge-nf-call-${name}`);

let areBridgesTold = false;
const inTurn = oneAtATime();

/**
 * Switches the filtering on. Two small files are read when it is on already.
 * @throws HOST_REQUIREMENT_MISSING, HOST_COMMAND_FAILED
 */
export async function filterBridgedFrames(): Promise<void> {
  await inTurn(async () => {
    if (areBridgesTold) return;
    const bridges = (await showLinks(["type", "bridge"])).map(({ ifname }) => ifname);
    await tell(bridges.filter((name) => networkOfBridge(name) !== undefined));
    areBridgesTold = true;
  });
  if ((await Promise.all(settings.map(readSysctl))).includes(undefined)) await loadModule();
  try {
    await writeSysctls(Object.fromEntries(settings.map((name) => [name, "1"])));
  } catch (error) {
    const text = `policies cannot be enforced: the kernel does not show bridged frames to its rules (modprobe ${module}; sysctl ${settings.map((name) => `${name.replaceAll("/", ".")}=1`).join(" ")})`;
    throw hostError("HOST_REQUIREMENT_MISSING", text, { module }, error);
  }
}

/** For the bridge of a separate network, before its first container. @throws HOST_COMMAND_FAILED */
export function filterNewBridge(bridge: string): Promise<void> {
  return inTurn(() => tell(areBridgesTold ? [bridge] : []));
}

async function tell(bridges: readonly string[]): Promise<void> {
  const lines = bridges.map((name) => `link set dev ${name} type bridge nf_call_iptables 1 nf_call_ip6tables 1`);
  if (lines.length > 0) await ipBatch(lines);
}

/** No policy needs it any more: other programs may switch it off. */
export function releaseBridgedFrames(): void {
  releaseSysctls(settings);
}

/** Our unit may load no modules, but systemd does it for us. Whether it helped the settings tell. */
async function loadModule(): Promise<void> {
  await run("modprobe", [module])
    .catch(() => run("systemctl", ["start", `modprobe@${module}.service`]))
    .catch(() => {});
}
