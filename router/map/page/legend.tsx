/** Explains the colours and strokes that the mesh has now. */
import type { ComponentChildren } from "preact";
import { mesh } from "./live.ts";
import { toneOfPath, tones, toneTexts } from "./mesh.ts";

/** `children`: buttons at its end. */
export function Legend({ children }: { readonly children?: ComponentChildren }) {
  const pairs = [...(mesh.value?.pairs.values() ?? [])];
  const used = new Set(
    pairs.flatMap(({ there, back, tone }) => [there, back].map((path) => (path ? toneOfPath(path) : tone))),
  );
  return (
    <div class="legend">
      <ul aria-label="Colours">
        {tones
          .filter((tone) => used.has(tone))
          .toReversed()
          .map((tone) => (
            <li key={tone}>
              <svg width="22" height="8" aria-hidden="true">
                <path d="M0 4H22" class={`stroke ${tone}`} stroke-width="2.5" />
              </svg>
              {tone === "relay" && mesh.value?.members.admission !== "open" && "encrypted, "}
              {toneTexts[tone]}
            </li>
          ))}
      </ul>
      {children}
    </div>
  );
}
