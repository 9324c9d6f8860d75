/** The ports that this host publishes, by Docker's `-p` and by `weave publish`, as the map shows them. Pure. */
import type { MapPortView } from "../../api/mesh-map.ts";
import type { PublicationView } from "../../api/publish.ts";
import { addressesOn, type EndpointRow, idOf } from "../../features/containers/endpoint-row.ts";

export function publishedPorts(
  rows: readonly EndpointRow[],
  publications: readonly Pick<PublicationView, "name" | "hostPorts" | "ports" | "target">[],
): readonly MapPortView[] {
  const ofDocker = rows.flatMap((row) =>
    (row.published ?? []).map(({ protocol, hostAddress, hostPort, port }) => {
      const address = hostAddress === "0.0.0.0" || hostAddress === "::" ? null : hostAddress;
      const [hostPorts, ports] = [`${hostPort}/${protocol.toLowerCase()}`, `${port}/${protocol.toLowerCase()}`];
      const view = { address, hostPorts, ports, name: row.name, target: addressesOn(row)[0] ?? null };
      // Each row of a container has all its ports, and Docker lists a port for each IP family.
      return [`${idOf(row)} ${address} ${hostPorts}`, view] as const;
    }),
  );
  const ofWeave = publications.map(({ name, hostPorts, ports, target = null }) => {
    return { address: null, hostPorts, ports, name, target };
  });
  return [...ofWeave, ...new Map(ofDocker).values()].toSorted(
    (a, b) => Number.parseInt(a.hostPorts, 10) - Number.parseInt(b.hostPorts, 10),
  );
}
