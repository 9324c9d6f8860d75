/** Describes the path between two hosts, each direction as its sender reports it. */
import type { MapHostView, MapPathView } from "../../../api/mesh-map.ts";
import { formatMicros, formatRate, formatShare } from "./format.ts";
import { mesh } from "./live.ts";
import { lossOf, type Pair, titleOf, toneOfPath, toneTexts } from "./mesh.ts";

export function PairText({ pair }: { readonly pair: Pair }) {
  const { a, b, there, back } = pair;
  return (
    <>
      <Way from={a} to={b} path={there} />
      <Way from={b} to={a} path={back} />
    </>
  );
}

function Way({
  from,
  to,
  path,
}: {
  readonly from: MapHostView;
  readonly to: MapHostView;
  readonly path: MapPathView | undefined;
}) {
  return (
    <section class="way">
      <h4>
        {from.name} → {to.name}{" "}
        {path === undefined ? <small>connected, no traffic lately</small> : <PathBadge path={path} />}
      </h4>
      {path !== undefined && <PathFigures path={path} />}
      {path !== undefined && <p>{path.why}</p>}
    </section>
  );
}

export function PathBadge({ path }: { readonly path: MapPathView }) {
  const tone = toneOfPath(path);
  const via =
    path.path === "relay" && path.via !== null
      ? `relayed via ${titleOf(mesh.value?.hosts ?? new Map(), path.via)}`
      : undefined;
  return <span class={`badge ${tone}`}>{via ?? toneTexts[tone]}</span>;
}

export function PathFigures({ path }: { readonly path: MapPathView }) {
  return (
    <dl class="figures">
      <Fact name="round trip" value={formatMicros(path.rttMicros)} />
      <Fact name="loss" value={formatShare(lossOf(path))} />
      <Fact name="out" value={formatRate(path.bytesOutPerSecond)} />
      <Fact name="in" value={formatRate(path.bytesInPerSecond)} />
      <Fact name="encrypted" value={path.encrypted ? "yes" : "no"} />
    </dl>
  );
}

/** An entry of a description list. */
export function Fact({ name, value }: { readonly name: string; readonly value: string }) {
  return (
    <div>
      <dt>{name}</dt>
      <dd>{value}</dd>
    </div>
  );
}
