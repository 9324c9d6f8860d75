/** Labs as text: hosts with their containers, and the ping matrix. Pure. */
import type { LabHostView, LabView } from "../lab/list.ts";
import type { PingResult } from "../lab/ping-matrix.ts";
import { table } from "../render.ts";

export function labText(lab: LabView): string {
  const rows = lab.hosts.map((host) => [
    host.name,
    host.state,
    addressesText(host),
    host.containers
      .map((container) => `${container.name} ${container.addresses.join(" ") || "(no address)"}`)
      .join(", "),
  ]);
  const head = `lab ${lab.name}: ${lab.hosts.length} hosts, ${lab.topology}, ${lab.encrypt ? "encrypted" : "plain"}`;
  return rows.length === 0 ? head : `${head}\n${table(rows, "  ")}`;
}

function addressesText({ address, nat, layout, privateAddress, uplink2Address }: LabHostView): string {
  if (layout !== undefined) return `${address} and ${privateAddress ?? uplink2Address} (${layout})`;
  return nat === "none" ? address : `${address} (${nat} NAT)`;
}

export function labsText(labs: readonly LabView[]): string {
  return labs.length === 0 ? "no labs found; run weave lab up to create one" : labs.map(labText).join("\n\n");
}

/**
 * Formats the ping matrix. Rows are senders, and columns receivers. A cell has the round trip, `LOST`, or `.` if
 * untried.
 */
export function matrixText(results: readonly PingResult[]): string {
  const names = [...new Set(results.flatMap(({ from, to }) => [from, to]))];
  const found = new Map(results.map((result) => [`${result.from} ${result.to}`, result]));
  const cell = (from: string, to: string) => {
    if (from === to) return "-";
    const result = found.get(`${from} ${to}`);
    if (result === undefined) return ".";
    return result.rttMs === undefined ? "LOST" : `${result.rttMs.toFixed(2)}ms`;
  };
  return table([["", ...names], ...names.map((from) => [from, ...names.map((to) => cell(from, to))])], "  ");
}
