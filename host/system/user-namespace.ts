/**
 * Whether this host is an unprivileged container, such as those of Proxmox
 * (docs/design/kernel.md#unprivileged-containers). Its root may configure the network, but not load eBPF programs or
 * modules, rewrite ports without NAT, or exceed the outer host's limits for socket buffers.
 */
import { readText } from "../files/text-file.ts";

/**
 * Whether this process runs outside the initial user namespace, which maps all ids to themselves (user_namespaces(7)).
 * A kernel without user namespaces has no `uid_map`.
 */
export const isInUserNamespace: boolean = !/^\s*0\s+0\s+4294967295\s*$/.test(
  readText("/proc/self/uid_map") ?? "0 0 4294967295",
);

/**
 * What the user must change to allow eBPF programs. Nothing less than a privileged container works, because loading
 * them needs capabilities in the initial user namespace.
 */
export const privilegeRemedy =
  "use a privileged container (Proxmox: restore it with --unprivileged 0; LXC: no lxc.idmap; Incus: security.privileged=true) or a virtual machine";
