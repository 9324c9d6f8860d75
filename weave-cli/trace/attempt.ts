/** Sends a real packet from this host or one of its containers. */
import type { MapContainerView } from "../../api/mesh-map.ts";
import { WeaveError } from "../../base/error.ts";
import { ipOf } from "../../base/ip.ts";
import { interfacesIn } from "../../host/attached-interface.ts";
import { listPorts } from "../../host/attachment.ts";
import { resolveContainer } from "../../host/container.ts";
import { listAddresses } from "../../host/netlink/address.ts";
import { type Route, routeTo } from "../../host/netlink/route.ts";
import { listNamespaces } from "../../host/netns.ts";
import type { Fate, Probe } from "../../host/probe/probe.ts";
import type { RulePlace } from "../../host/probe/trace.ts";
import { run } from "../../host/run.ts";
import { announceProbes, sendAnnouncedProbes } from "../probes.ts";
import type { End } from "./ends.ts";

export interface Sender {
  /** Undefined: the host's own. */
  readonly netns: string | undefined;
  /** The kernel's choice for the target; undefined: it has none. */
  readonly route: Route | undefined;
}

export type Service = Pick<Probe, "protocol" | "port">;

export type Attempt =
  /** `refused`: the answer is a TCP reset, or an ICMP error that means the same. */
  | { readonly kind: "answered" | "refused" | "silent" }
  | { readonly kind: "dropped"; readonly by: RulePlace; readonly isAnswer: boolean }
  | { readonly kind: "unsent"; readonly why: string };

/** Enough for ARP, a new session between the hosts, and one lost packet. */
const triesMax = 3;
const tryMs = 1_000;
/** The rules of this host decide at once, and most answers arrive within this time. */
const explainMs = 300;

/** Undefined: this host cannot send as the source. */
export async function senderOf({ host, container, isHost }: End, to: string): Promise<Sender | undefined> {
  if (host?.state !== "self") return undefined;
  if (isHost) return { netns: undefined, route: await routeTo(to) };
  const netns = container && (await namespaceOf(container));
  return netns === undefined ? undefined : { netns, route: await routeTo(to, netns) };
}

/** The router's pod cannot ask a runtime, so it looks for the namespace that has the address and a port of this host. */
async function namespaceOf({ id, addresses }: MapContainerView): Promise<string | undefined> {
  const found = await resolveContainer(id.replace(/^pid-(\d+)-\d+$/, "pid:$1")).catch(() => undefined);
  if (found !== undefined) return found.netns;
  const rows = (await listPorts()).map(({ name }) => ({ hostInterface: name }));
  const isIts = async (netns: string) =>
    (await listAddresses(undefined, netns)).some(({ address }) => addresses.includes(ipOf(address))) &&
    (await interfacesIn(netns, rows)).length > 0;
  // A namespace may end meanwhile.
  for (const netns of await listNamespaces()) if (await isIts(netns).catch(() => false)) return netns;
  return undefined;
}

/** `roundTripMs`: as in the router's status. */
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

/** A process of Node cannot change its network namespace, so a child connects. */
const connecting = `
  const end = (word) => process.stdout.write(word, () => process.exit());
  require("node:net").connect({ host: process.argv[1], port: process.argv[2], timeout: Number(process.argv[3]) })
    .on("connect", () => end("answered"))
    .on("timeout", () => end("silent"))
    .on("error", ({ code }) => end(code === "ECONNREFUSED" ? "refused" : "silent"));`;

/** A real connection also meets the source's own firewall and address translation, which a traced packet's answer does not. */
async function connect(
  netns: string | undefined,
  to: string,
  { port }: Service,
  patienceMs: number,
): Promise<"answered" | "refused" | "silent"> {
  const { stdout } = await run(process.execPath, ["-e", connecting, to, String(port), String(patienceMs)], {
    netns,
    timeoutMs: patienceMs + 10_000,
  });
  return stdout === "answered" || stdout === "refused" ? stdout : "silent";
}

async function send(probe: Probe, patienceMs: number): Promise<Attempt> {
  try {
    const [{ fate, answer } = {}]: readonly { fate?: Fate; answer?: Fate | undefined }[] = await sendAnnouncedProbes(
      [probe],
      patienceMs,
    );
    if (answer?.kind === "passed") return { kind: "answered" };
    const last = answer ?? fate;
    return last?.kind === "dropped" ? { ...last, isAnswer: answer !== undefined } : { kind: "silent" };
  } catch (error) {
    if (!(error instanceof WeaveError)) throw error;
    return { kind: "unsent", why: `${error.message}. Add a TCP port to test a connection` };
  }
}
