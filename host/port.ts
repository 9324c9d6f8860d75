/** How the bridge and the anti-spoofing rules treat the port of an attachment. */
import { ipOf } from "../base/ip.ts";
import { parseAllowedAddress } from "./allowed-address.ts";
import type { Attachment } from "./attachment.ts";
import type { ForwardingEntry } from "./bridge.ts";
import type { PortIdentity } from "./spoof.ts";

export function portIdentityOf(attachment: Attachment): PortIdentity {
  return {
    mac: attachment.mac,
    addresses: attachment.addresses,
    ipv6: attachment.ipv6.map(ipOf),
    allowed: attachment.allowed ?? [],
  };
}

/** The port sends from a MAC that may move, so the bridge has to learn where it is. */
export function learnsMacs({ allowed = [] }: Attachment): boolean {
  return allowed.some((text) => parseAllowedAddress(text)?.kind === "mac");
}

/** The MAC that no frame moves away from the port. */
export function pinnedOf({ mac, hostInterface }: Attachment): ForwardingEntry {
  return { mac, port: hostInterface };
}
