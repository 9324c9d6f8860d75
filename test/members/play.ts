/** `node test/members/play.ts FROM TO`: plays random histories of membership. One seed: prints its events. */
import { playSeed } from "./rules.ts";

const [first = 1, last = first] = process.argv.slice(2).map(Number);
const print = (line: string) => process.stdout.write(`${line}\n`);
const began = performance.now();
let failed = 0;
for (let seed = first; seed <= last; seed++) {
  const broken = playSeed(seed, first === last ? print : undefined);
  if (broken.length > 0) failed++;
  if (broken.length > 0) print(`seed ${seed}: ${broken.slice(0, 3).join("; ")}`);
}
print(`${last - first + 1} seeds, ${failed} failed, ${Math.round((performance.now() - began) / 1_000)} s`);
process.exitCode = failed > 0 ? 1 : 0;
