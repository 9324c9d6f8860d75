/** The busiest connections of the last hour. */
import type { FlowEndView, MapFlowView } from "../../../api/mesh-map.ts";
import { formatAge, formatBytes } from "./format.ts";
import { mesh } from "./live.ts";
import { titleOf } from "./mesh.ts";
import { search } from "./place.ts";
import { Scroll } from "./scroll.tsx";

export function Flows() {
  if (mesh.value === undefined) return null;
  const { view, members } = mesh.value;
  const wanted = search.value.trim().toLowerCase();
  const found = view.flows.filter((flow) => textOf(flow).includes(wanted));
  return (
    <section class="flows" aria-label="Flows">
      <p>
        {members.admin
          ? "The busiest connections of all hosts in the last hour."
          : "The busiest connections of this host in the last hour. The map of an admin shows those of all hosts."}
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
            {found.map((flow) => (
              <Flow key={`${flow.from.address} ${flow.to.address} ${flow.protocol} ${flow.port}`} flow={flow} />
            ))}
          </tbody>
        </table>
      </Scroll>
      {found.length === 0 && <p class="empty">No connections.</p>}
    </section>
  );
}

function Flow({ flow }: { readonly flow: MapFlowView }) {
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
  const owner = mesh.value?.hosts.get(host ?? "");
  const title = owner?.address === address ? owner.name : name?.split(".")[0];
  return (
    <td>
      <b>{title}</b> <code>{address}</code>
      {owner && owner.address !== address && <small>on {owner.name}</small>}
    </td>
  );
}

function textOf({ from, to, protocol, port, verdict }: MapFlowView): string {
  return [from, to]
    .flatMap(({ address, name, host }) => [address, name, host && titleOf(mesh.value?.hosts ?? new Map(), host)])
    .concat(protocol, String(port), verdict)
    .join(" ")
    .toLowerCase();
}
