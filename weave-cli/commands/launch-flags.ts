/** The flags of `weave launch`, `weave join` and `weave set`. */
import { type Command, Help, Option } from "commander";
import { type LaunchOption, launchOptions, type OptionName, oneTimeOptions } from "../../api/launch-options.ts";

/** Adds all launch flags. `--help` shows only those in `common`; `--help-all`, the manual and completion show all. */
export function addLaunchFlags(made: Command, common: readonly (OptionName | "foreground")[]): Command {
  for (const option of launchOptions)
    for (const flag of flagsFor(option)) made.addOption(flag.hideHelp(option.isHidden));
  made.option("--foreground", "run in the foreground and also log to standard error; flags are not stored");
  return limitHelp(made, common);
}

/** Adds the launch flags that weave.conf stores. The others are hidden, and exist so that the command can explain them. */
export function addStoredFlags(made: Command, common: readonly OptionName[]): Command {
  for (const option of launchOptions)
    for (const flag of flagsFor(option))
      made.addOption(flag.hideHelp(option.isHidden || oneTimeOptions.includes(option.name)));
  return limitHelp(made, common);
}

function limitHelp(made: Command, common: readonly string[]): Command {
  const full = made.configureHelp();
  const shown = [...common, "json", "help", "help-all"];
  return made
    .option("--help-all", "display help with all flags")
    .configureHelp({
      ...full,
      visibleOptions: (command) => new Help().visibleOptions(command).filter((option) => shown.includes(option.name())),
    })
    .on("option:help-all", () => made.configureHelp(full).help());
}

/** A switch has both forms, because the flag that restores the default is needed to override a stored setting. */
function flagsFor({ name, value, fallback, help }: LaunchOption): readonly Option[] {
  if (value !== undefined) return [new Option(`--${name} <${value}>`, `${help} (default: ${fallback})`)];
  const [changing, restoring] = fallback === "true" ? [`--no-${name}`, `--${name}`] : [`--${name}`, `--no-${name}`];
  return [new Option(changing, help), new Option(restoring, `override a stored ${changing}`)];
}
