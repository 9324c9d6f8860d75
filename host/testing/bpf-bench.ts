/**
 * Judges a compiled BPF object by single frames in a real kernel (docs/design/access-tests.md#bpf-trials). bpf-bench.py
 * loads it with the product's loader.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { installation } from "../program.ts";
import { run } from "../run.ts";

/** For a program of traffic control. Bytes are in hex. */
interface AtPort {
  readonly program: string;
  readonly frame: string;
  readonly mark: number;
  /** `tc_index`. */
  readonly tag: number;
  /** Where an offloaded checksum starts in the frame, and its offset from there. */
  readonly checksum: readonly [start: number, offset: number] | null;
  /** The host sends the frame itself, so it has no ingress interface. */
  readonly isOfHost?: boolean;
}

/** For the flood filter. The last frame is judged. `sets`: the keys of its maps, by their names. */
interface InDriver {
  readonly program: string;
  readonly frames: readonly string[];
  readonly settings: string;
  readonly sets: Readonly<Record<string, readonly string[]>>;
}

export interface BpfTrial {
  readonly name: string;
  readonly input: AtPort | InDriver;
  /** `passed`, at a port as `passed with mark 0x1 and tag 0`; or `dropped` and the reason under which the program has counted the frame. */
  readonly fate: string;
}

/** A field, its other value, and the fate that follows. */
type Neighbour<Facts> = { [Field in keyof Facts]-?: readonly [Field, Facts[Field], fate: string] }[keyof Facts];

/** A trial for `base`, and one for each neighbour, which differs from it in exactly one field. */
export function bpfTrials<Facts extends object>(
  name: string,
  inputOf: (facts: Facts) => BpfTrial["input"],
  base: NoInfer<Facts>,
  fate: string,
  neighbours: readonly Neighbour<NoInfer<Facts>>[],
): readonly BpfTrial[] {
  const others = neighbours.map(([field, value, fate]) => ({
    name: `${name}, but with ${String(field)} ${JSON.stringify(value)}`,
    input: inputOf({ ...base, [field]: value }),
    fate,
  }));
  return [{ name, input: inputOf(base), fate }, ...others];
}

export interface BpfBench extends AsyncDisposable {
  /** Describes each trial that has another fate than it expects. `file`: the path of an object. */
  failures(file: string, trials: readonly BpfTrial[]): Promise<readonly string[]>;
}

export const refusedByKernel = "the kernel refuses the object";

export async function bpfBench(): Promise<BpfBench> {
  await run("make", ["-C", installation, "build/testing/bench.bpf.o"], { timeoutMs: 100_000 });
  const script = fileURLToPath(new URL("bpf-bench.py", import.meta.url));
  const child = spawn("unshare", ["--net", "python3", script, `${installation}/build`], {
    stdio: ["pipe", "pipe", "inherit"],
  });
  const ended = once(child, "close");
  const answers = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    async failures(file, trials) {
      child.stdin.write(`${JSON.stringify({ file, trials: trials.map(({ input }) => input) })}\n`);
      const { done, value } = await answers.next();
      if (done === true) throw new Error("bpf-bench.py has ended: see its error above");
      const fates = JSON.parse(value) as readonly string[] | null;
      if (fates === null) return [refusedByKernel];
      return trials.flatMap(({ name, fate }, at) => (fates[at] === fate ? [] : `${name}: ${fates[at]}, not ${fate}`));
    },
    async [Symbol.asyncDispose]() {
      child.stdin.end();
      await ended;
    },
  };
}
