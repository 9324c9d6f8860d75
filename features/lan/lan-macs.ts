/**
 * Reads and writes the nftables sets in which a LAN port's rules record whether each MAC is on the LAN (lan-rules.ts).
 */

import { deleteMacEntries } from "../../host/netlink/neighbour.ts";
import { commit } from "../../host/nftables/kernel.ts";
import { listElements } from "../../host/nftables/listing.ts";
import { Transaction } from "../../host/nftables/transaction.ts";
import { lanMacsMax, lanSets, lanTableOf } from "./lan-rules.ts";

export interface LanMac {
  readonly mac: string;
  /** True if the MAC belongs to a device on this LAN. False if it is in the mesh or on another LAN. */
  readonly isDevice: boolean;
}

/** Lists the source MACs of the frames that passed the port, in either direction, within the last five minutes. */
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
  const transaction = new Transaction({ family, name });
  for (const set of [lanSets.devices, lanSets.remotes]) {
    const side = macs.filter(({ isDevice }) => isDevice === (set === lanSets.devices));
    transaction.flushSet(set);
    transaction.addElements(
      set,
      side.slice(0, lanMacsMax / 2).map(({ mac }) => ({ key: mac })),
    );
  }
  await commit(transaction);
}

/**
 * Deletes the bridge's learned entries for these MACs on its TAP device. While another host forwarded for the LAN, the
 * bridge may have learned the devices there, and so would not send their frames to the LAN port. Deleting entries,
 * unlike adding them, cannot move the MAC of a container.
 */
export async function forgetBehindTap(tap: string, macs: readonly string[]): Promise<void> {
  await deleteMacEntries(macs.map((mac) => ({ kind: "learned", mac, device: tap })));
}
