/** On which side of a LAN port each MAC is, as the port's rules record it (lan-rules.ts). */

import { deleteMacEntries } from "../../host/netlink/neighbour.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { listElements } from "../../host/nftables/listing.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { lanMacsMax, lanSets, lanTableOf } from "./lan-rules.ts";

export interface LanMac {
  readonly mac: string;
  /** It is on the LAN. False: it is in the mesh, or on another LAN. */
  readonly isDevice: boolean;
}

/** The MACs that sent a frame through the port within five minutes. */
export async function listLanMacs(port: string): Promise<readonly LanMac[]> {
  const side = async (isDevice: boolean) => {
    const elements = await listElements(lanTableOf(port), isDevice ? lanSets.devices : lanSets.remotes);
    return (elements ?? []).map(({ key }) => ({ mac: String(key[0]), isDevice }));
  };
  return [...(await side(true)), ...(await side(false))];
}

/** Replaces the port's recorded MACs. */
export async function setLanMacs(port: string, macs: readonly LanMac[]): Promise<void> {
  const { family, name } = lanTableOf(port);
  const to = new Transaction({ family, name });
  for (const set of [lanSets.devices, lanSets.remotes]) {
    const side = macs.filter(({ isDevice }) => isDevice === (set === lanSets.devices));
    to.flushSet(set);
    to.addElements(
      set,
      side.slice(0, lanMacsMax / 2).map(({ mac }) => ({ key: mac })),
    );
  }
  await commit(to);
}

/**
 * The bridge may have learned the devices behind its TAP device, and would not pass their frames to the port. Deleting these entries
 * cannot move the MAC of a container.
 */
export async function forgetBehindTap(tap: string, macs: readonly string[]): Promise<void> {
  await deleteMacEntries(macs.map((mac) => ({ kind: "learned", mac, device: tap })));
}
