/**
 * The side panel that describes the selection: a host, a service, or a link with the policies that permitted or refused
 * it.
 */
import type { MapFlowView } from "../../../api/mesh-map.ts";
import { Facts, Ids } from "./facts.tsx";
import { count, formatAge, formatBytes, formatPort, formatShare, formatTime, withShortIds } from "./format.ts";
import { rowOf } from "./host-card.tsx";
import { type Card, faultOf, type Link, type Mesh, type Port, type Service, touches } from "./mesh.ts";
import type { Path } from "./paths.ts";
import { linkTo, selected } from "./place.ts";
import { AboutProject, AboutReplicas, AddressedServices, Protections } from "./project-details.tsx";
import { Links, List, Summary } from "./summary.tsx";

interface Props {
  /** The mesh as the current view groups it. */
  readonly shown: Mesh;
  readonly byHost: Mesh;
}

export function Panel({ shown, byHost }: Props) {
  const isSelected = ({ id }: { readonly id: string }) => id === selected.value;
  const hasSelection = ({ cards, links }: Mesh) =>
    [...cards, ...cards.flatMap(({ services }) => services), ...links].some(isSelected);
  // Single containers and hosts are described in the same way in both views.
  const mesh = hasSelection(shown) ? shown : byHost;
  const card = mesh.cards.find(isSelected);
  const service = mesh.cards.flatMap(({ services }) => services).find(isSelected);
  const link = mesh.links.find(isSelected);
  const title = link ? `${link.from.name} → ${link.to.name}` : (card ?? service)?.name;
  return (
    <aside key={selected.value} aria-label="Details">
      {title === undefined ? (
        <Summary mesh={shown} byHost={byHost} />
      ) : (
        <h2>
          {title}
          <a href={linkTo("")} aria-label="Close">
            ✕
          </a>
        </h2>
      )}
      {card?.kind && <AboutProject card={card} mesh={mesh} />}
      {card && !card.kind && <AboutCard card={card} mesh={mesh} />}
      {service && <AboutService service={service} mesh={mesh} />}
      {link && (mesh === byHost ? <AboutLink link={link} /> : <AboutFoldedLink link={link} />)}
    </aside>
  );
}

function AboutCard({ card: { id, host, services, paths }, mesh }: { readonly card: Card; readonly mesh: Mesh }) {
  if (host === undefined) return <Links links={mesh.links.filter((link) => touches(link, id))} />;
  const member = mesh.members.members.find((candidate) => candidate.id === id);
  return (
    <>
      <Facts
        facts={{
          State: host.downSince === null ? "up" : `down since ${formatTime(host.downSince)}`,
          Role: host.ephemeral ? "ephemeral" : member?.state,
          Address: host.address && `${host.address}, ${host.exposed ? "exposed" : "not exposed"}`,
          Version: host.version,
        }}
      />
      <List title="Warnings">
        {host.warnings.map((text) => (
          <p key={text} class="warning">
            {withShortIds(text)}
          </p>
        ))}
      </List>
      <List title="Containers">
        {services
          .filter(({ role }) => role !== "ports")
          .map((service) => rowOf(service, []))
          .map(({ id, name, remark, kind }) => (
            <a key={id} href={linkTo(id)} class={`row ${kind}`}>
              <span>{name}</span> <small>{remark}</small>
            </a>
          ))}
      </List>
      <Ports ports={mesh.ports.filter(({ card }) => card.id === id)} />
      <List title="Paths">{paths.map(aboutPath)}</List>
      <Ids facts={{ Id: id, Key: member?.key, "Seen at": host.underlay }} />
    </>
  );
}

function AboutService({ service, mesh }: { readonly service: Service; readonly mesh: Mesh }) {
  const { id, card, container, hasEnded, role, members } = service;
  const { bytesIn = null, bytesOut = null } = container ?? {};
  const links = <Links links={mesh.links.filter((link) => touches(link, id))} />;
  if (members !== undefined)
    return (
      <AboutReplicas row={service}>
        <Ports ports={mesh.ports.filter((port) => port.service && members.includes(port.service))} />
        {links}
      </AboutReplicas>
    );
  return (
    <>
      <Facts
        facts={{
          Host: card.host?.name,
          Project: service.workload?.project,
          Health: hasEnded ? "exited" : (faultOf(service) ?? container?.health),
          Networks: container?.networks.join(", "),
          Names: container?.names.join("\n"),
          Addresses: container?.addresses.join("\n"),
          Traffic: bytesIn === null ? null : `${formatBytes(bytesIn)} in, ${formatBytes(bytesOut ?? 0)} out`,
        }}
      />
      <AddressedServices containers={[service]} />
      <Protections containers={container ? [service] : []} />
      <Ports
        ports={mesh.ports.filter((port) => port.service === service || (role === "ports" && port.card === card))}
      />
      {links}
      {container && <Ids facts={{ Id: container.id }} />}
    </>
  );
}

function Ports({ ports }: { readonly ports: readonly Port[] }) {
  const remarkOf = (service: Service | undefined, card: Card) => {
    if (service === undefined) return "no container";
    return service.card === card ? "" : service.card.name;
  };
  return (
    <List title="Published ports">
      {ports.map(({ card, address, hostPorts, name, ports: own, service }) => (
        <a key={`${card.id} ${address} ${hostPorts}`} href={linkTo(service?.id ?? card.id)} class="row">
          <span>
            <bdi>{`${address?.includes(":") ? `[${address}]` : (address ?? card.name)}:${hostPorts.replace("/tcp", "")} →`}</bdi>{" "}
            <bdi>{`${name}:${own.replace("/tcp", "")}`}</bdi>
          </span>{" "}
          <small>{remarkOf(service, card)}</small>
        </a>
      ))}
    </List>
  );
}

function AboutLink({ link: { from, flows, path } }: { readonly link: Link }) {
  return (
    <>
      {flows.map((flow) => aboutFlow(flow))}
      {flows.length === 0 && <p>No external clients in the last hour.</p>}
      <List title={`Path from ${from.card.name}`}>{path ? [aboutPath(path)] : []}</List>
    </>
  );
}

/** Describes a link between two rows of the view by project, with one section for each port and verdict. */
function AboutFoldedLink({ link: { flows } }: { readonly link: Link }) {
  const alike = Map.groupBy(flows, (flow) => [formatPort(flow), flow.verdict, flow.reason, flow.policies].join());
  return (
    <>
      {Array.from(alike.values(), (some) => {
        const distinct = (end: "from" | "to") => {
          const { size } = new Set(some.map((flow) => `${flow[end].host} ${flow[end].name}`));
          const { name, address } = (some[0] as MapFlowView)[end];
          return size > 1 ? count(size, "container") : (name ?? address);
        };
        const total = (field: "bytesOut" | "bytesIn") => some.reduce((bytes, flow) => bytes + flow[field], 0);
        const latest = some.reduce((best, flow) => (flow.lastMs < best.lastMs ? flow : best));
        const sum = { ...latest, bytesOut: total("bytesOut"), bytesIn: total("bytesIn") };
        return aboutFlow(sum, { From: distinct("from"), To: distinct("to") });
      })}
      {flows.length === 0 && <p>No external clients in the last hour.</p>}
    </>
  );
}

function Verdict({ flow: { from, verdict, reason, policies } }: { readonly flow: MapFlowView }) {
  if (reason === "egress_label")
    return (
      <p class="verdict denied">
        <b>Denied by an allowlist (weave.egress)</b>
        To see the command that allows it, run <code>weave flows --denied</code> on the host that runs {from.name}.
      </p>
    );
  const text = { allowed: "Allowed", denied: "Denied", unknown: "Not known to be allowed" }[verdict];
  const byPolicies = policies.length > 0 && verdict !== "unknown";
  return (
    <p class={`verdict ${verdict}`}>
      <b>
        {[text, byPolicies && `by policy ${policies.join(", ")}`, reason && `(${reason})`].filter(Boolean).join(" ")}
      </b>
      {policies[0] && <code>weave policy show {policies[0]}</code>}
    </p>
  );
}

/** `ends` replaces the addresses of the flow's two ends. */
function aboutFlow(flow: MapFlowView, ends?: Readonly<Record<"From" | "To", string | null>>) {
  const { from, to, protocol, bytesOut, bytesIn, lastMs } = flow;
  return (
    <section>
      <Verdict flow={flow} />
      <Facts
        facts={{
          Port: protocol === "dns" ? null : formatPort(flow),
          From: from.address,
          To: from.type === "internet" ? to.name : to.address,
          ...ends,
          Traffic: protocol === "dns" ? null : `${formatBytes(bytesOut)} sent, ${formatBytes(bytesIn)} received`,
          Last: `${formatAge(lastMs)} ago`,
        }}
      />
    </section>
  );
}

function aboutPath({ peer, reporter, tone, text, why, endpoint, interface: device, loss }: Path) {
  return (
    <details key={peer.id}>
      <summary class={`row path ${tone}`}>
        <span>{peer.name}</span> <small>{text}</small>
      </summary>
      <p>{why}</p>
      <Facts
        facts={{
          "Sent to": endpoint,
          Interface: device === null ? null : `${device} on ${reporter.name}`,
          Loss: loss === null ? null : formatShare(loss),
        }}
      />
    </details>
  );
}
