/** Everything that the recording of flows needs from the machine, apart from the kernel's reconciler. */
import { countAttachedPackets } from "../../host/containers/attachment.ts";
import { areBridgedFramesFiltered } from "../../host/devices/bridged-frames.ts";
import { searchDomainsIn } from "../../host/system/resolv-conf.ts";
import { ownAddresses } from "../../host/underlay/underlay-devices.ts";
import { countFlows, type FlowCounts } from "./flow-counters.ts";
import { readRecordFile, removeRecordFile, writeRecordFile } from "./record-file.ts";

export interface FlowsPlatform {
  /** Reads the kernel's counters, with times by the router's clock. Returns undefined if the rules are missing. */
  countFlows(): Promise<FlowCounts | undefined>;
  /** The number of packets that have passed the ports of all containers. */
  countAttachedPackets(): number;
  /** Whether frames of this IP version on the mesh's bridges pass the IP hooks of netfilter. */
  areBridgedFramesFiltered(version: 4 | 6): Promise<boolean>;
  /** The addresses of all interfaces of the host. */
  ownAddresses(): readonly string[];
  /** Returns the search list in a container's resolv.conf, or else the host's. */
  searchDomainsIn(file: string | undefined): readonly string[];
  /** The wall-clock time, in milliseconds since 1970. */
  unixMs(): number;
  /** Returns undefined if the file does not exist. The three file operations throw the system's errors. */
  readRecordFile(path: string): Promise<string | undefined>;
  writeRecordFile(path: string, text: string): Promise<void>;
  removeRecordFile(path: string): Promise<void>;
}

export const realFlowsPlatform: FlowsPlatform = {
  countFlows: () => countFlows(),
  countAttachedPackets,
  areBridgedFramesFiltered,
  ownAddresses,
  searchDomainsIn,
  unixMs: () => Date.now(),
  readRecordFile,
  writeRecordFile,
  removeRecordFile,
};
