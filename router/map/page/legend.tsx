/** Explains the lines' colours and strokes. */
import { type Tone, tones, toneTexts } from "./mesh.ts";

const strokes: Readonly<Partial<Record<Tone, string>>> = { cut: "2 3", lossy: "6 3" };

export function Legend() {
  return (
    <ul class="legend" aria-label="Colours">
      {tones.toReversed().map((tone) => (
        <li key={tone}>
          <svg width="22" height="8" aria-hidden="true">
            <line
              x1="0"
              y1="4"
              x2="22"
              y2="4"
              class={`stroke ${tone}`}
              stroke-width="3"
              stroke-dasharray={strokes[tone]}
            />
          </svg>
          {toneTexts[tone]}
        </li>
      ))}
    </ul>
  );
}
