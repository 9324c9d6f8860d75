/** Small labels for the roles of a host, and for separate networks. A network has the same colour everywhere. */
import type { MapHostView } from "../../../api/mesh-map.ts";
import type { Mesh } from "./mesh.ts";

export function HostTags({ host, mesh }: { readonly host: MapHostView; readonly mesh: Mesh }) {
  return (
    <>
      {mesh.admins.has(host.id) && <span class="tag admin">admin</span>}
      {host.behindNat && <span class="tag">behind NAT</span>}
    </>
  );
}

/** The default network gets no label. */
export function NetworkTags({ names, mesh }: { readonly names: readonly string[]; readonly mesh: Mesh }) {
  const separate = mesh.networks.filter(({ number }) => number !== 0);
  return (
    <>
      {separate.map(
        ({ name }, at) =>
          names.includes(name) && (
            <span key={name} class="tag network" title={`network ${name}`} style={{ "--hue": `${330 + 137 * at}` }}>
              {name}
            </span>
          ),
      )}
    </>
  );
}
