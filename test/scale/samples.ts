/** Measures events as the mean of several meshes of one size, because chance changes the figures of a small mesh by a third. */
import { type EventName, MeasuredMesh, type Measurement } from "./events.ts";
import type { LargeMeshOptions } from "./large-mesh.ts";

/** A larger mesh is played once: it costs minutes, and its many hosts average out each other's chance. */
export const smallHostsMax = 30;
const samplesOfSmall = 4;

export function samplesOf(options: LargeMeshOptions): readonly MeasuredMesh[] {
  const length = options.hosts <= smallHostsMax ? samplesOfSmall : 1;
  return Array.from(
    { length },
    (_, at) => new MeasuredMesh({ ...options, seed: (options.seed - 1) * length + at + 1 }),
  );
}

/** Plays the event in every sample. */
export function measureMean(samples: readonly MeasuredMesh[], event: EventName): Measurement {
  const mean = { event, agreedMs: 0, bytesByKind: new Map<string, number>() };
  for (const sample of samples) {
    const { agreedMs, bytesByKind } = sample.measure(event);
    mean.agreedMs += agreedMs / samples.length;
    for (const [kind, bytes] of bytesByKind)
      mean.bytesByKind.set(kind, (mean.bytesByKind.get(kind) ?? 0) + bytes / samples.length);
  }
  return mean;
}
