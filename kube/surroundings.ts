/** Dependencies of every part of the agent: API clients, the node's name, clocks and the log. */
import type { WeaveClient } from "../api/client.ts";
import type { PeerKey } from "../base/host-id.ts";
import type { EventOutput } from "../base/machine.ts";
import type { Millis } from "../base/time.ts";
import type { ApiServer } from "./api-server.ts";
import type { Nodes } from "./nodes.ts";

export interface Parts {
  readonly server: ApiServer;
  readonly router: Pick<WeaveClient, "call">;
  /** The name of this host's Node object. */
  readonly node: string;
  readonly nodes: Nodes;
  /**
   * Another plugin is the pod network, and the mesh gives pods further interfaces. The runtime's configuration, the node's
   * condition and NetworkPolicy then belong to that plugin.
   */
  readonly isSecondary?: boolean;
  /**
   * True if the router belongs to the machine, and not to the pod. The agent then never resets or restarts the router,
   * and does not choose its peers.
   */
  readonly isBesideHost?: boolean;
  /** The address of the Service `kubernetes`. It reveals the Service range of a cluster without ServiceCIDRs. */
  readonly apiServiceAddress?: string | undefined;
  /** The router's membership in a mesh. Absent if the router has no token and no mesh. */
  readonly membership?: {
    recoveryKey(): PeerKey | undefined;
    /** The range of the mesh that the cluster joins. Undefined if the cluster founds a mesh. */
    readonly invitedRange: string | undefined;
    /** Whether the controller has replaced the token with which the router was launched. */
    hasNewToken(): boolean;
  };
  readonly stateDirectory: string;
  readonly now: () => Millis;
  readonly say: Say;
}

/** The result of one run of a reconcile loop. After `waiting`, the loop runs again even without an event. */
export type Progress = "settled" | "waiting";

export type Say = (level: "info" | "warn" | "error", event: string, facts?: EventOutput["facts"]) => void;
