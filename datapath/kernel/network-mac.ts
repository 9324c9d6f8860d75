/**
 * A MAC within its network, as the datapath process reports it: `aa:bb:cc:dd:ee:ff@7`, or the MAC alone in the default
 * network.
 */
import { defaultNetwork } from "../../host/devices/network-devices.ts";

export function macIn(network: number, mac: string): string {
  return network === defaultNetwork ? mac : `${mac}@${network}`;
}

export function splitMac(text: string): { readonly network: number; readonly mac: string } {
  const [mac = "", network = defaultNetwork] = text.split("@");
  return { network: Number(network), mac };
}
