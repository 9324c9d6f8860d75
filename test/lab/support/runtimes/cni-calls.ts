/** Calls the CNI plugins as a runtime does: the real executable, in a lab's host, with an environment and standard input. */
import { labRun } from "../../../../weave-cli/lab/exec.ts";

/** Debian's standard plugins; ours are put beside them by the test. */
export const standardPlugins = "/usr/lib/cni";

interface CniOutcome {
  readonly status: number;
  /** Standard output, parsed; undefined when there was none. */
  readonly output: CniOutput | undefined;
}

/** A result or an error, whichever it was. */
export interface CniOutput {
  readonly cniVersion: string;
  readonly code?: number;
  readonly msg?: string;
  readonly details?: string;
  readonly supportedVersions?: readonly string[];
  readonly interfaces?: readonly { name: string; mac?: string; mtu?: number; sandbox?: string }[];
  readonly ips?: readonly { version?: string; address: string; gateway?: string; interface?: number }[];
  readonly routes?: readonly { dst: string; gw?: string }[];
  readonly dns?: object;
}

export interface CniRequest {
  readonly plugin?: string;
  readonly command: string;
  readonly container?: string;
  readonly netns?: string;
  readonly interface?: string;
  readonly environment?: Readonly<Record<string, string>>;
  /** An object is written as JSON. */
  readonly config: object | string;
  /** The plugin is killed after so many milliseconds. */
  readonly killAfterMs?: number;
}

/** `directory`: where the plugins are, as `weave cni install` put them. */
export function cniCaller(lab: () => string, host: string, directory: string) {
  return async (request: CniRequest): Promise<CniOutcome> => {
    const { plugin = "weave-net", command, container = "", netns = "", config } = request;
    const environment = {
      CNI_COMMAND: command,
      CNI_CONTAINERID: container,
      CNI_NETNS: netns,
      CNI_IFNAME: request.interface ?? (container === "" ? "" : "eth0"),
      CNI_PATH: `${directory}:${standardPlugins}`,
      ...request.environment,
    };
    const words = Object.entries(environment).map(([name, value]) => `${name}=${value}`);
    const { killAfterMs: limitMs } = request;
    const limit =
      limitMs === undefined ? [] : ["timeout", "--foreground", "--signal=KILL", String(Math.max(1, limitMs) / 1_000)];
    const input = typeof config === "string" ? config : JSON.stringify(config);
    const path = `${plugin === "weave-net" || plugin === "weave-ipam" ? directory : standardPlugins}/${plugin}`;
    const { status, stdout } = await labRun(
      { lab: lab(), member: host, command: "env", args: [...words, ...limit, path] },
      { input, timeoutMs: 100_000 },
    );
    return { status, output: stdout.trim() === "" ? undefined : (JSON.parse(stdout) as CniOutput) };
  };
}

/** A network's configuration as a runtime hands it to `weave-net`. */
export const network = (more: object = {}) => ({ cniVersion: "1.1.0", name: "weave", type: "weave-net", ...more });
