/** The flags of `weave launch` and `weave join`. */
import { type Command, Help, Option } from "commander";
import { launchOptions, type OptionName } from "../../api/launch-options.ts";

/** Adds all launch flags. `--help` shows only those in `common`; `--help-all`, the manual and completion show all. */
export function addLaunchFlags(made: Command, common: readonly (OptionName | "foreground")[]): Command {
  for (const { name, value, fallback, help, isHidden } of launchOptions)
    made.addOption(
      new Option(
        value === undefined ? `--${name}` : `--${name} <${value}>`,
        value === undefined ? help : `${help} (default: ${fallback})`,
      ).hideHelp(isHidden),
    );
  const full = made.configureHelp();
  const shown: readonly string[] = [...common, "json", "help", "help-all"];
  return made
    .option("--foreground", "stay in the foreground, log to standard error as well, and store no flags")
    .option("--help-all", "display help with all flags")
    .configureHelp({
      ...full,
      visibleOptions: (command) => new Help().visibleOptions(command).filter((option) => shown.includes(option.name())),
    })
    .on("option:help-all", () => made.configureHelp(full).help());
}
