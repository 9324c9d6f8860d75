/** Checks the required kernel features and programs. Pure; the facts are gathered in `inspect.ts`. */
import { type KernelOption, kernelRemedy, lackText } from "../../host/kernel/options.ts";
import { type Finding, fail, ok, warn } from "./finding.ts";

export interface KernelFacts {
  /** `missing`: no /dev/net/tun. `denied`: it exists and cannot be opened. */
  readonly tunDevice: "ok" | "missing" | "denied";
  /** Undefined: only root can ask the kernel. */
  readonly missingOptions: readonly KernelOption[] | undefined;
  /** Programs that are not installed, with Debian's package. */
  readonly missingPrograms: readonly { readonly name: string; readonly remedy: string }[];
  readonly root: boolean;
  /** `net.ipv4.ip_forward`; undefined: no container needs it. */
  readonly forwards: boolean | undefined;
  /** The remedy for a read-only /proc/sys. */
  readonly settingsRemedy: string | undefined;
}

export function kernelFindings(facts: KernelFacts): readonly Finding[] {
  return [rights(facts), programs(facts), tun(facts), settings(facts), ...options(facts), ...forwarding(facts)];
}

function forwarding({ forwards }: KernelFacts): readonly Finding[] {
  if (forwards !== false) return [];
  return [
    fail(
      "ip-forward",
      "this host is a gateway of containers, and net.ipv4.ip_forward is 0",
      "its containers reach the mesh, and nothing beyond it; Services do not work",
      "sysctl -w net.ipv4.ip_forward=1, and the same in /etc/sysctl.d; a running router sets it again within seconds",
    ),
  ];
}

function rights({ root }: KernelFacts): Finding {
  if (root) return ok("root", "the command runs as root");
  return warn("root", "the command does not run as root", "much of this host cannot be looked at", "sudo weave doctor");
}

function programs({ missingPrograms }: KernelFacts): Finding {
  if (missingPrograms.length === 0) return ok("programs", "nsenter is installed");
  const names = missingPrograms.map(({ name }) => name).join(", ");
  const remedies = missingPrograms.map(({ remedy }) => remedy).join("; ");
  return fail("programs", `not installed: ${names}`, "a router changes the host's network with it", remedies);
}

function tun({ tunDevice }: KernelFacts): Finding {
  const matters = "the packet thread takes containers' frames from a TAP device";
  switch (tunDevice) {
    case "ok":
      return ok("tun", "/dev/net/tun can be opened");
    case "missing":
      return fail("tun", "there is no /dev/net/tun", matters, "modprobe tun; in a container, give it /dev/net/tun");
    case "denied":
      return fail(
        "tun",
        "/dev/net/tun cannot be opened",
        matters,
        "be root, and allow the device (--device /dev/net/tun)",
      );
  }
}

function settings({ settingsRemedy }: KernelFacts): Finding {
  if (settingsRemedy === undefined) return ok("sysctl", "/proc/sys can be written");
  return fail(
    "sysctl",
    "/proc/sys cannot be written",
    "each container's interface needs settings there",
    settingsRemedy,
  );
}

/** An optional part is only a hint: a feature that is in use reports its own failure. */
function options({ missingOptions }: KernelFacts): readonly Finding[] {
  if (missingOptions?.length === 0) return [ok("kernel", "the kernel has the options that weave uses")];
  return (missingOptions ?? []).map((option) =>
    option.isRequired
      ? fail("kernel", lackText(option), "no router starts without it", kernelRemedy)
      : { ...ok("kernel", lackText(option)), next: `if you need that, ${kernelRemedy}` },
  );
}
