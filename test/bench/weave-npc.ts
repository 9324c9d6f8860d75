/**
 * NetworkPolicy as Weave Net's controller laid it out: an ipset for each selector, with pods of the whole cluster, and for each policy,
 * peer and port an iptables rule that is tried after the one before. Written from a description of its sets and chains, as far as
 * the policies of `policy-cluster.ts` need them. IPv4 only, as it was; of named ports, which it refused, their numbers stand here.
 */
import { createHash } from "node:crypto";
import type { LabelSelector, PeerObject, PolicyObject, PolicyObjects, PortObject } from "../../api/policy-types.ts";
import { selectorOf, selects } from "../../features/policy/objects/selector.ts";
import { run } from "../../host/run.ts";
import { servicePort } from "./policy-cluster.ts";

/** Weave Net took whichever variant the host used; this one is the faster of the two. */
const iptables = "iptables-legacy-restore";
/** The bridge's ports to and from other hosts. */
const [uplink, downlink] = ["weave-tap", "weave-vxlan"];
const isNew = "-m state --state NEW";
const mark = "0x40000/0x40000";
const isUnmarked = `-m mark ! --mark ${mark}`;
const restoreMsMax = 60_000;

/** In a host's network, for the whole cluster; without policies nothing stays. */
export async function enforceAsWeaveNet(netns: string, objects: PolicyObjects): Promise<void> {
  const restore = (command: string, words: readonly string[], lines: readonly string[]) =>
    run(command, words, { netns, input: [...lines, ""].join("\n"), timeoutMs: restoreMsMax });
  await restore(iptables, [], ["*filter", ":FORWARD ACCEPT", "COMMIT"]);
  // Sets are in use as long as others hold them.
  await restore("ipset", ["restore"], ["flush", "destroy"]);
  if (objects.policies.length === 0) return;
  const sets = new Sets(objects);
  const rules = [
    ...objects.namespaces.flatMap(({ name }) => rulesOfUnselected(name, objects.policies, sets)),
    ...objects.policies.flatMap((policy) => rulesOf(policy, sets)),
  ];
  await restore("ipset", ["restore"], sets.lines);
  await restore(iptables, [], ["*filter", ":FORWARD ACCEPT", ...frame, ...rules, "COMMIT"]);
}

const frame = [
  ...["", "-DEFAULT", "-INGRESS", "-EGRESS", "-EGRESS-DEFAULT", "-EGRESS-CUSTOM", "-EGRESS-ACCEPT"].map(
    (chain) => `:WEAVE-NPC${chain} -`,
  ),
  "-A FORWARD -i weave -j WEAVE-NPC-EGRESS",
  "-A FORWARD -o weave -j WEAVE-NPC",
  `-A FORWARD -o weave ${isNew} -j NFLOG --nflog-group 86`,
  "-A FORWARD -o weave -j DROP",
  "-A WEAVE-NPC -m state --state RELATED,ESTABLISHED -j ACCEPT",
  "-A WEAVE-NPC -d 224.0.0.0/4 -j ACCEPT",
  `-A WEAVE-NPC -m physdev --physdev-is-bridged --physdev-out ${uplink} -j ACCEPT`,
  `-A WEAVE-NPC ${isNew} -j WEAVE-NPC-DEFAULT`,
  `-A WEAVE-NPC ${isNew} -j WEAVE-NPC-INGRESS`,
  "-A WEAVE-NPC-EGRESS -m state --state RELATED,ESTABLISHED -j ACCEPT",
  `-A WEAVE-NPC-EGRESS -m physdev --physdev-is-bridged --physdev-in ${downlink} -j RETURN`,
  "-A WEAVE-NPC-EGRESS -m addrtype --dst-type LOCAL -j RETURN",
  "-A WEAVE-NPC-EGRESS -d 224.0.0.0/4 -j RETURN",
  `-A WEAVE-NPC-EGRESS ${isNew} -j WEAVE-NPC-EGRESS-DEFAULT`,
  `-A WEAVE-NPC-EGRESS ${isNew} ${isUnmarked} -j WEAVE-NPC-EGRESS-CUSTOM`,
  `-A WEAVE-NPC-EGRESS ${isNew} ${isUnmarked} -j NFLOG --nflog-group 86`,
  `-A WEAVE-NPC-EGRESS ${isUnmarked} -j DROP`,
  `-A WEAVE-NPC-EGRESS-ACCEPT -j MARK --set-xmark ${mark}`,
];

/** Pods that no policy selects may do everything. */
function rulesOfUnselected(namespace: string, policies: readonly PolicyObject[], sets: Sets): readonly string[] {
  const selectors = policies
    .filter(({ metadata }) => metadata.namespace === namespace)
    .map(({ spec }) => spec.podSelector ?? {});
  const set = (side: string) => sets.ofUnselected(`${side}-default-allow:${namespace}`, namespace, selectors);
  return [
    `-A WEAVE-NPC-DEFAULT ${isIn(set("ingress"), "dst")} -j ACCEPT`,
    ...lettingOut("WEAVE-NPC-EGRESS-DEFAULT", isIn(set("egress"), "src")),
  ];
}

function rulesOf({ metadata: { namespace }, spec }: PolicyObject, sets: Sets): readonly string[] {
  const subject = sets.ofPods(namespace, spec.podSelector ?? {});
  const eachOf = (peers: readonly PeerObject[], ports: readonly PortObject[], end: End) =>
    peers.flatMap((peer) => ports.map((port) => `${serviceAt(port)} ${isPeer(peer, namespace, end, sets)}`));
  return [
    ...(spec.ingress ?? [])
      .flatMap(({ from = [], ports = [] }) => eachOf(from, ports, "src"))
      .map((allowed) => `-A WEAVE-NPC-INGRESS ${allowed} ${isIn(subject, "dst")} -j ACCEPT`),
    ...(spec.egress ?? [])
      .flatMap(({ to = [], ports = [] }) => eachOf(to, ports, "dst"))
      .flatMap((allowed) => lettingOut("WEAVE-NPC-EGRESS-CUSTOM", `${isIn(subject, "src")} ${allowed}`)),
  ];
}

/** Marked, not accepted, since the pod that is spoken to has a say too. */
function lettingOut(chain: string, allowed: string): readonly string[] {
  return [`-A ${chain} ${allowed} -j WEAVE-NPC-EGRESS-ACCEPT`, `-A ${chain} ${allowed} -j RETURN`];
}

type End = "src" | "dst";

function isIn(set: string, end: End): string {
  return `-m set --match-set ${set} ${end}`;
}

function serviceAt({ protocol = "TCP", port }: PortObject): string {
  return `-p ${protocol.toLowerCase()} --dport ${typeof port === "string" ? servicePort : port}`;
}

function isPeer(
  { podSelector, namespaceSelector, ipBlock }: PeerObject,
  namespace: string,
  end: End,
  sets: Sets,
): string {
  if (ipBlock !== undefined) {
    const excepted = sets.ofBlocks(namespace, ipBlock.except ?? []);
    return `${end === "src" ? "-s" : "-d"} ${ipBlock.cidr} -m set ! --match-set ${excepted} ${end}`;
  }
  const selected = namespaceSelector === undefined ? undefined : sets.ofNamespaces(namespaceSelector);
  return isIn(selected ?? sets.ofPods(namespace, podSelector ?? {}), end);
}

/** Each set is created once, however many rules refer to it. */
class Sets {
  /** For `ipset restore`. */
  readonly lines: string[] = [];
  readonly #names = new Set<string>();
  readonly #namespaces: PolicyObjects["namespaces"];
  readonly #pods: ReadonlyMap<string, PolicyObjects["pods"]>;

  constructor({ namespaces, pods }: PolicyObjects) {
    this.#namespaces = namespaces;
    this.#pods = Map.groupBy(pods, ({ namespace }) => namespace);
  }

  ofPods(namespace: string, selector: LabelSelector): string {
    const { text } = selectorOf(selector);
    return this.#set(`${namespace}:${text}`, "hash:ip", () => this.#addresses(namespace, [selector], true));
  }

  ofUnselected(content: string, namespace: string, selectors: readonly LabelSelector[]): string {
    return this.#set(content, "hash:ip", () => this.#addresses(namespace, selectors, false));
  }

  ofNamespaces(selector: LabelSelector): string {
    const wanted = selectorOf(selector);
    const selected = this.#namespaces.filter(({ labels }) => selects(wanted, labels));
    const sets = selected.map(({ name }) => this.ofPods(name, {}));
    return this.#set(`:${wanted.text}`, "list:set size 1024", () => sets);
  }

  ofBlocks(namespace: string, blocks: readonly string[]): string {
    return this.#set(`${namespace}:ipblock-except:${blocks.join()}`, "hash:net", () => blocks);
  }

  #addresses(namespace: string, selectors: readonly LabelSelector[], areSelected: boolean): readonly string[] {
    const wanted = selectors.map(selectorOf);
    return (this.#pods.get(namespace) ?? [])
      .filter(({ labels }) => wanted.some((selector) => selects(selector, labels)) === areSelected)
      .map(({ addresses }) => addresses[0] as string);
  }

  #set(content: string, type: string, membersOf: () => readonly string[]): string {
    const name = `weave-${createHash("sha1").update(content).digest("hex").slice(0, 25)}`;
    if (!this.#names.has(name)) {
      this.#names.add(name);
      this.lines.push(`create ${name} ${type}`, ...membersOf().map((member) => `add ${name} ${member}`));
    }
    return name;
  }
}
