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
  root: ["root", "many checks require root and were skipped"],
  "/dev/net/tun": ["tun", "the packet thread reads container traffic from a TAP device"],
  "/proc/sys": ["sysctl", "the router uses it to configure each container's interface"],
  nsenter: ["programs", "the router needs it to run programs in other network namespaces"],
};

function requirement({ name, met, remedy }: SystemRequirement): Finding {
  const [code, why] = needs[name];
  if (met) return okFinding(code, name === "root" ? "doctor is running as root" : `${name} is available`);
  if (name === "root") return warn(code, "doctor is not running as root", why, "sudo weave doctor");
  return fail(code, `${name} is missing or unusable`, why, remedy);
}

function forwarding({ forwards }: KernelFacts): readonly Finding[] {
  if (forwards !== false) return [];
  return [
    fail(
      "ip-forward",
      "this host is a gateway for containers, but IPv4 forwarding is disabled on its bridge",
      "its containers cannot reach anything outside the mesh, and Services do not work",
      "run weave launch. A running router re-enables forwarding within seconds; if it does not, check weave logs for the reason",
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
    "an unprivileged container cannot load eBPF programs. As a result, the checksum guard and XDP are unavailable, the gate does not cover docker_gwbridge or LAN ports, and doctor cannot test the firewall";
  const buffers =
    "an unprivileged container cannot enlarge socket buffers beyond the limits set by the underlying machine. This may reduce throughput and prevent large policies from loading";
  const limits = "sysctl -w net.core.rmem_max=16777216 net.core.wmem_max=16777216";
  return [
    { ...okFinding("unprivileged", programs), next: `if you need these features, ${privilegeRemedy}` },
    { ...okFinding("unprivileged", buffers), next: `on the machine that runs this container: ${limits}` },
  ];
}

/**
 * Reports missing kernel options. A missing option that is not required is only a hint, because the feature that needs
 * it reports its own failure when it is used.
 */
function options({ missingOptions }: KernelFacts): readonly Finding[] {
  if (missingOptions === undefined)
    return [unchecked("kernel", "kernel options were not checked, because that requires root", "sudo weave doctor")];
  if (missingOptions.length === 0) return [okFinding("kernel", "the kernel has the options that weave uses")];
  return missingOptions.map((option) =>
    option.isRequired
      ? fail("kernel", lackText(option), "the router cannot start without it", kernelRemedy)
      : { ...okFinding("kernel", lackText(option)), next: `if you need this feature, ${kernelRemedy}` },
  );
}
