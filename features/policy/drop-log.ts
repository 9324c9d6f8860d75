/**
 * The packets that nftables rules logged to a group (`log group N`) in our network namespace, such as those that a
 * policy drops. They arrive up to 50 ms after they were logged. The kernel keeps about a thousand unread ones.
 */
import { closeSync } from "node:fs";
import { getSystemErrorName } from "node:util";
import type { WeaveError } from "../../base/error.ts";
import { loadAddon } from "../../host/addon.ts";
import { hostError } from "../../host/error.ts";
import { decodeLoggedPacket, type LoggedPacket } from "./logged-packet.ts";

export interface DropLog {
  /** The packets since the last call, oldest first, about a thousand at most. Never blocks. */
  take(): readonly LoggedPacket[];
  /** Frees the group; nothing is taken any more. */
  close(): void;
}

/**
 * @param group 0 to 65535, the rules'
 * @throws HOST_LOG_GROUP_TAKEN, or HOST_REQUIREMENT_MISSING when the kernel cannot log to a group
 */
export function openDropLog(group: number): DropLog {
  const addon = loadAddon();
  const descriptor = addon.openLog(group);
  if (descriptor < 0) throw refusal(group, getSystemErrorName(descriptor));
  let isOpen = true;
  return {
    take() {
      if (!isOpen) return [];
      return addon.takeLogged(descriptor).flatMap(([prefix, packet]) => decodeLoggedPacket(prefix, packet) ?? []);
    },
    close() {
      if (isOpen) closeSync(descriptor);
      isOpen = false;
    },
  };
}

/**
 * The kernel returns EPERM for a group that another program uses, and for all groups without the right to administer
 * the network.
 */
function refusal(group: number, error: string): WeaveError {
  if (!["EPERM", "EBUSY", "EEXIST"].includes(error)) {
    const text = `the kernel hands no logged packets to programs (${error}): load its module nfnetlink_log`;
    return hostError("HOST_REQUIREMENT_MISSING", text, { missing: "nfnetlink_log" });
  }
  const whose = "/proc/net/netfilter/nfnetlink_log shows whose";
  const message = `packets logged to group ${group} go to another program (${whose}), or we lack CAP_NET_ADMIN`;
  return hostError("HOST_LOG_GROUP_TAKEN", message, { group });
}
