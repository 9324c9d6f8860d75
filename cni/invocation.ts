/**
 * A runtime's call of a plugin, validated according to the specification: the command, its environment variables, and
 * the common keys of the configuration. `network.ts` reads the network's own keys when a command needs them.
 */

import type { CniRequest } from "../api/containers.ts";
import { read } from "../base/json/read.ts";
import { optionalText, textThat } from "../base/json/schema.ts";
import { type Fields, fieldsIn, isFields, parseJson } from "../base/json/values.ts";
import { cniError } from "./error.ts";
import {
  type CniCommand,
  type CniVersion,
  commandsSince,
  isAtLeast,
  isSupported,
  supportedVersions,
} from "./version.ts";

export interface Invocation {
  readonly command: CniCommand;
  readonly version: CniVersion;
  /** The name of the CNI network, from the configuration's key `name`. */
  readonly network: string;
  readonly containerId: string;
  /** CNI_NETNS: the path of the container's network namespace. Empty if the container is gone. */
  readonly netns: string;
  readonly interface: string;
  readonly arguments: ReadonlyMap<string, string>;
  readonly config: Fields;
}

/** Valid container ids and network names. The record that a host publishes allows ids of at most 128 characters. */
const namePattern = /^[A-Za-z0-9][A-Za-z0-9_.-]{0,127}$/;

/** For each field of the request: its environment variable, and the pattern of its valid values. */
const variables = {
  containerId: ["CNI_CONTAINERID", namePattern],
  netns: ["CNI_NETNS", /./s],
  interface: ["CNI_IFNAME", /^(?!\.{1,2}$)[^\s/:]{1,15}$/],
  path: ["CNI_PATH", /./s],
} as const;

const needed: Readonly<Record<CniCommand, readonly (keyof typeof variables)[]>> = {
  ADD: ["containerId", "netns", "interface", "path"],
  CHECK: ["containerId", "netns", "interface", "path"],
  DEL: ["containerId", "interface", "path"],
  GC: ["path"],
  STATUS: ["path"],
};

const NetworkName = textThat(
  (name) => namePattern.test(name),
  "a name made of letters, digits and _.-, starting with a letter or digit",
);
const invalid = (text: string) => cniError("CNI_ENVIRONMENT_INVALID", text);

/**
 * Validates and parses a request of the plugin executable.
 * @throws CNI_ENVIRONMENT_INVALID, CNI_DECODING_FAILED, CNI_VERSION_INCOMPATIBLE, FIELD_INVALID
 */
export function invocationOf(call: CniRequest): Invocation {
  const { command } = call;
  if (!isCommand(command)) throw invalid(`unknown CNI_COMMAND ${JSON.stringify(command)}`);
  const missing = needed[command].filter((name) => call[name] === "").map((name) => variables[name][0]);
  if (missing.length > 0) throw invalid(`${command} requires ${missing.join(", ")}`);
  const wrong = needed[command].find((name) => !variables[name][1].test(call[name]));
  if (wrong !== undefined) throw invalid(`invalid ${variables[wrong][0]} ${JSON.stringify(call[wrong])}`);
  const config = parseJson(call.config);
  if (!isFields(config))
    throw cniError(
      "CNI_DECODING_FAILED",
      `the network configuration is not ${config === undefined ? "JSON" : "an object"}`,
    );
  const version = versionOf(config, command);
  const network = read(NetworkName, config["name"], "name");
  const { containerId, netns, interface: name } = call;
  return { command, version, network, containerId, netns, interface: name, arguments: argumentsOf(call), config };
}

/** Returns the `cniVersion` for a reply, also to an invalid call: the requested version, or the oldest supported. */
export function versionToAnswer(call: CniRequest): CniVersion {
  const { cniVersion } = fieldsIn(call.config);
  return typeof cniVersion === "string" && isSupported(cniVersion) ? cniVersion : supportedVersions[0];
}

function isCommand(text: string): text is CniCommand {
  return Object.hasOwn(commandsSince, text);
}

function versionOf(config: Fields, command: CniCommand): CniVersion {
  // A configuration without `cniVersion` is of the specification's first version.
  const version = read(optionalText, config["cniVersion"], "cniVersion") ?? "0.1.0";
  if (!isSupported(version)) {
    const text = `unsupported cniVersion ${version}; the supported versions are ${supportedVersions.join(", ")}`;
    throw cniError("CNI_VERSION_INCOMPATIBLE", text);
  }
  if (isAtLeast(version, commandsSince[command])) return version;
  const text = `${command} requires cniVersion ${commandsSince[command]} or later, but the configuration specifies ${version}`;
  throw cniError("CNI_VERSION_INCOMPATIBLE", text);
}

/** Parses `IP=10.32.0.9;MAC=...`. An unknown key is an error unless `IgnoreUnknown` is set. */
function argumentsOf({ arguments: text }: CniRequest): ReadonlyMap<string, string> {
  const pairs = new Map<string, string>();
  for (const pair of text.split(";").filter((part) => part !== "")) {
    const [, key, value] = /^([^=]+)=(.*)$/.exec(pair) ?? [];
    if (key === undefined || value === undefined)
      throw invalid(`CNI_ARGS contains ${JSON.stringify(pair)}, which is not of the form KEY=VALUE`);
    pairs.set(key, value);
  }
  if (/^(1|t|true)$/i.test(pairs.get("IgnoreUnknown") ?? "")) return pairs;
  const unknown = [...pairs.keys()].filter(
    (key) => !["IgnoreUnknown", "IP", "MAC"].includes(key) && !key.startsWith("K8S_"),
  );
  if (unknown.length === 0) return pairs;
  throw invalid(`CNI_ARGS has unknown keys: ${unknown.join(", ")}; set IgnoreUnknown=1 to ignore them`);
}
