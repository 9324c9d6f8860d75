/** The generated packets of test/reach find a known leak, for which the generator has no case of its own. */
import { join } from "node:path";
import { expect, test } from "vitest";
import { installation } from "../../../host/program.ts";
import { installEdited } from "../../next-release/install.ts";
import { compare } from "../../reach/compare.ts";
import { reachLab } from "../../reach/lab.ts";
import { withoutOptionsCheck } from "../../reach/mutant.ts";

const lab = reachLab(() => installEdited(join(installation, "build/reach-mutant"), [withoutOptionsCheck]));

test("without the check of IP options, a container with an allowlist makes its host send data to the outside", async ({
  annotate,
}) => {
  // The container `agent` always has an allowlist.
  const leak = /^leak: agent .*\n.*frames: .*options.*\n.*\n.*seen at: .*(internet|lan) [^,]* in an ICMP error/;
  for (let seed = 1; seed <= 20; seed++) {
    const { disagreements } = await compare(lab, seed);
    const found = disagreements.find(({ text }) => leak.test(text));
    if (found === undefined) continue;
    await annotate(`seed ${seed}: ${found.text}`);
    return;
  }
  expect.fail("20 seeds have not found the leak");
});
