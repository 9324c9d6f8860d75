/**
 * The rules for access from and to the mesh: the host's address and its guard, published ports, and source checks.
 * They read the declared nftables rules. What these rules do to packets is left to the labs.
 */
import { formatIpv4 } from "../../../base/address.ts";
import { ipOf } from "../../../base/ip.ts";
import { hostAddressIn, isHostExposed } from "../../../features/containers/owners.ts";
import { publishApprovals } from "../../../features/publish/ports.ts";
import { returnRoutesTable } from "../../../features/publish/return-route-rules.ts";
import { netnsOfName } from "../../../host/netns.ts";
import type { Interval, Rule } from "../../../host/nftables/rules.ts";
import type { Machine } from "./machine.ts";
import { addressOf, containersOf, withOwnAddress } from "./truth.ts";
import type { RouterView, RunningView } from "./views.ts";
import { publishedPorts } from "./work.ts";

const { signal } = new AbortController();

function rulesOf(machine: Machine, section: string, chain: string): readonly Rule[] {
  return machine.table(section, "inet")?.chains.find(({ name }) => name === chain)?.rules ?? [];
}

/** Whether the ingress guard drops the mesh's connections to this address of the host. */
export function isHidden(machine: Machine, address: string): boolean {
  return rulesOf(machine, "ingress", "input_access").some(
    ([first, second]) => first && "match" in first && first.operand === address && second && "refuse" in second,
  );
}

/** Returns the address to which the host forwards the port. */
export function targetOf(machine: Machine, port: number): string | undefined {
  const [translation] = rulesOf(machine, "publish", "dnat_ports")
    .filter(([first]) => first && "match" in first && (first.operand as Interval).from === port)
    .flatMap((rule) => rule.filter((statement) => "translateTo" in statement));
  return translation?.translateTo;
}

/** Whether the source check lets the internet reach this port of a container. */
export function hasPublishedPort(machine: Machine, address: string, port: number): boolean {
  return machine.keysOf("spoofing", "published_ports4").some((key) => {
    const [own, , { from, to }] = key as readonly [string, string, Interval];
    return own === address && Number(from) <= port && port <= Number(to);
  });
}

/** Whether the source check counts the network as one behind a gateway. It must be a /24. */
export function isRoutedSource(machine: Machine, network: string): boolean {
  const prefix = network.replace(/0\/24$/, "");
  return machine
    .keysOf("spoofing", "routed4")
    .some((key) => Object.values(key).some((address) => String(address).startsWith(prefix)));
}

/** Returns the approvals of published ports among the shared values. */
export function approvalsOf({ context }: RouterView) {
  return [...context.values.all()].flatMap(([valueName, value]) => {
    const key = publishApprovals.keyOf(valueName);
    const [, name, port] = key?.id.split("/") ?? [];
    return key && value ? { host: key.host, name, port: Number(port) } : [];
  });
}

/** Returns the ports that the host publishes. */
function publicationsOf({ api }: RouterView) {
  const answer = api["GET /v1/published"]({}, signal);
  return (answer as Awaited<typeof answer>).published;
}

/** This holds after every change, even while no router runs: a host with an address on a bridge can route into the mesh. */
export function* addressesAreGuarded(machine: Machine): Iterable<string> {
  if (machine.table("ingress", "inet") !== undefined) return;
  for (const { address, label } of machine.addresses())
    if (label !== undefined) yield `has the address ${address} without the ingress guard`;
}

/** The bridge has the host's address, and the guard hides it unless the host is exposed. */
export function* hostIsHidden({ machine, router }: RunningView): Iterable<string> {
  const held = hostAddressIn(router.context.ipam());
  const onBridge = machine.addresses().flatMap(({ label, address }) => (label?.endsWith(":host") ? ipOf(address) : []));
  const address = held && formatIpv4(held.address);
  if (onBridge.join() !== (address ?? "")) yield `its address is ${address}, and its bridge has [${onBridge.join()}]`;
  const isExposed = isHostExposed(router.context.store);
  if (isExposed && address === undefined) yield "it is exposed, and has no address";
  if (address !== undefined && isHidden(machine, address) === isExposed)
    yield `it is ${isExposed ? "exposed" : "not exposed"}, and its guard says the opposite`;
}

/** A published port leads to a container with its name if there is one and the port may be published, and nowhere else. */
export function* portsLead(site: RunningView, all: readonly RunningView[]): Iterable<string> {
  const { machine, router, world } = site;
  const published = publicationsOf(router);
  const containers = containersOf(site, all);
  // The directory keeps the containers of absent hosts.
  const isWhole = router.context.members().hosts.every(({ peer, state }) => {
    return state === "removed" || all.some(({ host }) => host.identity.key === peer);
  });
  for (const port of publishedPorts) {
    const target = targetOf(machine, port);
    const publication = published.find(({ hostPorts }) => hostPorts === `${port}/tcp`);
    if (publication === undefined) {
      if (target !== undefined) yield `it forwards port ${port}, which is not published`;
      continue;
    }
    const { name, masquerade, mayMove } = publication;
    const named = containers.filter((one) => one.name === name && one.attachment.network === 0);
    const isApproved = approvalsOf(router).some(
      (approval) => approval.host === router.context.self && approval.name === name && approval.port === port,
    );
    const container = named.find(({ address }) => address === target);
    const isSound = withOwnAddress(containers).length === containers.length && isWhole;
    if (target === undefined && isSound && mayMove && named.length > 0 && (masquerade || isApproved))
      yield `its port ${port} does not lead to ${name}: ${publication.problem}`;
    if (target !== undefined && container === undefined && isWhole)
      yield `its port ${port} leads to ${target}, which is not ${name}`;
    if (container === undefined || container.site === site || masquerade || !isSound) continue;
    const netns = container.site.machine.veths.namespaceAt(netnsOfName(container.attachment.containerId));
    if (!isApproved) yield `it forwards port ${port} to another host without an approval`;
    if (!netns?.tables.has(returnRoutesTable.name))
      yield `its port ${port} leads to ${target}, which has no return route`;
    if (!hasPublishedPort(container.site.machine, container.address, port))
      yield `the source check of ${world.host(container.site.host.index).name} closes the published port ${port}`;
  }
}

/** Exactly the attached containers may send, and their connections are counted. */
export function* sendersAreKnown({ machine }: RunningView): Iterable<string> {
  const allowed = machine.keysOf("spoofing", "addresses4").map((key) => (key as readonly string[]).join(" "));
  const attached = machine.attached().map((attachment) => `${attachment.hostInterface} ${addressOf(attachment)}`);
  if (allowed.toSorted().join() !== attached.toSorted().join())
    yield `its anti-spoofing rules allow [${allowed.join()}], and it has [${attached.join()}]`;
  if (attached.length > 0 && machine.table("flows") === undefined) yield "it does not count its containers' flows";
}
