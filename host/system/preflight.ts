/**
 * Checks whether this host can run a router: root privileges, /dev/net/tun, writable sysctls, and the programs that the
 * router starts. Each missing requirement comes with a remedy.
 */
import { access, constants } from "node:fs/promises";
import { hostError } from "../error.ts";
import { missingOptions } from "../kernel/missing-options.ts";
import { type KernelOption, kernelRemedy, lackText } from "../kernel/options.ts";
import { isInstalled } from "../run.ts";
import { installCommand } from "./packages.ts";
import { isInUserNamespace } from "./user-namespace.ts";

export interface SystemRequirement {
  readonly name: "root" | "/dev/net/tun" | "/proc/sys" | "nsenter";
  readonly met: boolean;
  /** What the user should do if the requirement is not met. */
  readonly remedy: string;
}

const writableSettings =
  "it is read-only: run mount -o remount,rw /proc/sys, start the container with --privileged, or set ProtectKernelTunables=no in the systemd unit";
const tunInContainer =
  'give the container /dev/net/tun: on Proxmox run pct set ID --dev0 /dev/net/tun; for LXC add "lxc.mount.entry = /dev/net/tun dev/net/tun none bind,create=file" to its configuration';

/** Checks all requirements, and returns each with its result. */
export async function checkRequirements(): Promise<readonly SystemRequirement[]> {
  const settingsError = await accessError("/proc/sys/net/ipv4/ip_forward", constants.W_OK);
  return [
    {
      name: "root",
      met: process.geteuid?.() === 0,
      remedy: "run the command as root, because it changes the host's network configuration",
    },
    {
      name: "/dev/net/tun",
      met: (await accessError("/dev/net/tun", constants.R_OK | constants.W_OK)) === undefined,
      remedy: isInUserNamespace ? tunInContainer : "load the module (modprobe tun), or give the container /dev/net/tun",
    },
    { name: "/proc/sys", met: settingsError?.code !== "EROFS", remedy: writableSettings },
    { name: "nsenter", met: await isInstalled("nsenter"), remedy: installCommand("nsenter") ?? "install nsenter" },
  ];
}

/**
 * Checks the host and its kernel, and returns the optional kernel features that are missing.
 * @throws HOST_REQUIREMENT_MISSING if something essential is missing. The message names each item with its remedy
 */
export async function assertRequirements(): Promise<readonly KernelOption[]> {
  const missing = (await checkRequirements()).filter((requirement) => !requirement.met);
  if (missing.length === 0) return assertKernel();
  const text = missing.map(({ name, remedy }) => `${name} (${remedy})`).join(", ");
  throw hostError("HOST_REQUIREMENT_MISSING", `this host is missing ${text}`, {
    missing: missing.map(({ name }) => name).join(", "),
  });
}

async function assertKernel(): Promise<readonly KernelOption[]> {
  const all = await missingOptions();
  const missing = all.filter(({ isRequired }) => isRequired);
  if (missing.length === 0) return all;
  throw hostError("HOST_REQUIREMENT_MISSING", `${missing.map(lackText).join("; ")}. To run weave, ${kernelRemedy}`, {
    missing: missing.map(({ name }) => name).join(", "),
  });
}

function accessError(path: string, mode: number): Promise<NodeJS.ErrnoException | undefined> {
  return access(path, mode).then(
    () => undefined,
    (error: NodeJS.ErrnoException) => error,
  );
}
