/** Describes the translation of service addresses (translation-rules.ts) to `decide`. */
import * as v from "valibot";
import type { Parsed } from "../../api/schema.ts";
import { familyOf, prefixContains } from "../../base/ip.ts";
import { listOf } from "../../base/json/schema.ts";
import { factFields } from "../decision/interface-facts.ts";
import { hostOf, isInMeshRange, meshState, networkName } from "../decision/mesh.ts";
import { type Contribution, denied, type Model, missingFacts } from "../decision/model.ts";
import { holderOf } from "../decision/routing.ts";
import { HostFacts } from "../decision/snapshot.ts";

const { address, prefix, name, network, list } = factFields;

export type ServiceFacts = Parsed<typeof ServiceFacts>;
const ServiceFacts = v.object({
  /** The range of this host's service addresses. */
  range: prefix,
  /** `ready` has the addresses of the replicas that get new connections. A decision follows each, so they are limited. */
  services: list(v.object({ name, network, address, ready: listOf(address, 4_096) })),
  /** The ids of the containers in which the rules are in force. */
  clients: list(name),
});

const serviceFacts = new HostFacts<ServiceFacts>("services", ServiceFacts, "members");

const model: Model = {
  translateInClient(snapshot, client, { to, port }) {
    const mesh = snapshot.get(meshState);
    // Flows are recorded on the host, so they have the replica's address already.
    if (client.isRecorded || client.isPod || familyOf(to) !== "IPv4") return undefined;
    if (isInMeshRange(mesh, to) || holderOf(mesh, to) !== undefined) return undefined;
    const host = hostOf(mesh, client.host);
    const facts = snapshot.facts(host.key, serviceFacts);
    if (facts === undefined) return missingFacts(host, `the routes and service addresses of ${client.name}`);
    if (!prefixContains(facts.range, to) || !facts.clients.includes(client.id)) return undefined;
    const service = facts.services.find(({ address }) => address === to);
    if (service === undefined)
      return denied(
        "no_gateway",
        host,
        `no service has the address ${to} on ${host.name}`,
        "Connect by name, because a service can have a different address on each host",
      );
    if (!mesh.interfacesOf(client).some(({ network }) => network === service.network))
      return denied(
        "no_gateway",
        host,
        `service ${service.name} is on network ${networkName(mesh, service.network)}, but ${client.name} is not`,
        `Attach ${client.name} to that network too`,
      );
    if (service.ready.length === 0)
      return denied(
        "no_gateway",
        host,
        `service ${service.name} has no ready replica`,
        "Start a replica, or run weave service ls to see why the existing replicas are not ready",
      );
    return service.ready.map((destination) => ({ by: "service", destination, port }));
  },

  /** A sender without the rules treats a service address like any other outside address. */
  check(snapshot, { host, entry, packet, earlier }) {
    if (earlier.length > 0 || entry.kind === "outside" || isInMeshRange(snapshot.get(meshState), packet.destination))
      return undefined;
    const services = snapshot.facts(host.key, serviceFacts)?.services;
    const service = services?.find(({ address }) => address === packet.destination);
    if (service === undefined) return undefined;
    const sender = "endpoint" in entry ? entry.endpoint.name : host.name;
    const reason = denied(
      "no_gateway",
      host,
      `${service.address} is the address of service ${service.name}, but ${sender} does not translate it, so the packet leaves the mesh`,
      `Connect by name from network ${networkName(snapshot.get(meshState), service.network)}`,
    );
    return { ...reason, verdict: "note" };
  },
};

export function servicesContribution(read: () => ServiceFacts): Contribution {
  return { model, readings: [serviceFacts.from(read)] };
}
