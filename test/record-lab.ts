/**
 * `npm run record` runs `./weave lab`, and writes its output with the real timing to `docs/lab.svg`, the recording in README.md.
 * It needs root. The picture is animated with CSS, which GitHub shows, while it blocks scripts and players.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { createInterface } from "node:readline";

interface Line {
  readonly text: string;
  /** Since the start of the command. */
  readonly atMs: number;
}

const root = join(import.meta.dirname, "..");
const rows = 18;
/** In pixels, for a monospace font of 13 pixels. */
const lineHeight = 18;
const characterWidth = 7.9;
const margin = 14;
/** How long the last screen stays before the recording repeats. */
const endPauseMs = 8_000;

async function record(): Promise<readonly Line[]> {
  const lab = spawn(join(root, "weave"), ["lab"], { cwd: root, stdio: ["ignore", "pipe", "inherit"] });
  const startedAt = performance.now();
  const exited = once(lab, "exit");
  const lines: Line[] = [{ text: "# ./weave lab", atMs: 0 }];
  for await (const text of createInterface({ input: lab.stdout })) {
    console.log(text);
    lines.push({ text, atMs: performance.now() - startedAt });
  }
  const [status] = await exited;
  if (status !== 0) throw new Error(`./weave lab exited with ${status}, so docs/lab.svg is unchanged`);
  return lines;
}

/**
 * All lines lie on one tall sheet, which scrolls up. Until the screen is full, a cover hides the lines that have not been printed.
 * Without the animation, as for a reader who prefers reduced motion, the picture shows the last screen.
 */
function svgOf(lines: readonly Line[]): string {
  const durationMs = Math.round((lines.at(-1)?.atMs ?? 0) + endPauseMs);
  const width = Math.ceil(Math.max(...lines.map(({ text }) => text.length)) * characterWidth) + 2 * margin;
  const screenHeight = rows * lineHeight;
  const moved = (lineCount: number) => `transform:translateY(${lineCount * lineHeight}px)`;
  const scrolled = (printed: number) => moved(Math.min(0, rows - printed));
  // Lines that are printed at the same moment share a keyframe.
  const printedAt = new Map(lines.map(({ atMs }, index) => [((100 * atMs) / durationMs).toFixed(2), index + 1]));
  const keyframes = (styleFor: (printed: number) => string) =>
    Array.from(printedAt, ([percent, printed]) => `${percent}%{${styleFor(printed)}}`).join("");
  const texts = lines.map(({ text }, index) => {
    const escaped = text.replaceAll("&", "&amp;").replaceAll("<", "&lt;");
    const color = /^\w*# /.test(text) ? ' fill="#7ee787"' : "";
    return `<text y="${(index + 1) * lineHeight - 5}"${color}>${escaped}</text>`;
  });
  return `<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 ${width} ${screenHeight + 2 * margin}" xml:space="preserve">
<title>A recording of ./weave lab</title>
<style>
text{font:13px ui-monospace,Menlo,Consolas,"DejaVu Sans Mono",monospace;white-space:pre}
#sheet{${scrolled(lines.length)};animation:sheet ${durationMs}ms step-end infinite}
#cover{${moved(lines.length)};animation:cover ${durationMs}ms step-end infinite}
@media (prefers-reduced-motion){#sheet,#cover{animation:none}}
@keyframes sheet{${keyframes(scrolled)}}
@keyframes cover{${keyframes(moved)}}
</style>
<rect width="100%" height="100%" rx="8" fill="#0d1117"/>
<clipPath id="screen"><rect width="${width}" height="${screenHeight}"/></clipPath>
<g transform="translate(${margin} ${margin})" clip-path="url(#screen)">
<g id="sheet" fill="#e6edf3">
${texts.join("\n")}
<rect id="cover" width="${width}" height="${screenHeight}" fill="#0d1117"/>
</g>
</g>
</svg>
`;
}

writeFileSync(join(root, "docs/lab.svg"), svgOf(await record()));
