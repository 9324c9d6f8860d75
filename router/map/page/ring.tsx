/**
 * The address ring: which host owns which part of the mesh's range. The length of each part is to scale, and the inner
 * band shows how much of it is assigned. The table has the same data.
 */
import { type Signal, useSignal } from "@preact/signals";
import { arc } from "d3-shape";
import type { MapRingPartView, MapRingView } from "../../../api/mesh-map.ts";
import { formatShare } from "./format.ts";
import { type Mesh, rangeOf, titleOf } from "./mesh.ts";
import { addressOf, isFound, open } from "./place.ts";
import { Scroll } from "./scroll.tsx";
import { Table } from "./table.tsx";

interface Drawn {
  readonly part: MapRingPartView;
  readonly owner: string;
  readonly size: number;
  /** Radians from the top, clockwise. */
  readonly from: number;
  readonly to: number;
  readonly hue: number;
}

export function Addresses({ mesh }: { readonly mesh: Mesh }) {
  const pointed = useSignal<string | undefined>(undefined);
  const { ring } = mesh.view;
  if (ring === null) return <p class="empty">There is no ring yet: not enough hosts have met to agree on one.</p>;
  const parts = drawnOf(ring, mesh);
  const shown = parts.filter(({ owner, part }) => isFound(`${owner} ${rangeOf(part)}`));
  const size = parts.reduce((sum, part) => sum + part.size, 0);
  const used = parts.reduce((sum, { part }) => sum + part.used, 0);
  const at = parts.find(({ part }) => part.first === pointed.value);
  return (
    <section class="ring" aria-label="Addresses">
      <svg viewBox="-110 -110 220 220" aria-hidden="true">
        {parts.map((drawn) => (
          <Part key={drawn.part.first} drawn={drawn} pointed={pointed} />
        ))}
        <text class="big" y="-2">
          {at ? at.owner : ring.range}
        </text>
        <text y="12">
          {at ? rangeOf(at.part) : `${used.toLocaleString("en-GB")} of ${size.toLocaleString("en-GB")} in use`}
        </text>
        {at && (
          <text y="24">{`${at.part.used.toLocaleString("en-GB")} of ${at.size.toLocaleString("en-GB")} in use`}</text>
        )}
      </svg>
      <Scroll name="Parts of the ring">
        <Table headings={["Range", "Owner", "In use", "Share"]} numbers={["In use", "Share"]}>
          {shown.map(({ part, owner, size: length, hue }) => (
            <tr key={part.first} class={part.disputed ? "grave" : ""}>
              <td>
                <code>{rangeOf(part)}</code>
                {part.disputed && " disputed"}
              </td>
              <td>
                <span class="swatch" style={{ "--hue": String(hue) }} />{" "}
                <a href={addressOf({ host: part.owner })}>{owner}</a>
              </td>
              <td class="number">{part.used.toLocaleString("en-GB")}</td>
              <td class="number">{formatShare(length / size)}</td>
            </tr>
          ))}
        </Table>
      </Scroll>
    </section>
  );
}

function Part({ drawn, pointed }: { readonly drawn: Drawn; readonly pointed: Signal<string | undefined> }) {
  const { part, from, to, size, hue } = drawn;
  const { used } = part;
  const band = (innerRadius: number, outerRadius: number, endAngle: number) =>
    arc()({ innerRadius, outerRadius, startAngle: from, endAngle, padAngle: 0.008 }) ?? "";
  // A minimum angle, or one address of a million would be invisible.
  const usedAngle = used === 0 ? 0 : Math.min(to - from, Math.max(0.03, ((to - from) * used) / size));
  return (
    // biome-ignore lint/a11y/noStaticElementInteractions: the table has the same as links
    <g
      class={part.disputed ? "part disputed" : "part"}
      style={{ "--hue": String(hue) }}
      onClick={() => open(part.owner)}
      onPointerEnter={() => {
        pointed.value = part.first;
      }}
      onPointerLeave={() => {
        pointed.value = undefined;
      }}
    >
      <path class="owned" d={band(76, 104, to)} />
      <path class="used" d={band(76, 84, from + usedAngle)} />
    </g>
  );
}

function drawnOf(ring: MapRingView, { hosts }: Mesh): readonly Drawn[] {
  const owners = [...new Set(ring.parts.map(({ owner }) => owner))];
  const sizes = ring.parts.map(({ first, last }) => numberOf(last) - numberOf(first) + 1);
  const whole = sizes.reduce((sum, size) => sum + size, 0);
  let angle = 0;
  return ring.parts.map((part, index) => {
    const size = sizes[index] as number;
    const from = angle;
    angle += (2 * Math.PI * size) / whole;
    // The golden angle keeps neighbours apart, however many there are.
    const hue = Math.round(210 + 137.5 * owners.indexOf(part.owner)) % 360;
    return {
      part,
      owner: titleOf(hosts, part.owner),
      size,
      from,
      to: angle,
      hue,
    };
  });
}

function numberOf(address: string): number {
  return address.split(".").reduce((number, byte) => number * 256 + Number(byte), 0);
}
