/** Checks the required kernel features and programs. Pure; the facts are gathered in `inspect.ts`. */
import { type KernelOption, kernelRemedy, lackText } from "../../host/kernel/options.ts";
import type { Requirement } from "../../host/preflight.ts";
import { privilegeRemedy } from "../../host/user-namespace.ts";
import type { DiagnosisCode } from "./diagnoses.ts";
import { type Finding, fail, ok, unchecked, warn } from "./finding.ts";

export interface KernelFacts {
  readonly requirements: readonly Requirement[];
  /** Undefined: only root can ask the kernel. */
  readonly missingOptions: readonly KernelOption[] | undefined;
  readonly isInUserNamespace: boolean;
  /** Whether the bridge forwards IPv4; undefined: no container needs it. */
  readonly forwards: boolean | undefined;
}

export function kernelFindings(facts: KernelFacts): readonly Finding[] {
  return [...facts.requirements.map(requirement), ...options(facts), ...unprivileged(facts), ...forwarding(facts)];
}

const needs: Readonly<Record<Requirement["name"], readonly [code: DiagnosisCode, why: string]>> = {
  root: ["root", "much of this host cannot be looked at"],
  "/dev/net/tun": ["tun", "the packet thread takes containers' frames from a TAP device"],
  "/proc/sys": ["sysctl", "each container's interface needs settings there"],
  nsenter: ["programs", "a router changes the host's network with it"],
};

function requirement({ name, met, remedy }: Requirement): Finding {
  const [code, why] = needs[name];
  if (met) return ok(code, name === "root" ? "the command runs as root" : `${name} can be used`);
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

/** Only hints: the router warns of each protection that a container lacks. */
function unprivileged({ isInUserNamespace }: KernelFacts): readonly Finding[] {
  if (!isInUserNamespace) return [];
  const programs =
    "an unprivileged container cannot load eBPF programs. So there is no checksum guard and no XDP, the gate does not cover docker_gwbridge and LAN ports, and doctor cannot test the firewall";
  const buffers =
    "an unprivileged container cannot enlarge socket buffers beyond the outer machine's limits, which may cost speed and refuse large policies";
  const limits = "sysctl -w net.core.rmem_max=16777216 net.core.wmem_max=16777216";
  return [
    { ...ok("unprivileged", programs), next: `if you need these, ${privilegeRemedy}` },
    { ...ok("unprivileged", buffers), next: `on the machine that runs this container: ${limits}` },
  ];
}

/** An optional part is only a hint: a feature that is in use reports its own failure. */
function options({ missingOptions }: KernelFacts): readonly Finding[] {
  if (missingOptions === undefined)
    return [unchecked("kernel", "the kernel's options were not checked, because that needs root", "sudo weave doctor")];
  if (missingOptions.length === 0) return [ok("kernel", "the kernel has the options that weave uses")];
  return missingOptions.map((option) =>
    option.isRequired
      ? fail("kernel", lackText(option), "no router starts without it", kernelRemedy)
      : { ...ok("kernel", lackText(option)), next: `if you need that, ${kernelRemedy}` },
  );
}
