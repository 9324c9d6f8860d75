/** The connections of this host's containers within the last hour. Loaded while the table is open. */
import { useEffect } from "preact/hooks";
import type { FlowEndView, FlowView } from "../../../api/mesh-map.ts";
import { count, formatAge, formatBytes } from "./format.ts";
import { flows, followFlows, mesh } from "./live.ts";
import { titleOf } from "./mesh.ts";
import { search } from "./place.ts";
import { Scroll } from "./scroll.tsx";

const rowsMax = 500;

export function Flows() {
  useEffect(() => {
    const end = new AbortController();
    followFlows(end.signal);
    return () => end.abort();
  }, []);
  if (typeof flows.value === "string") return <p class="empty">{flows.value}</p>;
  if (flows.value === undefined) return <p class="empty">Loading this host's connections…</p>;
  const wanted = search.value.trim().toLowerCase();
  const found = flows.value.flows.filter((flow) => textOf(flow).includes(wanted));
  if (found.length === 0)
    return (
      <p class="empty">
        No traffic of this host's containers {wanted === "" ? "within the last hour" : `is about ${wanted}`}.
      </p>
    );
  return (
    <section class="flows" aria-label="Flows">
      <p>
        {count(found.length, "flow")} of this host's containers within the last hour, busiest first.
        {flows.value.missed > 0 &&
          ` ${count(flows.value.missed, "packet")} belong to flows for which there was no room.`}
      </p>
      <Scroll name="Busiest flows">
        <table>
          <thead>
            <tr>
              <th>From</th>
              <th>To</th>
              <th>Protocol</th>
              <th class="number">Sent</th>
              <th class="number">Answered</th>
              <th>Policy</th>
              <th class="number">Last</th>
            </tr>
          </thead>
          <tbody>
            {found.slice(0, rowsMax).map((flow) => (
              <Flow key={`${flow.from.address} ${flow.to.address} ${flow.protocol} ${flow.port}`} flow={flow} />
            ))}
          </tbody>
        </table>
      </Scroll>
      {found.length > rowsMax && <p>And {found.length - rowsMax} more; search to find them.</p>}
    </section>
  );
}

function Flow({ flow }: { readonly flow: FlowView }) {
  return (
    <tr class={flow.verdict === "denied" ? "grave" : ""}>
      <End end={flow.from} />
      <End end={flow.to} />
      <td>{flow.port === null ? flow.protocol : `${flow.protocol} ${flow.port}`}</td>
      <td class="number">{formatBytes(flow.bytesOut)}</td>
      <td class="number">{formatBytes(flow.bytesIn)}</td>
      <td>{flow.verdict === "unjudged" ? "none" : flow.verdict}</td>
      <td class="number">{formatAge(flow.lastMs)} ago</td>
    </tr>
  );
}

function End({ end: { address, name, host } }: { readonly end: FlowEndView }) {
  return (
    <td>
      {name !== null && <b>{name}</b>} <code>{address}</code>
      {host !== null && <small>{titleOf(mesh.value?.hosts ?? new Map(), host)}</small>}
    </td>
  );
}

function textOf({ from, to, protocol, port, verdict }: FlowView): string {
  return [from, to]
    .flatMap(({ address, name, host }) => [address, name, host && titleOf(mesh.value?.hosts ?? new Map(), host)])
    .concat(protocol, String(port), verdict)
    .join(" ")
    .toLowerCase();
}
