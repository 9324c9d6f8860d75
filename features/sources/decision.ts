/**
 * Describes the checks of packets that come from the mesh to `decide`: the datapath's check of an address's owner
 * (decision 0065), and host/spoofing/source-rules.ts.
 */
import * as v from "valibot";
import type { Parsed } from "../../api/schema.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { linkLocalIpv6, prefixContains } from "../../base/ip.ts";
import { linkLocalAddress } from "../../host/devices/bridge.ts";
import type { SourceLists } from "../../host/spoofing/source-rules.ts";
import { type Hop, networkAtSide } from "../decision/connection.ts";
import { factFields } from "../decision/interface-facts.ts";
import { intervalsOf, intervalsSchema, isInIntervals } from "../decision/intervals.ts";
import { isInMeshRange, meshState, networkName } from "../decision/mesh.ts";
import { type Contribution, denied, type Model, missingFacts, type Stop } from "../decision/model.ts";
import { hasBridgeRoute } from "../decision/routing.ts";
import { HostFacts, type Snapshot } from "../decision/snapshot.ts";

const { address, port, list } = factFields;

/** The lists of `SourceLists` that matter for a connection's first packet. */
type SourceFacts = Parsed<typeof SourceFacts>;
const SourceFacts = v.object({
  own: intervalsSchema,
  elsewhere: intervalsSchema,
  internet: intervalsSchema,
  routed: intervalsSchema,
  published: list(v.object({ address, protocol: v.picklist(["tcp", "udp"]), first: port, last: port })),
});

const sourceFacts = new HostFacts<SourceFacts | undefined>("sources", SourceFacts, "members");

const model: Model = {
  check(snapshot, hop) {
    if (networkAtSide(hop.entry) === undefined) return undefined;
    if (hop.entry.kind !== "mesh") return hop.isSwitched ? undefined : forHost(snapshot, hop);
    return unowned(snapshot, hop, hop.entry.host.key) ?? (hop.isSwitched ? forContainer : forHost)(snapshot, hop);
  },
};

function unowned(snapshot: Snapshot, { host, original: { source }, connection, earlier }: Hop, sender: PeerKey) {
  if (source === linkLocalAddress) return denied("forged_source", host, `${source} is ${host.name}'s own address`);
  // An address that the sender's routes have chosen is its own.
  if (source !== connection.source && connection.from.kind !== "outside") return undefined;
  const entry = earlier.at(-1)?.entry;
  const isFloating = entry?.kind === "container" && entry.endpoint.floating?.includes(source);
  if (isFloating || snapshot.get(meshState).isOwner(sender, source) !== false) return undefined;
  return denied("forged_source", host, `${source} does not belong to the sending host`);
}

/** The chain `sources` of the family `bridge`. */
function forContainer(snapshot: Snapshot, { host, original }: Hop): Stop | undefined {
  const { source, destination, protocol, port = 0 } = original;
  const mesh = snapshot.get(meshState);
  const facts = snapshot.facts(host.key, sourceFacts);
  const forged = (reason: string, remedy?: string) =>
    denied(
      "forged_source",
      host,
      `${host.name} drops packets from the mesh with source ${source}, because ${reason}`,
      remedy,
    );
  const isToMesh = isInMeshRange(mesh, destination);
  if (isToMesh && facts && isInIntervals(facts.own, source)) return forged("that is one of the host's own addresses");
  if (isInMeshRange(mesh, source) || prefixContains(linkLocalIpv6, source)) return undefined;
  if (facts === undefined) return missingFacts(host, "its other networks");
  if (isInIntervals(facts.elsewhere, source)) return forged("that address is in one of the host's own networks");
  const isPublished = facts.published.some(
    (own) => own.address === destination && own.protocol === protocol && own.first <= port && port <= own.last,
  );
  if (!isToMesh || isPublished || !isInIntervals(facts.internet, source)) return undefined;
  return forged(
    "that is a public address",
    "Publish the port with weave publish add, or approve a route to the source",
  );
}

/** The chain `for_host` of the family `inet`: a packet for the host's IP stack needs a return route by its bridge. */
function forHost(snapshot: Snapshot, { host, entry, exit, original: { source, destination } }: Hop): Stop | undefined {
  const mesh = snapshot.get(meshState);
  const network = networkAtSide(entry) ?? 0;
  // The DNS server has return routes of its own, and so has a routed mesh.
  if (destination === linkLocalAddress || mesh.isRouted || prefixContains(linkLocalIpv6, source)) return undefined;
  if (hasBridgeRoute(snapshot, host.key, network, source) !== false) return undefined;
  if (isInMeshRange(mesh, source)) {
    const name = networkName(mesh, network);
    const sentence = `${host.name} has no address on network ${name} from which to reach ${source}`;
    return denied("not_exposed", host, sentence, `Run weave expose --network ${name} on ${host.name}`);
  }
  const facts = snapshot.facts(host.key, sourceFacts);
  if (facts === undefined) return missingFacts(host, "its other networks");
  if (exit.kind !== "outside" && isInIntervals(facts.routed, source)) return undefined;
  return denied("forged_source", host, `${host.name} has no route to ${source} through the mesh`);
}

/** @param read returns the current lists, or undefined until the host's networks have been read */
export function sourcesContribution(read: () => SourceLists | undefined): Contribution {
  const readFacts = (): SourceFacts | undefined => {
    const sources = read();
    return (
      sources && {
        own: intervalsOf(sources.own),
        elsewhere: intervalsOf(sources.elsewhere),
        internet: intervalsOf(sources.internet),
        routed: intervalsOf(sources.routed),
        published: sources.published.map(({ address, protocol, ports }) => ({
          address,
          protocol,
          first: Number(ports.from),
          last: Number(ports.to),
        })),
      }
    );
  };
  return { model, readings: [sourceFacts.from(readFacts)] };
}
