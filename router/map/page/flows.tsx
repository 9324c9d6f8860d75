/** The busiest connections of the last hour. */
import type { FlowEndView, MapFlowView } from "../../../api/mesh-map.ts";
import { formatAge, formatBytes } from "./format.ts";
import { mesh } from "./live.ts";
import { type Mesh, titleOf } from "./mesh.ts";
import { isFound } from "./place.ts";
import { Scroll } from "./scroll.tsx";
import { Table } from "./table.tsx";

export function Flows({ mesh: { view, members } }: { readonly mesh: Mesh }) {
  const found = view.flows.filter((flow) => isFound(textOf(flow)));
  return (
    <section class="flows" aria-label="Flows">
      <p>
        {members.admin
          ? "The busiest connections of all hosts in the last hour."
          : "The busiest connections of this host in the last hour. The map of an admin shows those of all hosts."}
      </p>
      <Scroll name="Busiest flows">
        <Table
          headings={["From", "To", "Protocol", "Sent", "Answered", "Policy", "Last"]}
          numbers={["Sent", "Answered", "Last"]}
        >
          {found.map((flow) => (
            <Flow key={`${flow.from.address} ${flow.to.address} ${flow.protocol} ${flow.port}`} flow={flow} />
          ))}
        </Table>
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
    .join(" ");
}
