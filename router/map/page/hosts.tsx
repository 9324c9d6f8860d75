/** All hosts as a list, with the problems that need attention. It works with a keyboard and a screen reader. */
import { count } from "./format.ts";
import { mesh } from "./live.ts";
import { byNickname, isAbout } from "./mesh.ts";
import { addressOf, search, selected } from "./place.ts";

export const stateTexts: Readonly<Record<string, string>> = {
  self: "this host",
  reachable: "reachable",
  stale: "router away",
  away: "away",
};

const troublesMax = 12;

export function Hosts() {
  const hosts = [...(mesh.value?.hosts.values() ?? [])].filter((host) => isAbout(host, search.value));
  return (
    <nav class="hosts" aria-label="Hosts">
      <Troubles />
      <h2>{count(hosts.length, "host")}</h2>
      <ul>
        {hosts.toSorted(byNickname).map((host) => (
          <li key={host.name}>
            <a href={addressOf({ host: host.name })} aria-current={selected.value === host.name ? "true" : undefined}>
              <span class={`dot ${host.state}`} />
              <b>{host.nickname || host.name}</b>
              <small>
                {host.state === "reachable"
                  ? count(host.containers.length + host.more.containers, "container")
                  : (stateTexts[host.state] ?? host.state)}
              </small>
            </a>
          </li>
        ))}
      </ul>
    </nav>
  );
}

function Troubles() {
  const troubles = mesh.value?.troubles ?? [];
  const shown = troubles.slice(0, troublesMax);
  if (shown.length === 0) return null;
  return (
    <>
      <h2>To look at</h2>
      <ul class="troubles">
        {shown.map(({ host, text, isGrave }) => (
          <li key={text}>
            <a href={addressOf({ host })} class={isGrave ? "grave" : ""}>
              {text}
            </a>
          </li>
        ))}
        {troubles.length > shown.length && <li class="more">and {troubles.length - shown.length} more</li>}
      </ul>
    </>
  );
}
