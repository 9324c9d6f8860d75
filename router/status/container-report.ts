/**
 * Reports the traffic of this host's containers, and which of them are cut off. The directory of containers has
 * neither, so other hosts ask for this report with the survey (gossip/survey/).
 */
import { addressesOn, type EndpointRow, visibleContainerId } from "../../features/containers/endpoint-row.ts";
import type { SenderRefusal } from "../../features/containers/refused-senders.ts";
import type { HostDescription } from "../../gossip/survey/description.ts";
import { isClosed, readPortCounts } from "../../host/containers/attachment.ts";

export type ContainerReport = Pick<HostDescription, "traffic" | "cutOff">;

export function containerReport(rows: readonly EndpointRow[], refusals: readonly SenderRefusal[]): ContainerReport {
  const ports = readPortCounts();
  const traffic = Array.from(Map.groupBy(rows, visibleContainerId), ([id, interfaces]) => {
    const total = (direction: "bytesIn" | "bytesOut") =>
      interfaces.reduce((sum, { hostInterface }) => sum + (ports.get(hostInterface)?.[direction] ?? 0), 0);
    return { id, bytesIn: total("bytesIn"), bytesOut: total("bytesOut") };
  });
  const cutOff = rows.flatMap((row) => {
    const reason = isClosed(row)
      ? `container ${row.description?.name ?? addressesOn(row).join(" ")} is cut off until its labels are known. Run weave status on its host`
      : refusals.find(({ container, isCutOff }) => isCutOff && container === visibleContainerId(row))?.text;
    return reason === undefined ? [] : addressesOn(row).map((address) => ({ address, reason }));
  });
  return { traffic: traffic.sort((a, b) => b.bytesIn + b.bytesOut - a.bytesIn - a.bytesOut), cutOff };
}
