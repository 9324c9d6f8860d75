/** `node weave-cli/generate-reference.ts` writes `docs/reference/commands.md`, which has the help of every command. */
import { writeFileSync } from "node:fs";
import { Command } from "commander";
import { subcommandsOf } from "./commands/command.ts";
import { addCommandsFor } from "./commands/tables.ts";
import { exitStatuses } from "./exit-code.ts";
import { addLab } from "./lab-command/lab.ts";

/** The columns at which the help wraps. A fixed number keeps the page independent of the terminal. */
const helpWidth = 120;

/** Returns the text of `docs/reference/commands.md`. */
export async function commandReference(): Promise<string> {
  const program = new Command("weave");
  await addCommandsFor("--help", program);
  program.commandsGroup("Try weave:");
  addLab(program);
  const groups = Map.groupBy(subcommandsOf(program), (command) => command.helpGroup().replace(/:$/, ""));
  const overview = [...groups].flatMap(([group, commands]) => [
    `| ${group} | |\n|---|---|`,
    ...commands.map((command) => `| [\`${command.name()}\`](#weave-${command.name()}) | ${command.summary()} |`),
    "",
  ]);
  const statuses = Object.values(exitStatuses).map(({ status, meaning }) => `| ${status} | ${meaning} |`);
  return [
    "<!-- Generated from the help by `npm run generate`. To change a text, edit weave-cli/commands/. -->",
    "# Commands\n",
    "This page contains the output of `weave COMMAND --help` for every command. All commands share the [exit statuses](#exit-status).\n",
    ...overview,
    ...[...groups].flatMap(([group, commands]) => [
      `## ${group}\n`,
      ...commands.flatMap((command) => sectionsOf(command, "weave")),
    ]),
    "## Exit status\n",
    "| status | meaning |\n|---|---|",
    ...statuses,
    "",
  ].join("\n");
}

/** Returns one section for the command, and one for each command below it. */
function sectionsOf(command: Command, parentWords: string): readonly string[] {
  const words = `${parentWords} ${command.name()}`;
  let help = "";
  command.configureOutput({
    writeOut: (text) => {
      help += text;
    },
    getOutHelpWidth: () => helpWidth,
    getOutHasColors: () => false,
  });
  command.outputHelp();
  const section = `### ${words}\n\n\`\`\`text\n${help.replace(/ +$/gm, "").trim()}\n\`\`\`\n`;
  return [section, ...subcommandsOf(command).flatMap((subcommand) => sectionsOf(subcommand, words))];
}

if (process.argv[1] === import.meta.filename)
  writeFileSync(new URL("../docs/reference/commands.md", import.meta.url), await commandReference());
