/** The ports that this host publishes, by Docker's `-p` and by `weave publish`, as the map shows them. Pure. */
import type { MapPortView } from "../../api/mesh-map.ts";
import type { PublicationView } from "../../api/publish.ts";
import { addressesOn, type EndpointRow, visibleContainerId } from "../../features/containers/endpoint-row.ts";

export function publishedPorts(
  rows: readonly EndpointRow[],
  publications: readonly Pick<PublicationView, "name" | "hostPorts" | "ports" | "target" | "problem">[],
): readonly MapPortView[] {
  // Read only the first row of each container, because each of its rows lists all its published ports.
  const ofDocker = Array.from(Map.groupBy(rows, visibleContainerId).values(), ([row]) =>
    row ? portsOf(row) : [],
  ).flat();
  const ofWeave = publications.map(({ name, hostPorts, ports, target = null, problem }) => {
    return { address: null, hostPorts, ports, name, target, dead: problem !== undefined };
  });
  return [...ofWeave, ...ofDocker].toSorted(
    (a, b) => Number.parseInt(a.hostPorts, 10) - Number.parseInt(b.hostPorts, 10),
  );
}

/** Returns a container's Docker ports, merged into ranges. Docker lists each port singly, and once per IP family. */
function portsOf(row: EndpointRow): readonly MapPortView[] {
  const all = (row.published ?? []).map(({ hostAddress, ...port }) => {
    return { ...port, address: hostAddress === "0.0.0.0" || hostAddress === "::" ? null : hostAddress };
  });
  const alike = Map.groupBy(
    all,
    ({ address, protocol, hostPort, port }) => `${address} ${protocol} ${hostPort - port}`,
  );
  return [...alike.values()].flatMap((ports) => {
    const numbers = new Set(ports.map(({ port }) => port));
    const firsts = new Map(ports.filter(({ port }) => !numbers.has(port - 1)).map((first) => [first.port, first]));
    return Array.from(firsts.values(), ({ address, protocol, hostPort, port }) => {
      let more = 0;
      while (numbers.has(port + more + 1)) more++;
      const textOf = (first: number) => `${first}${more > 0 ? `-${first + more}` : ""}/${protocol.toLowerCase()}`;
      return {
        address,
        hostPorts: textOf(hostPort),
        ports: textOf(port),
        name: row.name,
        target: addressesOn(row)[0] ?? null,
        dead: false,
      };
    });
  });
}
