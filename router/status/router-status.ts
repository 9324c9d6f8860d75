/** One snapshot of the whole router: the status of each state machine. Made when asked for, O(peers). */
import type { DatapathStatus } from "../../datapath/datapath-types.ts";
import type { GossipStatus } from "../../gossip/gossip-types.ts";
import type { RecordSetStatus } from "../../gossip/record-set.ts";
import type { IpamStatus } from "../../ipam-crdt/ipam-types.ts";
import type { FoundingStatus } from "../../mesh/members/founding.ts";
import type { MembersStatus } from "../../mesh/members/members-types.ts";
import type { PreparedWaitStatus } from "../../mesh/members/prepared-wait.ts";
import type { MeshStatus, TopologyView } from "../../mesh/mesh-types.ts";

export interface RouterStatus {
  /** The mesh's topology. Undefined before the core's first step. */
  readonly topology: TopologyView | undefined;
  readonly members: MembersStatus;
  readonly founding: FoundingStatus;
  readonly preparedWait?: PreparedWaitStatus;
  readonly mesh: MeshStatus;
  readonly gossip: GossipStatus;
  readonly ipam: IpamStatus;
  readonly datapath: DatapathStatus;
  readonly values: RecordSetStatus;
  /** The largest number of messages between the state machines that a single input has caused. */
  readonly innerMessagesMost: number;
}
