/** The sidebar: problems that need attention, and the lists of hosts, networks and routes. */
import { hostLabel } from "../../../api/host-label.ts";
import { count } from "./format.ts";
import { mesh } from "./live.ts";
import { isAbout, type Mesh } from "./mesh.ts";
import { addressOf, search, selected } from "./place.ts";
import { NetworkTags } from "./tags.tsx";

export const stateTexts: Readonly<Record<string, string>> = {
  self: "this host",
  reachable: "reachable",
  stale: "router away",
  away: "unreachable",
};

const troublesMax = 12;

export function Hosts() {
  const hosts = [...(mesh.value?.hosts.values() ?? [])].filter((host) => isAbout(host, search.value));
  return (
    <nav class="hosts" aria-label="Hosts">
      <Troubles />
      <h2>{count(hosts.length, "host")}</h2>
      <ul>
        {hosts.map((host) => (
          <li key={host.id}>
            <a href={addressOf({ host: host.id })} aria-current={selected.value === host.id ? "true" : undefined}>
              <span class={`dot ${host.state}`} />
              <b>{hostLabel(host)}</b>
              <small>
                {host.state === "reachable"
                  ? count(host.containers.length, "container")
                  : (stateTexts[host.state] ?? host.state)}
              </small>
            </a>
          </li>
        ))}
      </ul>
      {mesh.value && <Networks mesh={mesh.value} />}
    </nav>
  );
}

function Networks({ mesh }: { readonly mesh: Mesh }) {
  return (
    <>
      <h2>{count(mesh.networks.length, "network")}</h2>
      <ul>
        {mesh.networks.map(({ name, number, subnet }) => (
          <li key={name} class="entry">
            {number === 0 ? <span class="tag">{name}</span> : <NetworkTags names={[name]} mesh={mesh} />}
            <small>{subnet}</small>
          </li>
        ))}
      </ul>
      {mesh.routes.length > 0 && <h2>{count(mesh.routes.length, "route")}</h2>}
      <ul>
        {mesh.routes.map(({ network, host, state }) => (
          <li key={`${network} ${host.id}`}>
            <a href={addressOf({ host: host.id })}>
              {network} <small>{state === "active" ? `via ${host.name}` : state}</small>
            </a>
          </li>
        ))}
      </ul>
    </>
  );
}

function Troubles() {
  const troubles = mesh.value?.troubles ?? [];
  const shown = troubles.slice(0, troublesMax);
  if (shown.length === 0) return null;
  return (
    <>
      <h2>{count(troubles.length, "warning")}</h2>
      <ul class="troubles">
        {shown.map(({ host, text, isGrave }) => (
          <li key={text}>
            <a href={addressOf({ host })} class={isGrave ? "grave" : ""}>
              <span>{text}</span>
            </a>
          </li>
        ))}
        {troubles.length > shown.length && <li class="more">and {troubles.length - shown.length} more</li>}
      </ul>
    </>
  );
}
