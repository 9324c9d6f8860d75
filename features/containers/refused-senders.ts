/**
 * Reports containers that send from a MAC or an address that they were not given, which anti-spoofing drops
 * (host/spoofing/spoof.ts). The cause is a floating address, a changed MAC, or an attack. The router reads the kernel's
 * list of refused senders for each status request, and every `logEveryMs` for the log.
 */

import { formatCidr } from "../../base/address.ts";
import { familyOf, ipOf } from "../../base/ip.ts";
import { linkLocalOfMac } from "../../base/ipv6.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import { containerInterface } from "../../host/containers/attach.ts";
import { type Attachment, startsClosed } from "../../host/containers/attachment.ts";
import { sameAddress } from "../../host/containers/inside.ts";
import { defaultNetwork } from "../../host/devices/network-devices.ts";
import { isAllowed } from "../../host/spoofing/allowed-address.ts";
import type { RefusedSender } from "../../host/spoofing/spoof.ts";
import type { Task } from "../../host/system/periodic.ts";
import type { FeatureContext } from "../feature.ts";
import type { Networks } from "../networks/host-networks.ts";
import { type EndpointRow, visibleContainerId } from "./endpoint-row.ts";
import type { ContainersPlatform } from "./platform.ts";

/** How often refused senders are logged. This is shorter than the time for which the kernel remembers them. */
const logEveryMs: Millis = 60_000;

export interface SenderRefusal {
  readonly container: string;
  readonly interface: string;
  /** The source MAC of the refused packets. `address` is their source IP address. */
  readonly mac: string;
  readonly address: string;
  /** Whether the container's MAC is refused, so that none of its packets arrive. */
  readonly isCutOff: boolean;
  /** A sentence for the user, with the remedy. */
  readonly text: string;
}

export function refusalsAmong(
  rows: readonly EndpointRow[],
  refused: readonly RefusedSender[],
  networks: Pick<Networks, "find">,
): readonly SenderRefusal[] {
  return refused.flatMap(({ port, mac, address }) => {
    const attachment = rows.find(({ hostInterface }) => hostInterface === port);
    // Ignore a container that has gone meanwhile, and an interface that has no address yet.
    if (attachment === undefined || address === "0.0.0.0" || address === "::") return [];
    const { name: shown, interface: name, allowed = [] } = attachment;
    const container = visibleContainerId(attachment);
    const isCutOff = mac !== attachment.mac && !isAllowed(allowed, mac);
    // Ignore a source that has been allowed since the kernel recorded it.
    if (!isCutOff && (mac !== attachment.mac || isAllowed(allowed, address))) return [];
    const isOfOtherInterface =
      !isCutOff &&
      !isOwn(attachment, address) &&
      rows.some(
        (row) =>
          visibleContainerId(row) === container &&
          (isOwn(row, address) || row.egressInterface?.addresses.includes(address)),
      );
    const text = isOfOtherInterface
      ? `container ${shown} is sending from ${address} on an interface that belongs to a different network, so this host is dropping those packets. Do not bind the application to that address`
      : `container ${shown} ${textOf({ ...attachment, containerId: shown, networkName: networks.find(attachment.network)?.name }, { mac, address, isCutOff })}`;
    return [{ container, interface: name, mac, address, isCutOff, text }];
  });
}

type Sender = Attachment & { readonly networkName: string | undefined };

function textOf(
  attachment: Sender,
  { mac, address, isCutOff }: Pick<SenderRefusal, "mac" | "address" | "isCutOff">,
): string {
  if (isCutOff)
    return `is sending from MAC address ${mac} instead of ${attachment.mac}, so this host is dropping all its packets${remedy(attachment, mac)}`;
  if (!isOwn(attachment, address))
    return `is sending from ${address}, which is not assigned to it, so this host is dropping those packets${remedy(attachment, address)}`;
  const everything = familyOf(address) === "IPv6" ? "::/0" : "0.0.0.0/0";
  return `is sending packets that only a router or DHCP server is allowed to send, so this host is dropping them${remedy(attachment, everything)}`;
}

function isOwn({ mac, addresses, ipv6 }: Attachment, address: string): boolean {
  return [linkLocalOfMac(mac), ...addresses.map(formatCidr), ...ipv6].some((own) => sameAddress(ipOf(own), address));
}

/**
 * Tells the user how to allow the source. The advice repeats the addresses that are allowed already, because the
 * setting replaces the whole list.
 */
function remedy(
  { containerId, runtime, interface: name, network, networkName, allowed = [] }: Sender,
  wanted: string,
): string {
  const all = [...allowed, wanted];
  const lead = ". If this is intentional,";
  if (startsClosed({ runtime })) return `${lead} give it the label weave.allow-address=${all.join(",")}`;
  if (runtime?.kind === "cni")
    return `${lead} add "allowAddresses": ${JSON.stringify(all)} to its network configuration`;
  const where = network === defaultNetwork ? "" : ` --network ${networkName}`;
  const flag = where + (name === containerInterface ? "" : ` --interface ${name}`);
  return `${lead} run weave attach --allow-address ${all.join(" --allow-address ")}${flag} ${containerId}`;
}

type Deps = Pick<FeatureContext, "event"> & {
  readonly platform: Pick<ContainersPlatform, "readRefusedSenders">;
  readonly table: { all(): readonly EndpointRow[] };
  readonly networks: Pick<Networks, "find">;
};

/** Turns the kernel's list of refused senders into messages, and logs each pair of container and address once. */
export class RefusedSenders {
  readonly name = "refused senders";
  readonly tasks: readonly Task[] = [{ everyMs: logEveryMs, run: () => this.#logRefusals() }];
  readonly #deps: Deps;
  #told: ReadonlySet<string> = new Set();

  constructor(deps: Deps) {
    this.#deps = deps;
  }

  /** Calls `refusals` only for its side effect, the logging. */
  async #logRefusals(): Promise<void> {
    this.refusals(await this.#deps.platform.readRefusedSenders());
  }

  refusals(refused: readonly RefusedSender[]): readonly SenderRefusal[] {
    const rows = this.#deps.table.all();
    const refusals = refusalsAmong(rows, refused, this.#deps.networks);
    for (const { container: id, interface: name, mac, address, text } of refusals) {
      const container = rows.find((row) => visibleContainerId(row) === id)?.name ?? id;
      if (!this.#told.has(text))
        this.#deps.event(event("warn", "sender-refused", { container, interface: name, mac, address }));
    }
    this.#told = new Set(refusals.map(({ text }) => text));
    return refusals;
  }
}
