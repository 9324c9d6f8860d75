/** Previews of the operations on published ports and their approvals. */
import type { PeerKey } from "../../base/host-id.ts";
import type { SharedValuesView } from "../../gossip/shared-values.ts";
import { meshState } from "../decision/mesh.ts";
import type { Snapshot } from "../decision/snapshot.ts";
import { type PublishFacts, publishFacts } from "../publish/decision.ts";
import {
  coversService,
  type PublishedService,
  parsePorts,
  portsOverlap,
  publishApprovals,
  publishedPortId,
  readPorts,
} from "../publish/ports.ts";
import type { ObservedConnection } from "../suggest/connections.ts";
import { type Previews, withApproval } from "./preview.ts";
import { type RouteDeps, withRouteAccess } from "./route-previews.ts";

type Ports = PublishFacts["ports"];

export function publishPreviews(deps: RouteDeps): Previews {
  const { self, peerKeyOf } = deps;
  const approval =
    (exists: boolean): Required<Previews>["PUT /v1/published/approvals"] =>
    ({ host: given, network, name, ports: text }, state) => {
      const host = peerKeyOf(given);
      const service = { network, name, ports: parsePorts(text).ports };
      const values = withApproval(
        state.values,
        publishApprovals.nameOf({ host, id: publishedPortId(service) }),
        exists,
      );
      const snapshot = withRouteAccess(state.snapshot, values, deps);
      // The publishing host chooses the container only when it has the approval.
      const { first, last } = service.ports;
      const isVisit = ({ from, port }: ObservedConnection) =>
        from.address === null && first <= (port ?? 0) && (port ?? 0) <= last;
      if (exists)
        return { snapshot, values, mayAllow: (connection, reason) => isVisit(connection) && reason === "no_gateway" };
      const isClosed = (port: Ports[number]) =>
        coversService(service, port) &&
        !port.masquerade &&
        snapshot.get(meshState).endpointAt(port.target ?? "")?.host !== host &&
        !isApproved(values, host, port);
      const closed = (port: Ports[number]) => ({
        ...port,
        target: undefined,
        targetIpv6: undefined,
        whyWaiting: "is not approved",
      });
      return {
        snapshot: withPorts(snapshot, host, (ports) => ports.map((port) => (isClosed(port) ? closed(port) : port))),
        values,
        isIncomplete: snapshot.facts(host, publishFacts) === undefined,
      };
    };
  return {
    "PUT /v1/published/approvals": approval(true),
    "DELETE /v1/published/approvals": approval(false),
    "PUT /v1/published": ({ name, network, ports: text, masquerade, host }, { snapshot, original }) => {
      const mapping = parsePorts(text);
      // Only a container that this host has published before can have recorded visitors.
      const earlier = original
        .facts(self, publishFacts)
        ?.ports.find((port) => port.name === name && port.network === network);
      const boundTo = host === undefined ? null : peerKeyOf(host);
      const isMoved = boundTo !== null && original.get(meshState).endpointAt(earlier?.target ?? "")?.host !== boundTo;
      const container =
        earlier === undefined || isMoved ? { whyWaiting: "forwards to a different container" } : earlier;
      const added = { ...container, name, network, ...mapping, masquerade, boundTo };
      return {
        snapshot: withPorts(snapshot, self, (ports) => [
          ...ports.filter(({ hostPorts }) => !portsOverlap(hostPorts, mapping.hostPorts)),
          added,
        ]),
      };
    },
    "DELETE /v1/published": ({ ports: text }, { snapshot }) => {
      const isMeant = ({ hostPorts }: Ports[number]) => portsOverlap(hostPorts, parsePorts(text).hostPorts);
      return {
        snapshot: withPorts(snapshot, self, (ports) => ports.filter((port) => !isMeant(port))),
        // The records show the visitors of a masqueraded port as this host.
        isIncomplete:
          snapshot.facts(self, publishFacts)?.ports.some((port) => isMeant(port) && port.masquerade) ?? true,
      };
    },
  };
}

function withPorts(snapshot: Snapshot, host: PeerKey, change: (ports: Ports) => Ports): Snapshot {
  const facts = snapshot.facts(host, publishFacts);
  return facts === undefined
    ? snapshot
    : snapshot.withFacts(host, publishFacts, { ...facts, ports: change(facts.ports) });
}

function isApproved(values: SharedValuesView, host: PeerKey, service: PublishedService): boolean {
  return [...values.all()].some(([valueName, value]) => {
    const key = value && publishApprovals.keyOf(valueName);
    const [network = "", name = "", ...rest] = key?.id.split("/") ?? [];
    const ports = readPorts(rest.join("/"))?.ports;
    return key?.host === host && ports !== undefined && coversService({ network, name, ports }, service);
  });
}
