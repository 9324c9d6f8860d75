/** The log's file: rotation, also when the next file cannot be created. */
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { expect, onTestFinished, test, vi } from "vitest";
import { rotatingFile } from "./log.ts";

function directory(): string {
  const made = mkdtempSync(`${tmpdir()}/weave-log-`);
  onTestFinished(() => rmSync(made, { recursive: true }));
  return made;
}

test("a full file becomes .1, and five old ones are kept", () => {
  const file = `${directory()}/router.log`;
  const sink = rotatingFile(file, 10);
  for (let line = 0; line < 9; line++) sink.write(`line ${line}\n`);
  expect(readFileSync(file, "utf8")).toBe("line 8\n");
  expect(readFileSync(`${file}.5`, "utf8")).toBe("line 3\n");
  expect(readdirSync(file.replace("/router.log", ""))).toHaveLength(6);
});

test("when the next file cannot be made lines are lost, nothing else is written to, and it goes on", () => {
  const file = `${directory()}/router.log`;
  const complaint = vi.spyOn(process.stderr, "write").mockReturnValue(true);
  onTestFinished(() => complaint.mockRestore());
  const sink = rotatingFile(file, 10);
  sink.write("line 0\n");
  // A file does not take the place of a folder.
  mkdirSync(`${file}.5`);
  writeFileSync(`${file}.4`, "");
  sink.write("line 1\n");
  expect(complaint).toHaveBeenCalled();
  sink.write("line 2\n");
  expect(readFileSync(file, "utf8")).toMatch(/line 2\n$/);
});

test("a line for which the disk has too little room is left out, so that the next line is whole", () => {
  const file = `${directory()}/router.log`;
  const program = `import { rotatingFile } from ${JSON.stringify(`${import.meta.dirname}/log.ts`)};
    const sink = rotatingFile(process.argv[1]);
    for (const line of ["line 0\\n", "line 1\\n"]) sink.write(line);`;
  // At this limit the kernel writes a part of the line, as it does on a full disk.
  execFileSync("prlimit", ["--fsize=10", process.execPath, "--input-type=module", "-e", program, file], {
    stdio: "pipe",
  });
  rotatingFile(file).write("line 2\n");
  expect(readFileSync(file, "utf8")).toBe("line 0\nline 2\n");
});
