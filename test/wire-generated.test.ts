/** The committed protobuf code matches the `.proto` files, so that both change together. */
import { execFileSync } from "node:child_process";
import { globSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { afterAll, describe, expect, it } from "vitest";

const generated = mkdtempSync(join(tmpdir(), "weave-wire-"));
const protos = globSync("{*,*/*}/wire.proto");

describe("the generated wire code", () => {
  afterAll(() => rmSync(generated, { recursive: true }));

  it("exists for every module that has a `.proto` file", () => {
    expect(protos.length).toBeGreaterThanOrEqual(5);
  });

  it.each(protos)("of %s is up to date", (proto) => {
    execFileSync("sh", ["base/generate-wire.sh", proto], { env: { ...process.env, WIRE_FOLDER: generated } });
    for (const ending of [".js", ".d.ts"]) {
      const file = basename(dirname(proto)) + ending;
      expect(
        readFileSync(join(generated, file), "utf8") === readFileSync(join("base/generated", file), "utf8"),
        file,
      ).toBe(true);
    }
  });
});
