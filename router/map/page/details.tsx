/**
 * The side panel that describes the selection: a host, a service, or a link with the policies that permitted or refused
 * it.
 */
import type { MapFlowView } from "../../../api/mesh-map.ts";
import { formatAge, formatBytes, formatPort, formatShare, formatTime, withShortIds } from "./format.ts";
import { rowOf } from "./host-card.tsx";
import { type Card, faultOf, type Link, type Mesh, type Port, type Service, touches } from "./mesh.ts";
import type { Path } from "./paths.ts";
import { linkTo, selected } from "./place.ts";
import { Links, List, Summary } from "./summary.tsx";

export function Panel({ mesh }: { readonly mesh: Mesh }) {
  const isSelected = ({ id }: { readonly id: string }) => id === selected.value;
  const card = mesh.cards.find(isSelected);
  const service = mesh.cards.flatMap(({ services }) => services).find(isSelected);
  const link = mesh.links.find(isSelected);
  const title = link ? `${link.from.name} → ${link.to.name}` : (card ?? service)?.name;
  return (
    <aside key={selected.value} aria-label="Details">
      {title === undefined ? (
        <Summary mesh={mesh} />
      ) : (
        <h2>
          {title}
          <a href={linkTo("")} aria-label="Close">
            ✕
          </a>
        </h2>
      )}
      {card && <AboutCard card={card} mesh={mesh} />}
      {service && <AboutService service={service} mesh={mesh} />}
      {link && <AboutLink link={link} />}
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
  const { id, card, container, hasEnded, role } = service;
  const { bytesIn = null, bytesOut = null } = container ?? {};
  return (
    <>
      <Facts
        facts={{
          Host: card.host?.name,
          Health: hasEnded ? "ended" : (faultOf(service) ?? container?.health),
          Networks: container?.networks.join(", "),
          Names: container?.names.join("\n"),
          Addresses: container?.addresses.join("\n"),
          Traffic: bytesIn === null ? null : `${formatBytes(bytesIn)} in, ${formatBytes(bytesOut ?? 0)} out`,
        }}
      />
      <Ports
        ports={mesh.ports.filter((port) => port.service === service || (role === "ports" && port.card === card))}
      />
      <Links links={mesh.links.filter((link) => touches(link, id))} />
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
      {flows.map(aboutFlow)}
      {flows.length === 0 && <p>No visitor in the last hour.</p>}
      <List title={`Path from ${from.card.name}`}>{path ? [aboutPath(path)] : []}</List>
    </>
  );
}

function Verdict({ flow: { from, to, protocol, verdict, policies } }: { readonly flow: MapFlowView }) {
  if (policies[0] === "weave.egress")
    return (
      <p class="verdict denied">
        <b>Refused by the label weave.egress</b>
        To allow it, add {protocol === "any" ? "the names from weave flows" : <code>{to.name ?? to.address}</code>} to
        that label of {from.name}, and create the container again.
      </p>
    );
  const text = { allowed: "Allowed", denied: "Refused", unjudged: "No policy applies" }[verdict];
  return (
    <p class={`verdict ${verdict}`}>
      <b>{policies.length === 0 ? text : `${text} by policy ${policies.join(", ")}`}</b>
      {policies[0] && <code>weave policy show {policies[0]}</code>}
    </p>
  );
}

function aboutFlow(flow: MapFlowView) {
  const { from, to, protocol, bytesOut, bytesIn, lastMs } = flow;
  return (
    <section>
      <Verdict flow={flow} />
      <Facts
        facts={{
          Port: protocol === "dns" ? null : formatPort(flow),
          From: from.address,
          To: from.type === "internet" ? to.name : to.address,
          Traffic: protocol === "dns" ? null : `${formatBytes(bytesOut)} sent, ${formatBytes(bytesIn)} answered`,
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
          Interface: device === null ? null : `${device} of ${reporter.name}`,
          Loss: loss === null ? null : formatShare(loss),
        }}
      />
    </details>
  );
}

interface FactsProps {
  /** The values to list, by their label. A label without a value is left out. */
  readonly facts: Readonly<Record<string, string | null | undefined>>;
}

function Facts({ facts }: FactsProps) {
  return (
    <dl>
      {Object.entries(facts).map(
        ([name, value]) => value && [<dt key={name}>{name}</dt>, <dd key={value}>{value}</dd>],
      )}
    </dl>
  );
}

function Ids({ facts }: FactsProps) {
  return (
    <details class="ids">
      <summary>Ids and keys</summary>
      <Facts facts={facts} />
    </details>
  );
}
