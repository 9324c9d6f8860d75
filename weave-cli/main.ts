/**
 * The `weave` command, a client of the router's API. `commands/` has the tables of commands. The code of a command is
 * loaded when it is called, so that the command starts fast.
 */
import { Command, CommanderError, Help, Option } from "commander";
import { replaceRange } from "../base/lists.ts";
import { subcommandsOf } from "./commands/command.ts";
import { nameFlagError } from "./commands/name-flag.ts";
import { weaveNetCommands } from "./commands/names.ts";
import { addCommandsFor, everydayCommands } from "./commands/tables.ts";
import { cliError } from "./error.ts";
import { exitStatuses, exitStatusText } from "./exit-code.ts";
import { note, reportError } from "./output.ts";

/** The quick start at the top of `weave --help`. README.md has the same lines. */
const firstSteps = `Quick start: connect containers on two hosts by name, with encryption.
  host1# weave launch
  host1# weave invite
  host2# weave join TOKEN
  host1# docker run -d --restart unless-stopped --network weave --name web nginx
  host2# docker run --rm --network weave busybox wget -qO- web
`;

/** The grammar in brief, at the end of `weave --help`. CONTRIBUTING.md has all of its rules. */
const grammar = `
Commands that manage resources take a verb such as ls, show, add or rm. To grant
or revoke a host's permission, use approve or revoke followed by the host:
  weave route add 192.168.5.0/24
  weave route approve office 192.168.5.0/24
  weave publish add web 8080:80

Run weave COMMAND --help for details and examples, or weave --help-all to list
all commands and exit statuses.`;

/** The commands that need the subcommands of `weave lab`. The lab's code is loaded only for these commands. */
const needLab = ["lab", "man", "complete-words"];

/** Builds as much of the command tree as a command line that starts with `first` needs. */
async function buildProgram(first: string): Promise<Command> {
  const program = new Command("weave")
    .usage("COMMAND")
    .summary("Connect containers across hosts")
    .description("An encrypted network for containers across hosts, with no central server.")
    .configureHelp({ showGlobalOptions: false, subcommandTerm: (command) => command.name() })
    // `run` reports the parser's errors, with more help than commander gives.
    .configureOutput({ outputError: () => {} })
    .helpCommand(false)
    .enablePositionalOptions()
    .exitOverride()
    .addHelpText("before", firstSteps);
  await addCommandsFor(first, program);
  program.commandsGroup("Try weave:");
  if (needLab.includes(first)) {
    const { addLab } = await import("./lab-command/lab.ts");
    const { prepareLabCommand } = await import("./lab-command/prepare.ts");
    addLab(program).hook("preAction", prepareLabCommand);
  } else program.command("lab").summary("Run a mesh of virtual hosts on this machine");
  return program.addOption(new Option("-V, --version", "same as weave version").hideHelp());
}

/**
 * Describes only the everyday commands in the help, and merely names the others. Those are not marked as hidden in
 * commander, so the manual, completion and "Did you mean" still know them.
 */
function abridgeHelp(program: Command): void {
  const { everyday = [], other = [] } = Object.groupBy(subcommandsOf(program), (command) =>
    everydayCommands.has(command.name()) ? "everyday" : "other",
  );
  const others = `Other commands: ${other.map((command) => command.name()).join(", ")}`;
  program
    .configureHelp({ ...program.configureHelp(), visibleCommands: () => everyday })
    .addHelpText("after", `\n${new Help().boxWrap(others, 80)}\n${grammar}`);
}

/** Reports a command line that the parser has rejected, and returns the exit status. */
async function reportUsageError(words: readonly string[], message: string): Promise<number> {
  const { explainUsageError } = await import("./commands/usage-error.ts");
  // The command that the user meant may be in a table that is not loaded yet.
  const program = await buildProgram(words[0] === "lab" ? "lab" : "");
  const error = cliError("COMMAND_LINE_INVALID", explainUsageError(program, words, message.replace(/^error: /, "")));
  if (words.includes("--json")) return reportError(error, true);
  note(`weave: ${error.message}`);
  return exitStatuses.usage.status;
}

async function run(): Promise<number> {
  const given = process.argv.slice(2);
  const words = given[0] === "help" ? [...given.slice(1), "--help"] : given;
  if (words[0] === "--version" || words[0] === "-V") words[0] = "version";
  const [first = ""] = words;
  const renamed = weaveNetCommands.get(first);
  if (renamed !== undefined) replaceRange(words, 0, 1, renamed);
  const misuse = nameFlagError(words);
  if (misuse !== undefined) return reportUsageError(words, misuse);
  const program = await buildProgram(first);
  if (["", "-h", "--help"].includes(first)) abridgeHelp(program);
  try {
    if (first === "--help-all") program.addHelpText("after", exitStatusText()).help();
    if (words.length === 0) {
      program.outputHelp();
      return exitStatuses.usage.status;
    }
    await program.parseAsync(words, { from: "user" });
    return Number(process.exitCode ?? 0);
  } catch (error) {
    if (!(error instanceof CommanderError)) return reportError(error, words.includes("--json"));
    if (error.exitCode === 0) return 0;
    // For a noun without a verb, commander has already printed the help.
    return error.code === "commander.help" ? exitStatuses.usage.status : reportUsageError(words, error.message);
  }
}

// Ignore EPIPE, because the reader may close the pipe early, as in `weave status | head`.
for (const stream of [process.stdout, process.stderr]) {
  stream.on("error", (error: NodeJS.ErrnoException) => {
    if (error.code !== "EPIPE") throw error;
  });
}
// If the event loop runs empty before the command is done, Node would exit silently with status 0. Report that as a
// bug.
const unfinished = () => {
  note("weave: the command exited before finishing its work; please report this as a bug");
  process.exit(exitStatuses.fault.status);
};
process.once("beforeExit", unfinished);
void run().then((status) => {
  process.off("beforeExit", unfinished);
  process.exitCode = status;
});
