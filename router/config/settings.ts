/** Reads single settings: from flags, the configuration file and the password's file. */

import { closeSync, existsSync, fstatSync, openSync, readFileSync } from "node:fs";
import { isAbsolute } from "node:path";
import { invalidSetting, type Setting } from "../../api/config-file.ts";
import { defaultMetricsPort } from "../../api/defaults.ts";
import { apiError } from "../../api/error.ts";
import { type DefaultedName, defaultOf, type OptionName } from "../../api/launch-options.ts";
import { type Endpoint, parseHostPort } from "../../base/address.ts";
import { isIp } from "../../base/ip.ts";
import { passwordLengthMin } from "../../mesh/members/password.ts";

const passwordBytesMax = 1_024;
const fileBytesMax = 256 * 1_024;

/** The settings that the user gave, with a fallback to the defaults. */
export class Settings {
  readonly #given: ReadonlyMap<string, Setting>;

  constructor(given: ReadonlyMap<string, Setting>) {
    this.#given = given;
  }

  /** Returns the user's setting, or else the default. */
  get(name: DefaultedName): Setting {
    return this.given(name) ?? { value: defaultOf(name), source: `--${name}` };
  }

  /** Returns the user's setting, if there is one. */
  given(name: OptionName): Setting | undefined {
    return this.#given.get(name);
  }
}

interface Password {
  readonly password: string | undefined;
  readonly warnings: readonly string[];
}

/**
 * Reads the password from a file or the environment. It is never a flag, because all users of the host can read command
 * lines.
 */
export function readPassword(file: Setting | undefined, fromEnvironment: string | undefined): Password {
  if (file === undefined) {
    if (fromEnvironment === undefined || fromEnvironment === "") return { password: undefined, warnings: [] };
    return { password: checkPassword(fromEnvironment, "WEAVE_PASSWORD"), warnings: [] };
  }
  const { secret, warnings } = readPasswordFile(file);
  return { password: checkPassword(secret, file.source, file.value), warnings };
}

/** The first line of a file that holds a password. @throws CONFIG_FILE_UNREADABLE */
export function readPasswordFile({ value: path, source }: Setting): {
  readonly secret: string;
  readonly warnings: readonly string[];
} {
  const { text, mode } = readWithMode(path, source);
  const warning = `any user on this host can read or change the password in ${path}; run chmod o= ${path}`;
  // Warn only about access by "others". A container engine or a configuration tool may need the group's access.
  return { secret: text.split(/\r?\n/)[0] ?? "", warnings: (mode & 0o007) !== 0 ? [warning] : [] };
}

/** Checks the password's length. `file` is the path that the error message suggests for a new password. */
function checkPassword(password: string, source: string, file = "/etc/weave/password"): string {
  if (Buffer.byteLength(password) > passwordBytesMax)
    throw invalidSetting(source, `the password is too long; the maximum is ${passwordBytesMax} bytes`);
  if (Array.from(password).length >= passwordLengthMin) return password;
  throw invalidSetting(
    source,
    `the password must be at least ${passwordLengthMin} characters long. Generate one with \`(umask 077; head -c 32 /dev/urandom | base64 >${file})\` and copy the file to each host`,
  );
}

/**
 * Returns the token of a setting that holds either a token or the absolute path of a token file. Returns undefined if
 * the file does not exist.
 * @throws CONFIG_FILE_UNREADABLE
 */
export function readToken({ value, source }: Setting): string | undefined {
  if (!isAbsolute(value)) return value;
  return existsSync(value) ? readWithMode(value, source).text : undefined;
}

/** Returns the file's text, or "" if the file does not exist. @throws CONFIG_FILE_UNREADABLE */
export function readIfAny(path: string): string {
  try {
    return readLimited(path);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return "";
    throw unreadable(path, path, error);
  }
}

/** The content and the permission bits, read from one descriptor. */
function readWithMode(path: string, source: string): { readonly text: string; readonly mode: number } {
  let descriptor: number | undefined;
  try {
    descriptor = openSync(path, "r");
    return { text: readLimited(descriptor), mode: fstatSync(descriptor).mode };
  } catch (error) {
    throw unreadable(path, source, error);
  } finally {
    if (descriptor !== undefined) closeSync(descriptor);
  }
}

function readLimited(file: string | number): string {
  const text = readFileSync(file, "utf8");
  if (text.length > fileBytesMax) throw new Error(`the file is larger than ${fileBytesMax} bytes`);
  return text;
}

function unreadable(path: string, source: string, cause: unknown): Error {
  return apiError(
    "CONFIG_FILE_UNREADABLE",
    `${source}: cannot read ${path}: ${(cause as Error).message}`,
    { file: path },
    cause,
  );
}

export function integerSetting(setting: Setting, least: number, most: number): number {
  const value = /^\d{1,9}$/.test(setting.value) ? Number(setting.value) : Number.NaN;
  if (value >= least && value <= most) return value;
  throw invalidSetting(setting.source, `${setting.value} is not a whole number from ${least} to ${most}`);
}

export function booleanSetting(setting: Setting): boolean {
  return choice(setting, ["true", "false"]) === "true";
}

export function choice<const Choice extends string>(setting: Setting, choices: readonly Choice[]): Choice {
  const chosen = choices.find((candidate) => candidate === setting.value);
  if (chosen !== undefined) return chosen;
  throw invalidSetting(
    setting.source,
    `${setting.value} is not valid. Use ${choices.slice(0, -1).join(", ")} or ${choices.at(-1)}`,
  );
}

/** Parses `--metrics-address`. Returns undefined for `off`. @throws CONFIG_INVALID */
export function checkMetrics(setting: Setting): Endpoint | undefined {
  if (setting.value === "off") return undefined;
  const endpoint = parseHostPort(setting.value, defaultMetricsPort);
  // Accept only IP addresses, because the DNS response for a name could be forged.
  if (endpoint !== undefined && isIp(endpoint.host)) return endpoint;
  throw invalidSetting(
    setting.source,
    `${JSON.stringify(setting.value)} is not a valid address and port. Use a value such as 127.0.0.1:6782, or off to disable metrics`,
  );
}
