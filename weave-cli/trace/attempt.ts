/** Sends a real packet from this host or one of its containers. */
import type { MapContainerView } from "../../api/mesh-map.ts";
import { WeaveError } from "../../base/error.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { ipOf } from "../../base/ip.ts";
import { interfacesIn } from "../../host/containers/attached-interface.ts";
import { listPorts } from "../../host/containers/attachment.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { type Route, routeTo } from "../../host/netlink/route.ts";
import { listNamespaces } from "../../host/netns.ts";
import type { Fate, PacketProbe } from "../../host/probe/probe.ts";
import type { RulePlace } from "../../host/probe/trace.ts";
import { run } from "../../host/run.ts";
import { resolveContainer } from "../../host/runtimes/container.ts";
import { announceProbes, sendAnnouncedProbes } from "../diagnosis/probes.ts";
import type { End } from "./ends.ts";

export interface Sender {
  /** The network namespace of the sending container. Undefined if the host itself sends. */
  readonly netns: string | undefined;
  /** The route that the sender's kernel chooses for the target. Undefined if it has no route. */
  readonly route: Route | undefined;
}

export type Service = Pick<PacketProbe, "protocol" | "port">;

export type Attempt =
  /** `refused` means that the answer was a TCP reset, or an ICMP error with the same meaning. */
  | { readonly kind: "answered" | "refused" | "silent" }
  | { readonly kind: "dropped"; readonly by: RulePlace; readonly isAnswer: boolean }
  | { readonly kind: "unsent"; readonly why: string };

/** How many packets to try: enough for ARP, a new session between the hosts, and one lost packet. */
const triesMax = 3;
const tryMs = 1_000;
/**
 * After a TCP connection has failed, how long to follow a test packet to find the rule that drops it. This host's rules
 * decide at once, and most answers arrive in this time.
 */
const explainMs = 300;

/** Finds the namespace and the route with which to send to `to`. Undefined if this host cannot send as the source. */
export async function senderOf({ host, container, isHost }: End, to: string): Promise<Sender | undefined> {
  if (host?.state !== "self") return undefined;
  if (isHost) return { netns: undefined, route: await routeTo(to) };
  const netns = container && (await namespaceOf(container));
  return netns === undefined ? undefined : { netns, route: await routeTo(to, netns) };
}

/**
 * Finds a container's network namespace by asking its runtime. In the router's pod no runtime can be asked, so the
 * fallback searches for the namespace that has the container's address and is connected to a port of this host.
 */
async function namespaceOf({ id, addresses }: MapContainerView): Promise<string | undefined> {
  const found = await resolveContainer(id.replace(/^pid-(\d+)-\d+$/, "pid:$1")).catch(
    fallBackTo(undefined, "container-is-found-by-its-address"),
  );
  if (found !== undefined) return found.netns;
  const rows = (await listPorts()).map(({ name }) => ({ hostInterface: name }));
  const isIts = async (netns: string) =>
    (await listAddresses(undefined, netns)).some(({ address }) => addresses.includes(ipOf(address))) &&
    (await interfacesIn(netns, rows)).length > 0;
  // Ignore errors, because a namespace may disappear during the search.
  for (const netns of await listNamespaces())
    if (await isIts(netns).catch(fallBackTo(false, "namespace-ended-meanwhile"))) return netns;
  return undefined;
}

/** Tests one connection. `roundTripMs` comes from the router's status, and extends the timeouts on slow links. */
export async function attempt(
  { netns, route }: Sender,
  to: string,
  service: Service,
  roundTripMs: number,
): Promise<Attempt> {
  if (route?.source === undefined) return { kind: "silent" };
  const probe = { ...service, from: route.source, to, origin: { netns: netns ?? "" }, isDelivered: true };
  if (service.protocol === "tcp") {
    await announceProbes([probe]);
    const kind = await connect(netns, to, service, triesMax * tryMs + 2 * roundTripMs);
    const traced = kind === "answered" ? undefined : await send(probe, explainMs);
    return traced?.kind === "dropped" ? traced : { kind };
  }
  if (netns !== undefined && route.type === "local")
    return { kind: "unsent", why: "source and target are the same container. Add a TCP port to test a connection" };
  for (let tries = 1; ; tries++) {
    const traced = await send(probe, tryMs + roundTripMs);
    if (traced.kind !== "silent" || tries === triesMax) return traced;
  }
}

/** Returns whether a TCP connection to a service address succeeds. `replicas` are the addresses to which it may lead. */
export async function attemptService(
  { netns }: Sender,
  address: string,
  replicas: readonly string[],
  port: number,
  roundTripMs: number,
): Promise<boolean> {
  const service = { protocol: "tcp", port } as const;
  // The host sees the connection after its translation, so announce one to each replica.
  const probes = replicas.map(async (to) => {
    const from = (await routeTo(to, netns))?.source ?? "";
    return { ...service, from, to, origin: { netns: netns ?? "" }, isDelivered: true };
  });
  await announceProbes(await Promise.all(probes));
  return (await connect(netns, address, service, triesMax * tryMs + 2 * roundTripMs)) === "answered";
}

/**
 * The script of a child process that connects over TCP. A child is needed, because Node cannot change its namespace.
 */
const connecting = `
  const end = (word) => process.stdout.write(word, () => process.exit());
  require("node:net").connect({ host: process.argv[1], port: process.argv[2], timeout: Number(process.argv[3]) })
    .on("connect", () => end("answered"))
    .on("timeout", () => end("silent"))
    .on("error", ({ code }) => end(code === "ECONNREFUSED" ? "refused" : "silent"));`;

/**
 * Opens a real TCP connection, and returns how the target reacted. This tests more than a traced packet does, because
 * the answer must also pass the source's own firewall and NAT.
 */
async function connect(
  netns: string | undefined,
  to: string,
  { port }: Service,
  timeoutMs: number,
): Promise<"answered" | "refused" | "silent"> {
  const { stdout } = await run(process.execPath, ["-e", connecting, to, String(port), String(timeoutMs)], {
    netns,
    timeoutMs: timeoutMs + 10_000,
  });
  return stdout === "answered" || stdout === "refused" ? stdout : "silent";
}

async function send(probe: PacketProbe, timeoutMs: number): Promise<Attempt> {
  try {
    const [{ fate, answer } = {}]: readonly { fate?: Fate; answer?: Fate | undefined }[] = await sendAnnouncedProbes(
      [probe],
      timeoutMs,
    );
    if (answer?.kind === "passed") return { kind: "answered" };
    const last = answer ?? fate;
    return last?.kind === "dropped" ? { ...last, isAnswer: answer !== undefined } : { kind: "silent" };
  } catch (error) {
    if (!(error instanceof WeaveError)) throw error;
    return { kind: "unsent", why: `${error.message}. Add a TCP port to test a connection` };
  }
}
