/**
 * Whether this host is an unprivileged container, such as those of Proxmox (decision 0159). Its root may configure the network, but not
 * load eBPF programs or modules, rewrite ports without NAT, or exceed the outer host's limits for socket buffers.
 */
import { readText } from "./text-file.ts";

/** The first user namespace maps all ids to themselves (user_namespaces(7)). A kernel without the feature has no such file. */
export const isInUserNamespace: boolean = !/^\s*0\s+0\s+4294967295\s*$/.test(
  readText("/proc/self/uid_map") ?? "0 0 4294967295",
);

/** The setting that allows eBPF programs. No narrower one exists: they need capabilities in the first user namespace. */
export const privilegeRemedy =
  "use a privileged container (Proxmox: restore it with --unprivileged 0; LXC: no lxc.idmap; Incus: security.privileged=true) or a virtual machine";
