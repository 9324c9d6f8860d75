/** The flags of the commands that read files and print a plan (../plan). */
import { type Command, Option } from "commander";

export function dryRunOption(): Option {
  return new Option(
    "--dry-run",
    "list the recorded connections that would be denied or allowed, without changing anything",
  );
}

export function fileOption(): Option {
  return new Option("-f, --file <PATH...>", "files or directories to read, or - for standard input; repeatable");
}

/** Adds a required `-f`. If the paths are given without it, the error shows the corrected command line. */
export function withRequiredFiles(made: Command): Command {
  return made
    .addOption(fileOption())
    .usage("-f PATH... [options]")
    .allowExcessArguments()
    .hook("preAction", () => {
      if (made.args.length > 0)
        made.error(`error: paths must follow -f; run: ${commandLineWith(made, made.args)}`, {
          code: "commander.excessArguments",
        });
      if (made.getOptionValue("file") === undefined)
        made.error(`error: no file specified; run: ${commandLineWith(made, ["PATH"])}`, {
          code: "commander.missingArgument",
        });
    });
}

/** Returns the user's command line without its positional arguments, and with `-f` and the paths. */
function commandLineWith(made: Command, paths: readonly string[]): string {
  let flags = made.parent?.args.slice(1) ?? [];
  for (const path of made.args) flags = flags.toSpliced(flags.indexOf(path), 1);
  return ["weave", made.name(), "-f", ...paths, ...flags.filter((word) => word !== "--")]
    .map((word) => (/^[\w./=:@+-]+$/.test(word) ? word : `'${word.replaceAll("'", "'\\''")}'`))
    .join(" ");
}
