/** Checks the required kernel features and programs. Pure; the facts are gathered in `inspect.ts`. */
import { type KernelOption, kernelRemedy, lackText } from "../../host/kernel/options.ts";
import type { SystemRequirement } from "../../host/system/preflight.ts";
import { privilegeRemedy } from "../../host/system/user-namespace.ts";
import type { DiagnosisCode } from "./diagnoses.ts";
import { type Finding, fail, okFinding, unchecked, warn } from "./finding.ts";

export interface KernelFacts {
  readonly requirements: readonly SystemRequirement[];
  /** The kernel's missing configuration options. Undefined without root, because only root can test for them. */
  readonly missingOptions: readonly KernelOption[] | undefined;
  readonly isInUserNamespace: boolean;
  /** Whether the bridge forwards IPv4. Undefined if no container needs forwarding. */
  readonly forwards: boolean | undefined;
}

export function kernelFindings(facts: KernelFacts): readonly Finding[] {
  return [...facts.requirements.map(requirement), ...options(facts), ...unprivileged(facts), ...forwarding(facts)];
}

const needs: Readonly<Record<SystemRequirement["name"], readonly [code: DiagnosisCode, why: string]>> = {
  root: ["root", "many checks need root, and are skipped"],
  "/dev/net/tun": ["tun", "the packet thread takes containers' frames from a TAP device"],
  "/proc/sys": ["sysctl", "each container's interface needs settings there"],
  nsenter: ["programs", "the router needs it to run programs in other network namespaces"],
};

function requirement({ name, met, remedy }: SystemRequirement): Finding {
  const [code, why] = needs[name];
  if (met) return okFinding(code, name === "root" ? "the command runs as root" : `${name} can be used`);
  if (name === "root") return warn(code, "the command does not run as root", why, "sudo weave doctor");
  return fail(code, `${name} is missing, or cannot be used`, why, remedy);
}

function forwarding({ forwards }: KernelFacts): readonly Finding[] {
  if (forwards !== false) return [];
  return [
    fail(
      "ip-forward",
      "this host is a gateway of containers, and its bridge does not forward IPv4",
      "its containers reach the mesh, and nothing beyond it; Services do not work",
      "weave launch; a running router turns forwarding on again within seconds, and weave logs says why if it cannot",
    ),
  ];
}

/**
 * Lists what weave cannot do if this host is itself an unprivileged container. These findings are only hints, because
 * the router warns of each lost protection.
 */
function unprivileged({ isInUserNamespace }: KernelFacts): readonly Finding[] {
  if (!isInUserNamespace) return [];
  const programs =
    "an unprivileged container cannot load eBPF programs. So there is no checksum guard and no XDP, the gate does not cover docker_gwbridge and LAN ports, and doctor cannot test the firewall";
  const buffers =
    "an unprivileged container cannot enlarge socket buffers beyond the outer machine's limits, which may cost speed and refuse large policies";
  const limits = "sysctl -w net.core.rmem_max=16777216 net.core.wmem_max=16777216";
  return [
    { ...okFinding("unprivileged", programs), next: `if you need these, ${privilegeRemedy}` },
    { ...okFinding("unprivileged", buffers), next: `on the machine that runs this container: ${limits}` },
  ];
}

/**
 * Reports missing kernel options. A missing option that is not required is only a hint, because the feature that needs
 * it reports its own failure when it is used.
 */
function options({ missingOptions }: KernelFacts): readonly Finding[] {
  if (missingOptions === undefined)
    return [unchecked("kernel", "the kernel's options were not checked, because that needs root", "sudo weave doctor")];
  if (missingOptions.length === 0) return [okFinding("kernel", "the kernel has the options that weave uses")];
  return missingOptions.map((option) =>
    option.isRequired
      ? fail("kernel", lackText(option), "no router starts without it", kernelRemedy)
      : { ...okFinding("kernel", lackText(option)), next: `if you need that, ${kernelRemedy}` },
  );
}
