/**
 * Records the connections of this host's containers. The kernel counts their packets (`flow-counters.ts`). The router
 * reads the counters once a minute and for each API request. It also reads them when an address changes hands or the
 * rules change, so that one reading does not mix packets from before and after the change. Each reading goes to
 * the table of the last hour, and to the record of the last week.
 */

import type { AllowlistOwner } from "../../api/allowlists.ts";
import { apiError } from "../../api/error.ts";
import type {
  FlowRecordsView,
  FlowRecordView,
  FlowsRequest,
  FlowsView,
  ProbesRequest,
  RecordedFlowView,
} from "../../api/mesh-map.ts";
import type { Handlers } from "../../api/routes.ts";
import { cidrContains, formatCidr, parseIpv4 } from "../../base/address.ts";
import { utf8Encode } from "../../base/bytes.ts";
import { cached } from "../../base/cached.ts";
import type { Controller } from "../../base/controller.ts";
import { parseDomainPattern } from "../../base/domain-pattern.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { Revision, Variable } from "../../base/input.ts";
import { parseIp } from "../../base/ip.ts";
import { event } from "../../base/machine.ts";
import type { Millis } from "../../base/time.ts";
import type { FeatureOutput } from "../../gossip/survey/survey-types.ts";
import type { AnnouncedProbe, PageQuery } from "../../gossip/survey/wire.ts";
import type { Attachment } from "../../host/containers/attachment.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import { dnsPort, serverPorts } from "../../host/filter/dns-ports.ts";
import { oneAtATime } from "../../host/serialize.ts";
import { entriesPerSlice, forEachInSlices } from "../../host/slices.ts";
import { everyMsWhile, idleMs, type Task } from "../../host/system/periodic.ts";
import type { EndpointRow } from "../containers/endpoint-row.ts";
import type { HostAllowlists } from "../containers/host-allowlists.ts";
import { recordPages } from "../containers/record-entry.ts";
import type { FeatureContext } from "../feature.ts";
import { AnnouncedProbes } from "./announced-probes.ts";
import { type CountedFlow, endCountingFlows, type FlowKey } from "./flow-counters.ts";
import type { FlowConnection } from "./flow-identity.ts";
import { FlowReader, type FlowReading } from "./flow-reader.ts";
import { type Flow, FlowTable, none, type Past } from "./flow-table.ts";
import { flowView, recordedView, selectFlows } from "./flow-view.ts";
import { Holders, type HoldersDeps, type ResolvedFlowEnd } from "./holders.ts";
import { Lookups, type LookupsDeps, repeatMs } from "./lookups.ts";
import { stateUpdater, verdictLacking, withCommands } from "./missing-entries.ts";
import { emptyRecord, type NamedHost, OtherRecords, type PageHeading, pageFlowBytesMax } from "./other-records.ts";
import { protocolName, protocolNumber } from "./protocols.ts";
import { writePauseMs } from "./record-file.ts";
import { dnsNameText, recordedLinesOf } from "./recorded-lines.ts";
import { endsMatcher } from "./selection.ts";
import { type FlowVerdict, FlowVerdicts, type VerdictsDeps } from "./verdicts.ts";
import { WeekRecord } from "./week-record.ts";

/** How often the kernel's counters are read. This is well within the time for which the kernel remembers a flow. */
const readEveryMs: Millis = 60_000;
/**
 * How much later than recorded a flow may last have been seen. A spare set knows a flow's time only to within one
 * reading, and a repeated DNS query is recorded only once in `repeatMs`.
 */
const lastSeenErrorMs: Millis = Math.max(readEveryMs, repeatMs);
const paceMs: Millis = 2_000;
const keepEveryMs: Millis = 300_000;
const freshMs: Millis = 1_000;
/**
 * The fixed part of the pause after a reading that a change has triggered. A further part is added for each counter,
 * and for each millisecond that the last snapshot took. The pause limits the cost of these readings to a few percent of a processor.
 */
const pauseMs: Millis = 100;
const pausePerCounterMs: Millis = 0.5;
const pausePerCaptureMs = 20;
/** The snapshots that may pile up between two readings. Each reading frees the old ones. */
const snapshotsMax = 8;
const shownMax = 1_000;
/** The maximum number of DNS names recorded for one connection. Thousands of names can resolve to the same address. */
const namesMax = 8;

interface Deps
  extends HoldersDeps,
    VerdictsDeps,
    LookupsDeps,
    Pick<
      FeatureContext,
      "kernel" | "event" | "present" | "settings" | "survey" | "controllers" | "revisions" | "watchValues"
    > {
  readonly lists: Pick<HostAllowlists, "all">;
  /** All hosts of the mesh, also those that are down. */
  hosts(): readonly NamedHost[];
  /** The TCP port at which hosts probe the gateways of routes. */
  readonly gatewayProbePort: number;
  /** The path of the file that stores the flows of the last week. */
  readonly file: string;
}

export class HostFlows {
  readonly name = "flows";
  readonly warningKind = "policy";
  readonly #hasTraffic = new Variable(true);
  readonly tasks: readonly Task[] = [
    { everyMs: readEveryMs, run: () => this.#readIfCounting() },
    {
      everyMs: everyMsWhile(paceMs, this.#hasTraffic, Boolean, idleMs),
      run: async () => this.#hasTraffic.set(await this.#reader.pace()),
    },
    { everyMs: keepEveryMs, run: () => this.#keep() },
  ];
  readonly handlers: Pick<Handlers, Extract<keyof Handlers, `${string} /v1/flows${string}`>> = {
    "GET /v1/flows": (request) => this.#lookups.settle().then(() => this.busiest(shownMax, request)),
    "GET /v1/flows/week": ({ hosts = "self", ...request }) => this.week(hosts, request),
    "POST /v1/flows/probes": ({ probes }) => this.#announce(probes),
  };
  readonly #deps: Deps;
  readonly #isCounting: boolean;
  readonly #reader: FlowReader;
  readonly #holders: Holders;
  readonly #verdicts: FlowVerdicts;
  readonly #lookups: Lookups;
  readonly #others: OtherRecords;
  readonly #table = new FlowTable();
  readonly #week = new WeekRecord({
    hasEnded: (end) => this.#holders.hasEnded(end),
    isInRange: (address) => this.#holders.isInRange(address),
  });
  readonly #probes = new AnnouncedProbes();
  readonly #read = cached(
    freshMs,
    () => this.#deps.clock.now(),
    () => this.#reader.read(),
  );
  /** Advances when an address changes hands, and when anything else changes on which verdicts depend. */
  readonly #changes = new Revision();
  readonly #readAfterChange: Controller;
  /** Whether one of the changes since the controller's last run needs a reading. */
  #needsReading = true;
  readonly #serializeWrites = oneAtATime();
  /** The value of `FlowCounts.lost` at the last reading of the kernel's counters. */
  #lost = 0;
  /** Whether this router may overwrite the record's file: it has loaded the file, and no later router has started. */
  #ownsFile = false;
  #writtenAt: Millis | undefined;
  /** Why the file could not be read, written or removed. */
  #fileProblem: string | undefined;

  constructor(deps: Deps, isCounting: boolean) {
    this.#deps = deps;
    this.#isCounting = isCounting;
    this.#verdicts = new FlowVerdicts(deps);
    this.#lookups = new Lookups(deps);
    const changed = () => this.noteChange();
    this.#holders = new Holders(deps);
    for (const source of [deps.endpoints, deps.revisions.members]) source.watch(changed);
    // Packets of two holders cannot share a counter until the address has a new holder. So a container that leaves
    // another host needs no reading.
    deps.directory.watch(({ host, added }) =>
      this.noteChange(host === deps.self || added.some(({ addresses }) => addresses.length > 0)),
    );
    deps.watchValues((names) => this.noteChange([...names].some((name) => recordPages.keyOf(name) === undefined)));
    const range = () => formatCidr(deps.settings().range);
    this.#reader = new FlowReader({ ...deps, range, take: (reading) => this.#take(reading) });
    this.#others = new OtherRecords({
      ...deps,
      ask: (host, after) => this.#deps.survey.send({ kind: "ask-flow-page", host, after }),
    });
    deps.survey.watch((output) => this.#surveyed(output));
    const reader = this.#reader;
    const verdicts = this.#verdicts;
    this.#readAfterChange = deps.controllers.add({
      name: "the connection history",
      warningKind: "policy",
      enforces: [],
      inputs: { changes: this.#changes },
      apply: () => this.#followChanges(),
      get pauseMs() {
        return pauseMs + pausePerCounterMs * reader.counters + pausePerCaptureMs * verdicts.captureMs;
      },
    });
  }

  async begin(): Promise<void> {
    const { file } = this.#deps;
    await this.#readAfterChange.start();
    if (!this.#isCounting) {
      await this.#useFile("delete", () => this.#deps.platform.removeRecordFile(file));
      return endCountingFlows(this.#deps.kernel);
    }
    await this.#useFile("read", async () => {
      const text = await this.#deps.platform.readRecordFile(file);
      if (text !== undefined) this.#week.restore(text);
    });
    this.#ownsFile = true;
    await this.#reader.begin();
  }

  /** Reads the counters a last time and writes the week's record to disk, before the router exits. Never fails. */
  async end(): Promise<void> {
    if (this.#reader.problem === "")
      await this.#reader.readLast().catch(() => ignoreError("last-flows-are-not-watched"));
    const written = this.#write();
    this.#ownsFile = false;
    await written;
  }

  warnings(): readonly string[] {
    return this.#fileProblem === undefined ? [] : [this.#fileProblem];
  }

  /**
   * Notes a change on which verdicts depend, such as new policy rules. Earlier packets keep the earlier verdicts.
   * @param needsReading false if a snapshot is enough, so that the kernel's counters need not be read
   */
  noteChange(needsReading = true): void {
    this.#needsReading ||= needsReading;
    this.#verdicts.noteChange();
    this.#changes.advance();
  }

  #followChanges(): Promise<void> | void {
    if (this.#reader.problem !== "") return;
    if (!this.#needsReading && this.#verdicts.snapshotCount < snapshotsMax) return this.#verdicts.capture();
    this.#needsReading = false;
    // A failed reading loses nothing, because the kernel keeps counting until the next one.
    return this.#reader.read().catch(() => ignoreError("flows-are-read-again"));
  }

  /** Records a DNS query that these lists have denied, unless it is noise. */
  refusedName(row: EndpointRow, queried: string, lists: readonly AllowlistOwner[]): void {
    if (this.#reader.problem !== "") return;
    const at = this.#deps.clock.now();
    this.#lookups.denied(row, queried, (name) => {
      const now = this.#deps.clock.now();
      // A query for a "name" such as 10.0.0.1 must not become an entry for that address.
      const entry = parseDomainPattern(name) ?? "";
      const lacking = verdictLacking(lists.map((list) => ({ scope: list.scope, name: list.name, entry })));
      const flow = this.#queryOf(row, name, at, {
        verdict: "denied",
        reason: "egress_label",
        policies: [],
        ...lacking,
      });
      this.#table.add(now, flow);
      this.#week.add(recordedView(flow, now));
    });
  }

  /** Records that a container has resolved a name. Only the week's record has these flows, which carry no traffic. */
  resolvedName({ hostInterface }: Attachment, queried: string): void {
    const row = this.#deps.endpoints.get(hostInterface);
    if (this.#reader.problem !== "" || row === undefined || row.isPod) return;
    const now = this.#deps.clock.now();
    this.#lookups.resolved(row, queried, (name) =>
      this.#week.add(recordedView(this.#queryOf(row, name, now, { verdict: "allowed", policies: [] }), now)),
    );
  }

  #queryOf(row: EndpointRow, name: string, at: Millis, verdict: FlowVerdict): Flow {
    return {
      from: this.#holders.endOf(row),
      to: { id: undefined, type: "name", name: dnsNameText(name), address: null, host: null },
      protocol: "dns",
      port: null,
      ...verdict,
      answered: verdict.verdict === "allowed",
      out: { packets: 1, bytes: 0 },
      in: none,
      firstAt: at,
      lastAt: at,
    };
  }

  /**
   * Handles a message from another host: a page of that host's recorded flows, a request for a page of this host's
   * flows, or the announcement of a test packet (probe).
   */
  #surveyed(output: FeatureOutput): void {
    if (output.kind === "flow-page-received") this.#others.received(output.host, output.page);
    else if (output.kind === "flow-page-wanted")
      this.#answer(output.host, output.query).catch(() => ignoreError("flow-page-is-asked-again"));
    else if (output.kind === "probe-announced") {
      // A host may announce probes only from its own addresses, so that it cannot hide the flows of other hosts.
      const sender = this.#deps.host(output.host)?.id;
      const { client } = keyOf(output.probe);
      if (sender !== undefined && this.#holders.now(client)?.host === sender) this.#expect(sender, output.probe);
    }
  }

  /**
   * Returns at most `limit` flows of the last hour: the busiest, or the latest if only denied flows are requested.
   * @throws FLOWS_NOT_COUNTED
   */
  async busiest(limit: number, request: FlowsRequest = {}): Promise<FlowsView> {
    // Users ask for the denials right after a program has failed, so a cached reading may lack the one that they seek.
    if (request.denied && this.#reader.problem === "")
      await this.#reader.read().catch(() => ignoreError("flows-are-read-again"));
    else await this.#readIfCounting();
    const { problem, beganAt } = this.#reader;
    if (problem !== "") throw apiError("FLOWS_NOT_COUNTED", `this host is not counting flows: ${problem}`);
    const now = this.#deps.clock.now();
    const all = this.#table.list(now);
    const flows = all.filter(this.#selector(all, request)).filter(({ lastAt }) => isInPeriod(now - lastAt, request));
    const ranked = request.denied ? flows.toSorted((a, b) => b.lastAt - a.lastAt) : flows;
    const updated = stateUpdater(this.#deps.lists.all());
    const shown = selectFlows(ranked, limit).map((flow) => withCommands(updated(flowView(flow, now, this.#holders))));
    const omitted = flows.length - shown.length;
    return { flows: shown, omitted, missed: this.#table.missed, countedMs: Math.round(now - beganAt) };
  }

  /** Returns the distinct connections of the last week that this host, or all hosts, have recorded. It may take 50 s. */
  async week(whose: "self" | "all", request: FlowsRequest = {}): Promise<FlowRecordsView> {
    await this.#lookups.settle();
    const { self, mac } = this.#deps;
    const others = whose === "all" ? this.#deps.hosts().filter(({ key }) => key !== self) : [];
    const [{ heading, flows }, fetched] = await Promise.all([this.#page(""), this.#others.fetch(others)]);
    const { state, watchedMs, incomplete } = heading;
    const named = { id: mac, name: this.#deps.host(self)?.name ?? mac };
    const own: FlowRecordView = { ...emptyRecord(named, state), watchedMs, incomplete, flows };
    const records = [own, ...fetched];
    const isSelected = this.#selector(
      records.flatMap((record) => record.flows),
      request,
    );
    const isListed = (flow: RecordedFlowView) => isSelected(flow) && isInPeriod(flow.lastMs, request);
    return {
      hosts: records.map((record) => ({ ...record, flows: record.flows.filter(isListed).map(withCommands) })),
    };
  }

  #selector(all: readonly FlowConnection[], { ends = [], denied }: FlowsRequest): (flow: FlowConnection) => boolean {
    const containers = () => [...this.#deps.directory.all()].flatMap(({ name }) => name ?? []);
    const hasEnd = endsMatcher(ends, all, containers);
    return (flow) => hasEnd(flow) && (!denied || flow.verdict === "denied");
  }

  async #page(after: string, bytesMax?: number) {
    // Read the counters afresh for the first page. The cached reading may lack a connection that the user has just
    // made, and a policy suggested from the record would then deny that connection.
    if (after === "" && this.#isCounting) await this.#reader.read();
    const isOff = this.#reader.problem !== "";
    const { flows, next } = isOff
      ? { flows: [], next: undefined }
      : this.#week.page(this.#deps.platform.unixMs(), after, bytesMax);
    const { watchedMs, incomplete } = this.#week;
    const heading: PageHeading = isOff
      ? { state: "off", watchedMs: 0, incomplete: [] }
      : { state: "answered", watchedMs, incomplete, next };
    return { heading, flows: flows.map(stateUpdater(this.#deps.lists.all())) };
  }

  async #answer(host: PeerKey, query: PageQuery): Promise<void> {
    const { heading, flows } = await this.#page(query.after, pageFlowBytesMax);
    this.#deps.survey.send({ kind: "flow-page", host, query, page: utf8Encode(recordedLinesOf(heading, flows)) });
  }

  async #announce(probes: ProbesRequest["probes"]): Promise<{ readonly done: true }> {
    // A trace usually follows a failed connection, whose unread SYNs would otherwise pass for those of the probe.
    if (this.#isCounting) await this.#reader.read().catch(() => ignoreError("flows-are-read-again"));
    for (const { delivered, ...probe } of probes) {
      this.#expect(this.#deps.mac, probe);
      const host = delivered ? this.#hostAt(keyOf(probe).server) : undefined;
      if (host !== undefined && host !== this.#deps.self)
        this.#deps.survey.send({ kind: "announce-probe", host, probe });
    }
    return { done: true };
  }

  #expect(sender: string, probe: AnnouncedProbe): void {
    if (this.#reader.problem === "") this.#probes.add(this.#deps.clock.now(), sender, keyOf(probe));
  }

  /** Returns the host that has the address, or else the gateway of the most specific route to the address. */
  #hostAt(address: string): PeerKey | undefined {
    const id = this.#holders.now(address)?.host;
    if (id !== undefined) return this.#deps.hosts().find((host) => host.id === id)?.key;
    const ipv4 = parseIpv4(address);
    const routes = this.#deps.routes().filter(({ network }) => ipv4 !== undefined && cidrContains(network, ipv4));
    return routes.toSorted((a, b) => b.network.prefixLength - a.network.prefixLength)[0]?.gateway;
  }

  async #readIfCounting(): Promise<void> {
    if (this.#isCounting) await this.#read();
  }

  async #take({ counts, beganAt, weight, watchedMs, hasSkippedDatagrams }: FlowReading): Promise<void> {
    const now = this.#deps.clock.now();
    const week = this.#week;
    const { mac } = this.#deps;
    const past: Past = {
      ends: this.#holders.endsFinder((client, address) => this.#nameOf(client, address)),
      verdict: this.#verdicts.evaluate(counts.flows.length > entriesPerSlice),
      isOwn: (key, grown) =>
        grown.some((flow) => this.#isOwnService(flow) || this.#isResolverQuery(flow, past)) ||
        this.#probes.excuse(key, grown),
    };
    week.advance(watchedMs);
    // Flows that only pass through this host are not recorded here. The hosts of their client and server record them.
    await forEachInSlices(await this.#table.take(now, counts, weight, past), (flow) => {
      if (flow.from.host === mac || flow.to.host === mac) this.#record(flow, now);
    });
    this.#probes.expire(now);
    this.#verdicts.forgetBefore(beganAt);

    for (const { client, lastAt } of counts.excessive) {
      const { from } = past.ends({ client, server: client, protocol: 0, port: undefined }, lastAt);
      week.miss(
        `${from.name ?? "a client outside the mesh"} opened more distinct connections at once than the kernel could count`,
      );
    }
    if (counts.lost > 0 && counts.lost !== this.#lost)
      week.miss("there were more distinct connections at once than the kernel could count");
    this.#lost = counts.lost;
    if (hasSkippedDatagrams)
      week.miss("UDP traffic was heavy, so only a sample of the datagrams between containers was counted");
  }

  /**
   * Adds a flow to the week's record. If several DNS names resolved to the server's address, the packets do not show
   * which name the client meant. So an answered connection is recorded under each name. Otherwise a suggested allowlist
   * would refuse the queries for the other names.
   */
  #record(flow: Flow, now: Millis): void {
    const { from, to, answered } = flow;
    const view = recordedView(flow, now);
    if (to.type === "name" && answered && from.id !== undefined && to.address !== null) {
      const names = this.#deps.resolvedNames(from.id, to.address);
      for (const name of names.slice(0, namesMax).filter((candidate) => candidate !== to.name))
        this.#week.add({ ...view, to: { ...view.to, name: dnsNameText(name) } });
      if (names.length > namesMax)
        this.#week.miss(
          `${from.name} resolved more than ${namesMax} names to the same address, and only the most recent were recorded`,
        );
    }
    this.#week.add(view);
  }

  /**
   * Whether a flow is weave's own traffic: a query to its DNS server, or a host's probe of a gateway. A container
   * cannot hide traffic this way, because only weave's DNS server has these ports, and only hosts have hosts'
   * addresses.
   */
  #isOwnService({ client, server, protocol, port }: FlowKey): boolean {
    if (server === linkLocalAddress) return port === dnsPort || serverPorts.includes(port ?? 0);
    const isHost = (address: string) => this.#deps.directory.at(address)?.kind === "host";
    return port === this.#deps.gatewayProbePort && protocolName(protocol) === "tcp" && isHost(client) && isHost(server);
  }

  /**
   * Whether a flow is a query of Docker's resolver, which is not reported. Before Docker 28, and with `--dns`, that
   * resolver sends its queries from inside the container, and egress policies always permit them. Queries to a server
   * that may be a container are still reported, because that server needs a policy that admits them.
   */
  #isResolverQuery(flow: CountedFlow, past: Past): boolean {
    const { server, port, lastAt } = flow;
    if (port !== dnsPort) return false;
    const { from, to } = past.ends(flow, lastAt);
    if (!from.resolvers?.includes(server) || (to.type !== "host" && to.host !== null)) return false;
    const isFloating = [...this.#deps.directory.all()].some(({ floating }) => floating?.includes(server));
    return !isFloating && past.verdict(flow, { from, to }, lastAt).verdict !== "denied";
  }

  #nameOf(client: ResolvedFlowEnd, address: string): string | undefined {
    const name = client.id === undefined ? undefined : this.#deps.resolvedNames(client.id, address)[0];
    return name === undefined ? this.#week.recordedName(client, address) : dnsNameText(name);
  }

  async #keep(): Promise<void> {
    this.#week.tidy();
    const pause = writePauseMs(this.#week.bytes, this.#writtenAt === undefined);
    if (this.#reader.problem === "" && this.#deps.clock.now() - (this.#writtenAt ?? 0) >= pause) await this.#write();
  }

  async #write(): Promise<void> {
    if (!this.#ownsFile) return;
    this.#writtenAt = this.#deps.clock.now();
    const text = this.#week.saved(this.#deps.platform.unixMs());
    await this.#serializeWrites(() =>
      this.#useFile("write", () => this.#deps.platform.writeRecordFile(this.#deps.file, text)),
    );
  }

  /**
   * Runs an operation on the record's file. A failure is only a warning: it must not keep the router from starting or
   * stopping.
   */
  async #useFile(verb: string, work: () => Promise<void>): Promise<void> {
    try {
      await work();
      this.#fileProblem = undefined;
    } catch (error) {
      const reason = (error as Error).message;
      this.#fileProblem = `cannot ${verb} the 7-day connection history: ${reason}. Check the disk that contains ${this.#deps.file}`;
      this.#deps.event(event("warn", "flow-record-failed", { reason }));
    }
  }
}

/** Returns the flow key under which the kernel will count the probe's packets. */
function keyOf({ from, to, protocol, port }: AnnouncedProbe): FlowKey {
  const client = parseIp(from) ?? from;
  const server = parseIp(to) ?? to;
  return { client, server, protocol: protocolNumber(protocol, to), port: protocol === "icmp" ? undefined : port };
}

/** Whether a flow that was last seen `lastMs` ago may have had a packet in the requested period. */
function isInPeriod(lastMs: Millis, { sinceMs }: FlowsRequest): boolean {
  return sinceMs === undefined || lastMs <= sinceMs + lastSeenErrorMs;
}
