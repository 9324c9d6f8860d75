/** A host in the graph of a small mesh: its roles, its containers with their separate networks, and its routes. */
import { hostLabel } from "../../../api/host-label.ts";
import type { MapContainerView, MapHostView } from "../../../api/mesh-map.ts";
import type { Box, Size } from "./layout.ts";
import { containerTitle, type Mesh, routesOf } from "./mesh.ts";
import { addressOf } from "./place.ts";
import { HostTags, NetworkTags } from "./tags.tsx";

const containersMax = 5;
const routesMax = 2;
/** Pixels, as in `style.css`. */
const [width, frameHeight, rowHeight, routeHeight] = [232, 52, 22, 28];

export function cardSize(host: MapHostView, mesh: Mesh): Size {
  const rows = Math.min(containersMax, host.containers.length) + (remarkOn(host) === undefined ? 0 : 1);
  const routes = Math.min(routesMax, routesOf(mesh, host).length);
  return { width, height: frameHeight + rows * rowHeight + routes * routeHeight };
}

interface Props {
  readonly host: MapHostView;
  readonly mesh: Mesh;
  readonly box: Box;
  readonly isFaded: boolean;
}

export function HostCard({ host, mesh, box, isFaded }: Props) {
  const remark = remarkOn(host);
  return (
    <a
      class={`card ${host.state}`}
      data-faded={isFaded}
      href={addressOf({ host: host.id })}
      style={{ left: `${box.x}px`, top: `${box.y}px`, width: `${box.width}px`, height: `${box.height}px` }}
    >
      <div class="title">
        <span class={`dot ${host.state}`} />
        <b>{hostLabel(host)}</b>
        <HostTags host={host} mesh={mesh} />
      </div>
      <ul>
        {host.containers.slice(0, containersMax).map((container) => (
          <Container key={container.id} container={container} mesh={mesh} />
        ))}
        {remark && (
          <li>
            <small>{remark}</small>
          </li>
        )}
      </ul>
      {routesOf(mesh, host)
        .slice(0, routesMax)
        .map(({ network, state }) => (
          <div key={network} class="route">
            <small>{state === "active" ? "route to" : `route, ${state}`}</small> <code>{network}</code>
          </div>
        ))}
    </a>
  );
}

function Container({ container, mesh }: { readonly container: MapContainerView; readonly mesh: Mesh }) {
  return (
    <li>
      <span>{containerTitle(container)}</span>
      <NetworkTags names={container.networks} mesh={mesh} />
      <code>{container.addresses[0]}</code>
    </li>
  );
}

function remarkOn({ containers }: MapHostView): string | undefined {
  const hidden = containers.length - containersMax;
  if (hidden > 0) return `and ${hidden} more`;
  return containers.length > 0 ? undefined : "no containers";
}
