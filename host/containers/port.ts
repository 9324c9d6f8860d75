/** How the bridge and the anti-spoofing rules treat the port of an attachment. */
import { ipOf } from "../../base/ip.ts";
import type { ForwardingEntry } from "../devices/bridge.ts";
import { parseAllowedAddress } from "../spoofing/allowed-address.ts";
import type { PortIdentity } from "../spoofing/spoof.ts";
import type { Attachment } from "./attachment.ts";

export function portIdentityOf(attachment: Attachment): PortIdentity {
  return {
    mac: attachment.mac,
    addresses: attachment.addresses,
    ipv6: attachment.ipv6.map(ipOf),
    allowed: attachment.allowed ?? [],
  };
}

/** Whether the bridge must learn MACs on the port, because the container may use a MAC that moves between ports. */
export function learnsMacs({ allowed = [] }: Attachment): boolean {
  return allowed.some((text) => parseAllowedAddress(text)?.kind === "mac");
}

/** Returns the static forwarding entry that binds the container's own MAC to its port. */
export function pinnedOf({ mac, hostInterface }: Attachment): ForwardingEntry {
  return { mac, port: hostInterface };
}
