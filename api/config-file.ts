/**
 * Reads `/etc/weave/weave.conf`: lines of `name = value` with the names of `weave launch`'s flags, `peers = HOST...`,
 * and comments after `#`. `router/config/` checks the values.
 */
import { WeaveError } from "../base/error.ts";
import { isSwitch, launchOptions } from "./launch-options.ts";

/** The value of a setting. `source` says where the value came from, for error messages. */
export interface Setting {
  readonly value: string;
  readonly source: string;
}

export interface ConfigFile {
  readonly settings: ReadonlyMap<string, Setting>;
  readonly targets: readonly string[];
}

/** Parses the text of weave.conf. `path` appears only in messages. @throws CONFIG_INVALID with the line's number */
export function parseConfigFile(text: string, path: string): ConfigFile {
  const settings = new Map<string, Setting>();
  let targets: readonly string[] = [];
  const unknown = new Map<string, string>();
  text.split("\n").forEach((whole, index) => {
    const { content, name, value = "" } = splitLine(whole);
    if (content === "") return;
    const source = `${path} line ${index + 1}`;
    if (name === undefined)
      throw invalidSetting(source, `${JSON.stringify(content)} is not of the form name = value`, path);
    const positive = name.replace(/^no-/, "");
    if (positive !== name && isSwitch(positive))
      throw invalidSetting(
        source,
        `${name} is only valid as a flag. In this file, write ${positive} = false or ${positive} = true`,
        path,
      );
    if (name === "peers") targets = value.split(/[\s,]+/).filter((word) => word !== "");
    else if (name !== "password" && !launchOptions.some((option) => option.name === name)) unknown.set(name, source);
    else {
      optionNamed(name, source);
      settings.set(name, { value, source });
    }
  });
  if (unknown.size > 0) throw unknownOptionsError(unknown, path);
  return { settings, targets };
}

/**
 * An unknown option is never ignored, because it may be a restriction that a newer release has stored.
 * @param sources the line of each unknown option, by the option's name
 */
function unknownOptionsError(sources: ReadonlyMap<string, string>, path: string): WeaveError {
  const names = [...sources.keys()];
  const [line = path] = sources.values();
  const [source, noun, them] = names.length === 1 ? [line, "option", "it"] : [path, "options", "them"];
  const cause = `unknown ${noun} ${names.join(", ")}, possibly from a newer version`;
  return invalidSetting(source, `${cause}. To remove ${them}, run: weave unset ${names.join(" ")}`, path);
}

/**
 * Splits a line of weave.conf into its parts. `name` and `value` are undefined unless the line is a setting.
 * `comment` includes the blanks before the `#`.
 */
export function splitLine(
  line: string,
): Record<"content" | "comment", string> & Record<"name" | "value", string | undefined> {
  const comment = /(^|\s+)#.*$/s.exec(line)?.[0] ?? "";
  const content = line.slice(0, line.length - comment.length).trim();
  const [, name, value] = /^([a-z][a-z0-9-]*)\s*=\s*(.*)$/.exec(content) ?? [];
  return { content, comment, name, value };
}

/** Returns the launch option with this name. @throws CONFIG_INVALID if there is none */
export function optionNamed(name: string, source: string): { readonly value: string | undefined } {
  if (name === "password")
    throw invalidSetting(source, "save the password in a file and set password-file to its path");
  const option = launchOptions.find((candidate) => candidate.name === name);
  if (option === undefined) throw invalidSetting(source, `unknown option ${name}; see weave launch --help-all`);
  return option;
}

/** Returns a CONFIG_INVALID error. `source` is the flag, or the line of the file, that is wrong. */
export function invalidSetting(source: string, why: string, file?: string): WeaveError {
  return new WeaveError("CONFIG_INVALID", `${source}: ${why}`, { option: source, file });
}
