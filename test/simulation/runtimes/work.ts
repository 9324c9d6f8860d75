/** What happens on the host that has the runtimes: its users' commands, and faults. */
import type { Millis } from "../../../base/time.ts";
import type { Phase } from "../../../host/containers/attachment.ts";

export type RuntimeName = (typeof runtimeNames)[number];
export const runtimeNames = ["docker", "podman", "cni"] as const;
/** The default network, and a separate one. */
export const networkNames = ["weave", "back"] as const;
/** A policy denies all ingress to the first. */
export const apps = ["db", "web"] as const;
/** The value of the label `weave.route`. */
export const routedNetwork = "192.168.5.0/24";
/** The container to which the label `weave.egress` allows connections, besides `routedNetwork`. */
export const allowedName = "podman0";
export const restartPolicies = ["always", "unless-stopped", "on-failure", "no"] as const;
export const chosenMac = "02:00:00:00:00:42";

export interface Settings {
  readonly app: string;
  /** The value of the label `version`, which no policy selects. */
  readonly version?: string | undefined;
  /** Labels for a proxy. With them the container also has `weave.share-labels=true`. */
  readonly shared?: Readonly<Record<string, string>> | undefined;
  readonly networks: readonly string[];
  readonly hasRoute: boolean;
  readonly hasHealthCheck: boolean;
  /** Whether it has the label `weave.egress`. */
  readonly hasAllowlist?: boolean | undefined;
  /** Docker's `--privileged`. */
  readonly isPrivileged?: boolean | undefined;
  /** Whether inspections show Docker's `--rm`. The container stays until a command removes it. */
  readonly isThrowAway?: boolean | undefined;
  /** Docker's `--restart`. This and `sidecarOf` matter only in a scenario with reboots. */
  readonly restart?: (typeof restartPolicies)[number] | undefined;
  /** The name in Docker's `--network container:NAME`. `networks` is then empty. */
  readonly sidecarOf?: string | undefined;
  /** Docker's `--ip` on the network `weave`. */
  readonly address?: string | undefined;
  /** Whether the container has Docker's `--mac-address`, with the value `chosenMac`. */
  readonly hasMac?: boolean | undefined;
}

/** The next plugin call with this name reaches the router twice. */
export interface Repeat {
  readonly kind: "repeat";
  readonly call: string;
  readonly when: /** The runtime uses the second response. */
    | "at once"
    /** The router is killed before the runtime has read the first response. */
    | "after a crash"
    /** The runtime uses the first response. The copy arrives later: after a time, or just before a later call. */
    | { readonly afterMs: Millis }
    | { readonly afterCalls: number };
  /** Only the late copy arrives, and the runtime gives up on the call. */
  readonly isAbandoned?: boolean;
}

/** A command that does not fit its container's state does nothing. `run` replaces a container of the same name. */
export type Command = { readonly runtime: RuntimeName; readonly container: string } & (
  | ({ readonly kind: "run" } & Settings)
  | { readonly kind: "stop" | "start" | "restart" | "remove" | "toggle-health" }
  /** The container ends, and the runtime does not call its plugin. */
  | { readonly kind: "vanish" }
  /** The container's program fails, and its restart policy applies. Only in a scenario with reboots. */
  | { readonly kind: "exit" }
  | { readonly kind: "connect" | "disconnect"; readonly network: string }
);

export type RuntimeFault =
  /** The router is killed `afterMs` after the next port of this kind has entered the phase. */
  | {
      readonly kind: "crash";
      readonly port: "own" | "egress";
      readonly phase: Phase;
      readonly afterMs: Millis;
      readonly forMs: Millis;
    }
  /** The kernel refuses one change, after it has accepted this many. */
  | { readonly kind: "refusal"; readonly after: number }
  /** The runtimes' calls and events are delayed, repeated and reordered. */
  | { readonly kind: "disorder"; readonly forMs: Millis }
  | Repeat
  | { readonly kind: "events-end" }
  /** Docker is killed, and restarts its containers before its API answers. */
  | { readonly kind: "docker-restart" }
  | Reboot;

/**
 * dockerd and its containers are killed, and dockerd starts again after `dockerAfterMs`. With `routerAfterMs`, the whole
 * host loses power. A scenario with this fault uses the model in docker-daemon.ts, and of the runtimes only Docker.
 */
export interface Reboot {
  readonly kind: "reboot";
  readonly dockerAfterMs: Millis;
  readonly routerAfterMs?: Millis | undefined;
  /** The option `deferred-starts` for the router's next launches. */
  readonly deferredStarts?: "on" | "off";
}

export type RuntimeWork = Command | RuntimeFault;
