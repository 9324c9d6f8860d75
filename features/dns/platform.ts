/** Everything that the DNS features need from the machine. */
import type { RunPaths } from "../../api/paths.ts";
import { hasAttachments } from "../../host/containers/attachment.ts";
import { linkLocalAddress, overlayBridge } from "../../host/devices/bridge.ts";
import { type JournalFiles, journalFilesIn } from "../../host/files/journal-files.ts";
import { missingOptions } from "../../host/kernel/missing-options.ts";
import { resolveContainer } from "../../host/runtimes/container.ts";
import { resolvedInstance, resolvedSearches, routeDomain, unrouteDomain } from "../../host/system/resolved.ts";
import { ownAddresses } from "../../host/underlay/underlay-devices.ts";
import { forgetUntranslatedQueries } from "./dns-address.ts";
import { SocketTransport } from "./socket-transport.ts";
import type { DnsTransport, QueryHandler } from "./transport.ts";

export type DnsPaths = Pick<RunPaths, "datapathSocket" | "resolved">;

export interface DnsPlatform {
  /** Creates the server's sockets, which pass their queries to `handler`. */
  openTransport(paths: DnsPaths, handler: QueryHandler): DnsTransport;
  /** Opens the files in which the addresses that containers have resolved survive a restart of the router. */
  openJournals(paths: DnsPaths): JournalFiles;
  /** The addresses of all interfaces of the host. */
  ownAddresses(): readonly string[];
  /** Finds the running container that a user names. @throws HOST_CONTAINER_UNKNOWN, HOST_CONTAINER_AMBIGUOUS */
  resolveContainer(text: string): Promise<{ readonly id: string; readonly name?: string }>;
  /** Whether any container of this host is attached, according to the kernel. */
  hasAttachments(): boolean;
  /** Whether the kernel has connection tracking zones. */
  hasZones(): Promise<boolean>;
  /** Deletes the conntrack entries of queries that were sent while the NAT rules were missing. */
  forgetUntranslatedQueries(): Promise<void>;
  readonly resolved: SystemdResolved;
}

export interface SystemdResolved {
  /** Identifies the running process of systemd-resolved. Undefined if none runs. */
  instance(): string | undefined;
  /** Whether its search list has the domain. Undefined if that is unknown. */
  searches(domain: string): boolean | undefined;
  /** Makes it send the queries for the domain and the zones to weave's DNS server. */
  route(domain: string, zones: readonly string[]): Promise<void>;
  unroute(): Promise<void>;
}

export const realDnsPlatform: DnsPlatform = {
  openTransport: (paths, handler) => new SocketTransport(paths.datapathSocket, handler),
  openJournals: (paths) => journalFilesIn(paths.resolved),
  ownAddresses,
  resolveContainer,
  hasAttachments,
  hasZones: async () => (await missingOptions(["zones"])).length === 0,
  forgetUntranslatedQueries,
  resolved: {
    instance: resolvedInstance,
    searches: resolvedSearches,
    route: (domain, zones) => routeDomain(overlayBridge, domain, linkLocalAddress, zones),
    unroute: () => unrouteDomain(overlayBridge),
  },
};
