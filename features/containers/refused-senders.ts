/**
 * Containers that send from a MAC or an address that they were not given, which anti-spoofing drops (host/spoof.ts): a
 * floating address, another MAC, or an attack. The kernel is asked when status is, and every `logEveryMs` for the log.
 */

import { formatCidr } from "../../base/address.ts";
import { familyOf, ipOf } from "../../base/ip.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { isAllowed } from "../../host/allowed-address.ts";
import { containerInterface } from "../../host/attach.ts";
import type { Attachment } from "../../host/attachment.ts";
import { sameAddress } from "../../host/inside.ts";
import { defaultNetwork } from "../../host/network-devices.ts";
import type { Task } from "../../host/periodic.ts";
import { type RefusedSender, readRefusedSenders } from "../../host/spoof.ts";
import type { FeatureContext } from "../feature.ts";
import { type EndpointRow, idOf } from "./endpoint-row.ts";

/** Shorter than the kernel remembers them. */
const logEveryMs: Millis = 60_000;

export interface Refusal {
  readonly container: string;
  readonly interface: string;
  /** The source addresses that were refused. */
  readonly mac: string;
  readonly address: string;
  /** Its MAC is refused, so nothing that it sends arrives. */
  readonly isCutOff: boolean;
  /** A sentence for the user, with the remedy. */
  readonly text: string;
}

export function refusalsAmong(rows: readonly EndpointRow[], refused: readonly RefusedSender[]): readonly Refusal[] {
  return refused.flatMap(({ port, mac, address }) => {
    const attachment = rows.find(({ hostInterface }) => hostInterface === port);
    // Gone meanwhile, or an interface that has no address yet.
    if (attachment === undefined || address === "0.0.0.0" || address === "::") return [];
    const { name: shown, interface: name, allowed = [] } = attachment;
    const container = idOf(attachment);
    const isCutOff = mac !== attachment.mac && !isAllowed(allowed, mac);
    // Allowed since.
    if (!isCutOff && (mac !== attachment.mac || isAllowed(allowed, address))) return [];
    const text = `container ${shown} ${textOf({ ...attachment, containerId: shown }, { mac, address, isCutOff })}`;
    return [{ container, interface: name, mac, address, isCutOff, text }];
  });
}

function textOf(
  attachment: Attachment,
  { mac, address, isCutOff }: Pick<Refusal, "mac" | "address" | "isCutOff">,
): string {
  if (isCutOff)
    return `sends from MAC ${mac} instead of ${attachment.mac}, so this host drops all its packets${remedy(attachment, mac)}`;
  if (!isOwn(attachment, address))
    return `sends from ${address}, which is not assigned to it, so this host drops these packets${remedy(attachment, address)}`;
  const everything = familyOf(address) === "IPv6" ? "::/0" : "0.0.0.0/0";
  return `sends packets that only a router or a DHCP server may send, and this host drops them${remedy(attachment, everything)}`;
}

function isOwn({ mac, addresses, ipv6 }: Attachment, address: string): boolean {
  return [linkLocalOfMac(mac), ...addresses.map(formatCidr), ...ipv6].some((own) => sameAddress(ipOf(own), address));
}

function remedy({ containerId, runtimeId, interface: name, tag, network }: Attachment, allowed: string): string {
  if (runtimeId !== undefined) return `. To allow them, give the container the label weave.allow-address=${allowed}`;
  if (tag !== undefined) return `. To allow them, add "allowAddresses": ["${allowed}"] to its network's configuration`;
  const where = network === defaultNetwork ? "" : " --network NAME";
  const flag = where + (name === containerInterface ? "" : ` --interface ${name}`);
  return `. To allow them: weave attach --allow-address ${allowed}${flag} ${containerId}`;
}

type Deps = Pick<FeatureContext, "event"> & { readonly table: { all(): readonly EndpointRow[] } };

/** Logs each container and address once. */
export class RefusedSenders {
  readonly name = "refused senders";
  readonly tasks: readonly Task[] = [{ everyMs: logEveryMs, run: () => this.#logRefusals() }];
  readonly #deps: Deps;
  #told: ReadonlySet<string> = new Set();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Only logs the refusals. */
  async #logRefusals(): Promise<void> {
    this.refusals(await readRefusedSenders());
  }

  refusals(refused: readonly RefusedSender[]): readonly Refusal[] {
    const rows = this.#deps.table.all();
    const refusals = refusalsAmong(rows, refused);
    for (const { container: id, interface: name, mac, address, text } of refusals) {
      const container = rows.find((row) => idOf(row) === id)?.name ?? id;
      if (!this.#told.has(text))
        this.#deps.event(event("warn", "sender-refused", { container, interface: name, mac, address }));
    }
    this.#told = new Set(refusals.map(({ text }) => text));
    return refusals;
  }
}
