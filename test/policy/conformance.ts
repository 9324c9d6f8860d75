/**
 * The published cases of NetworkPolicy, and those of Weave Net, as objects and questions with their answers: for a
 * judge, for a compiler, and for packets in a lab, which supplies its containers' addresses.
 */
import type {
  NamedPort,
  NamespaceObject,
  PeerObject,
  PodObject,
  PolicyObjects,
  PolicySpec,
  Protocol,
} from "../../api/policy-types.ts";
import type { Reach, Step } from "./case.ts";
import { egressCases } from "./conformance-egress.ts";
import { ingressCases } from "./conformance-ingress.ts";
import { weaveCases } from "./conformance-weave.ts";
import { type Place, placesFor } from "./draw.ts";
import type { Probe } from "./judge.ts";
import { withRules } from "./rule.ts";

export interface ConformanceCase {
  readonly name: string;
  /** One after the other in the same cluster. */
  readonly steps: readonly { readonly objects: PolicyObjects; readonly expected: readonly Answer[] }[];
}

export interface Answer {
  readonly probe: Probe;
  readonly isAllowed: boolean;
}

const cases = { ingress: ingressCases, egress: egressCases, "Weave Net": weaveCases };
const namespaces = ["x", "y", "z"];
const pods = namespaces.flatMap((namespace) => ["a", "b", "c"].map((pod) => `${namespace}/${pod}`));
const protocols: readonly Protocol[] = ["TCP", "UDP", "SCTP"];
const ports: readonly NamedPort[] = protocols.flatMap((protocol) =>
  [80, 81].map((port) => ({ name: `serve-${port}-${protocol.toLowerCase()}`, protocol, port })),
);

/** Ten places: the nine pods, and one address outside. */
export function conformanceCases(places = placesFor(10)): readonly ConformanceCase[] {
  const ends = new Map([...pods, "outside"].map((name, at) => [name, places[at] as Place]));
  return Object.entries(cases).flatMap(([group, ofGroup]) =>
    ofGroup.map(({ name, steps }) => ({
      name: `${group}: ${name}`,
      steps: steps.map((step) => ({
        objects: objectsOf(step, ends),
        expected: Object.entries(step.reach).flatMap(([service, reach]) => answersOf(service, reach, ends)),
      })),
    })),
  );
}

type Ends = ReadonlyMap<string, Place>;

function objectsOf({ policies, labels = {}, namespaces: others = [] }: Step, ends: Ends): PolicyObjects {
  return {
    namespaces: [...namespaces, ...others].map(
      (name): NamespaceObject => ({
        name,
        labels: { ns: name, "kubernetes.io/metadata.name": name, ...labels[name] },
      }),
    ),
    pods: pods.map((path): PodObject => {
      const [namespace = "", name = ""] = path.split("/");
      return {
        namespace,
        name,
        uid: path,
        labels: { pod: name, ...labels[path] },
        addresses: ends.get(path) ?? [],
        ports,
      };
    }),
    policies: policies.map(({ metadata, spec }, at) => ({
      metadata: { ...metadata, name: `policy${at}` },
      spec: withPlacedBlocks(spec, ends),
    })),
  };
}

/** Places blocks around the actual addresses, in both families. */
function withPlacedBlocks(spec: PolicySpec, ends: Ends): PolicySpec {
  return withRules(spec, ({ peers, ports }) => ({ peers: peers?.flatMap((peer) => placedPeers(peer, ends)), ports }));
}

function placedPeers(peer: PeerObject, ends: Ends): readonly PeerObject[] {
  const { cidr = "", except = [] } = peer.ipBlock ?? {};
  if (placedBlock(cidr, ends, 0) === cidr) return [peer];
  return ([0, 1] as const).map((family) => ({
    ipBlock: {
      cidr: placedBlock(cidr, ends, family),
      except: except.map((block) => placedBlock(block, ends, family)),
    },
  }));
}

/** `x/a/32` with the pod's address; any other as it is. */
function placedBlock(block: string, ends: Ends, family: 0 | 1): string {
  const slash = block.lastIndexOf("/");
  const place = ends.get(block.slice(0, slash));
  const length = block.slice(slash + 1);
  return place === undefined ? block : `${place[family]}/${family === 1 && length === "32" ? 128 : length}`;
}

/** For all pods, and the other ends that the case names. No pod is tested against itself: the published tests leave that open. */
function answersOf(service: string, { cut = [], open = [] }: Reach, ends: Ends): readonly Answer[] {
  const [port = "", protocol = ""] = service.split("/");
  const [isCut, isOpen] = [new Set(cut.flatMap(pairsOf)), new Set(open.flatMap(pairsOf))];
  return [...new Set([...pairsOf("* > *"), ...isCut, ...isOpen])].flatMap((pair) => {
    const [from = [], to = []] = pair.split(" > ").map((end): readonly string[] => ends.get(end) ?? [end]);
    return from.flatMap((sender) =>
      to
        .filter((receiver) => receiver.includes(":") === sender.includes(":"))
        .map((receiver) => ({
          probe: { from: sender, to: receiver, protocol: protocol as Protocol, port: Number(port) },
          isAllowed: !isCut.has(pair) || isOpen.has(pair),
        })),
    );
  });
}

/** `x > y/a` is `x/a > y/a`, `x/b > y/a` and `x/c > y/a`. */
function pairsOf(pattern: string): readonly string[] {
  const [from = [], to = []] = pattern.split(" > ").map((end) => {
    const some = pods.filter((pod) => end === "*" || pod.startsWith(`${end}/`));
    return some.length > 0 ? some : [end];
  });
  return from.flatMap((sender) =>
    to.filter((receiver) => receiver !== sender).map((receiver) => `${sender} > ${receiver}`),
  );
}
