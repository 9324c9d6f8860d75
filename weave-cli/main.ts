/**
 * The `weave` command, a client of the router's API. `commands/` has the tables of commands. The code of a command is
 * loaded when it is called, so that the command starts fast.
 */
import { Command, CommanderError, Help, Option } from "commander";
import { replaceRange } from "../base/lists.ts";
import { guessedCommands, weaveNetCommands } from "./commands/names.ts";
import { addCommandsFor, everydayCommands } from "./commands/tables.ts";
import { exitStatuses, exitStatusText } from "./exit-code.ts";
import { note, reportError } from "./output.ts";

/** The quick start at the top of `weave --help`. README.md has the same lines. */
const firstSteps = `Connect two containers, encrypted and by name:
  host1# weave launch
  host1# weave invite
  host2# weave join TOKEN
  host1# docker run -d --restart unless-stopped --network weave --name web nginx
  host2# docker run --rm --network weave busybox wget -qO- web
`;

const program = new Command("weave")
  .usage("COMMAND")
  .summary("Connect containers on many hosts")
  .description("An encrypted network for containers on many hosts, without a central server.")
  .configureHelp({ showGlobalOptions: false, subcommandTerm: (command) => command.name() })
  .helpCommand(false)
  .enablePositionalOptions()
  .exitOverride()
  .addHelpText("before", firstSteps)
  .addHelpText(
    "after",
    "\nweave COMMAND --help has details and examples. weave --help-all lists more commands, and the exit statuses.",
  );

/** The commands that need the subcommands of `weave lab`. The lab's code is loaded only for these commands. */
const needLab = ["lab", "man", "complete-words"];

/**
 * Limits the help to the everyday commands. The other commands are not marked as hidden in commander, so the manual,
 * completion and "Did you mean" still know them.
 */
function listOnlyEverydayCommands(): void {
  program.configureHelp({
    ...program.configureHelp(),
    visibleCommands: (parent) =>
      new Help().visibleCommands(parent).filter((command) => everydayCommands.has(command.name())),
  });
}

async function run(): Promise<number> {
  const given = process.argv.slice(2);
  const words = given[0] === "help" ? [...given.slice(1), "--help"] : given;
  if (words[0] === "--version" || words[0] === "-V") words[0] = "version";
  const [first = ""] = words;
  const renamed = weaveNetCommands.get(first);
  if (renamed !== undefined) replaceRange(words, 0, 1, renamed);
  await addCommandsFor(first, program);
  program.commandsGroup("Try weave:");
  if (needLab.includes(first)) {
    const { addLab } = await import("./lab-command/lab.ts");
    const { prepareLabCommand } = await import("./lab-command/prepare.ts");
    addLab(program).hook("preAction", prepareLabCommand);
  } else program.command("lab").summary("Run a mesh of virtual hosts on this machine");
  program.addOption(new Option("-V, --version", "the same as weave version").hideHelp());
  if (["", "-h", "--help"].includes(first)) listOnlyEverydayCommands();
  try {
    if (first === "--help-all") program.addHelpText("after", exitStatusText()).help();
    if (guessedCommands.has(first))
      program.error(`error: unknown command '${first}'. Use ${guessedCommands.get(first)}`);
    if (words.length === 0) {
      program.outputHelp();
      return exitStatuses.usage.status;
    }
    await program.parseAsync(words, { from: "user" });
    return Number(process.exitCode ?? 0);
  } catch (error) {
    if (error instanceof CommanderError) return error.exitCode === 0 ? 0 : exitStatuses.usage.status;
    return reportError(error, words.includes("--json"));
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
  note("weave: the command ended before its work was done. Please report this as a bug");
  process.exit(exitStatuses.fault.status);
};
process.once("beforeExit", unfinished);
void run().then((status) => {
  process.off("beforeExit", unfinished);
  process.exitCode = status;
});
