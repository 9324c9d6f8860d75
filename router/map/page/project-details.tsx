/** The parts of the side panel that describe a project, a service with its replicas, and their protection. */
import type { ComponentChildren } from "preact";
import type { ProtectionView } from "../../../api/mesh-map.ts";
import { Facts } from "./facts.tsx";
import { count } from "./format.ts";
import { type Card, faultOf, type Mesh, type Service, touches } from "./mesh.ts";
import { linkTo } from "./place.ts";
import {
  addressedServicesOf,
  containersIn,
  formatFaults,
  formatHosts,
  formatReadiness,
  type Protection,
  protectionOf,
} from "./projects.ts";
import { Links, List } from "./summary.tsx";

export function AboutProject({ card: { id, services }, mesh }: { readonly card: Card; readonly mesh: Mesh }) {
  return (
    <>
      <List title="Services">
        {services.map((row) => (
          <a key={row.id} href={linkTo(row.id)} class={`row ${protectionOf(row)?.state ?? ""}`}>
            <span>{row.label}</span> <small>{protectionOf(row)?.text}</small>
          </a>
        ))}
      </List>
      <Links links={mesh.links.filter((link) => touches(link, id))} />
    </>
  );
}

/** Describes a folded row. `children` come before the list of its containers, which can be long. */
export function AboutReplicas({ row, children }: { readonly row: Service; readonly children: ComponentChildren }) {
  const { members = [], hasEnded } = row;
  const running = containersIn([row]);
  const allHealthy = running.length > 1 ? `all ${running.length} healthy` : "healthy";
  return (
    <>
      <Facts
        facts={{
          Hosts: formatHosts(row, members.length),
          Health: running.length > 0 ? formatFaults(row) || allHealthy : null,
        }}
      />
      {hasEnded && <p>These containers made or received a connection in the last hour and are no longer running.</p>}
      <AddressedServices containers={running} />
      <Protections containers={running} />
      {children}
      <List title={hasEnded ? "Finished containers" : "Containers"}>
        {members.map((member) => (
          <a key={member.id} href={linkTo(member.id)} class={`row ${faultOf(member) ? "sick" : ""}`}>
            <span>{member.name}</span> <small>{[member.card.name, faultOf(member)].filter(Boolean).join(", ")}</small>
          </a>
        ))}
      </List>
    </>
  );
}

/** Describes the services of the label `weave.service` that have a replica among some containers. */
export function AddressedServices({ containers }: { readonly containers: readonly Service[] }) {
  return (
    <List title="Service">
      {addressedServicesOf({ members: containers }).map((service) => (
        <Facts
          key={`${service.network} ${service.dnsName}`}
          facts={{
            Name: service.dnsName,
            Address: service.address ?? service.problem ?? "none",
            Health: `${service.health}, ${formatReadiness(service)}`,
          }}
        />
      ))}
    </List>
  );
}

const titles: Readonly<Record<Protection, string>> = {
  protected: "Protected",
  partial: "Partly protected",
  unprotected: "Not protected by any policy",
  unknown: "Protection unknown",
};

/** Describes the protection of some containers, once for each set of containers with the same protection. */
export function Protections({ containers }: { readonly containers: readonly Service[] }) {
  const alike = Map.groupBy(containers, ({ container }) => JSON.stringify(container?.protection));
  return (
    <List title="Policies">
      {Array.from(alike, ([key, some]) => {
        const protection = some[0]?.container?.protection as ProtectionView;
        const { state, ingress, egress, openPorts } = protection;
        const isRestricted = state === "protected" || state === "partial";
        return (
          <div key={key} class="protection">
            <p class={`verdict ${state}`}>
              <b>{titles[state]}</b>
              {alike.size > 1 && `${count(some.length, "container")} on ${formatHosts({ members: some })}. `}
              {explain(protection)}
            </p>
            <Facts
              facts={{
                Ingress: ingress.join("\n"),
                Egress: egress.join("\n"),
                "Open to all": isRestricted ? openPorts.join(", ") || "no ports" : null,
              }}
            />
          </div>
        );
      })}
    </List>
  );
}

function explain({ state, ingress, egress, ownNetworks }: ProtectionView): string {
  if (state === "unknown")
    return "Its host is down or not ready, or this host does not have its labels or its cluster's policies.";
  if (state === "protected") return "Policies limit its incoming connections.";
  if (state === "partial")
    return ownNetworks.length > 0
      ? `It is also on ${ownNetworks.join(", ")}, where policies do not apply.`
      : "Most containers on its networks can connect to every port for at least one protocol.";
  const open = "Every container on its networks can connect to every port";
  if (ingress.length > 0) return `${open}, because its policies allow that.`;
  return egress.length > 0 ? `${open}. Its policies limit only outgoing connections.` : `${open}.`;
}
