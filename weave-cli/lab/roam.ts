/**
 * Moves a running host to another underlay address, like a laptop that changes networks, or a home to which the
 * provider gives a new address at night. The host's sockets stay open, but connections from the old address stop
 * working. If the host is behind a NAT, the outermost NAT router's address changes, and the host does not notice.
 */
import { netnsOfName } from "../../host/netns.ts";
import { writeHostNames } from "./build.ts";
import { invalidArgument } from "./error.ts";
import { ipBatch } from "./ip-batch.ts";
import { takeLock } from "./lock.ts";
import { renewMappings } from "./nat-router.ts";
import { type Family, hostNamed, type Lab, type LabHost, movesMax, readLab, writeLab } from "./state.ts";
import { addressLines, leaveAddresses, routeLines, underlayInterface } from "./underlay.ts";
import { isUp } from "./virtual-host.ts";

export interface Move {
  readonly host: string;
  /** The host's underlay address before the move; `to` is the address after it. */
  readonly from: string;
  readonly to: string;
}

/**
 * Moves a host to its next underlay address. A host that is down comes up at the new address.
 * @param family the host's IP versions after the move; by default they stay the same
 * @throws LAB_UNKNOWN, LAB_MEMBER_UNKNOWN, LAB_INVALID_ARGUMENT
 */
export async function labRoam(name: string, hostName: string, family?: Family): Promise<Move> {
  // Another command may move a host of this lab at the same time.
  await using _lock = await takeLock();
  const current = await readLab(name);
  const from = hostNamed(current, hostName);
  const lab = moved(current, from, family);
  const to = hostNamed(lab, hostName);
  await writeLab(lab);
  await leaveAddresses(lab, from);
  if (await isUp(to)) {
    await ipBatch(
      [`address flush dev ${underlayInterface} scope global`, ...addressLines(to), ...routeLines(lab, to)],
      netnsOfName(to.edgeNetns),
    );
    await renewMappings(lab, to);
  }
  await writeHostNames(lab);
  return { host: hostName, from: from.address, to: to.address };
}

/** Returns the lab's description as it is after the host's next move. @throws LAB_INVALID_ARGUMENT */
function moved(lab: Lab, host: LabHost, wanted: Family | undefined): Lab {
  const family = wanted ?? lab.places?.[host.name]?.family ?? lab.underlay ?? "both";
  const refuse = (why: string) => invalidArgument(host.name, why);
  if (host.moves === movesMax)
    throw refuse(`${host.name} has already moved ${movesMax} times, and there are no addresses left`);
  if (lab.layouts !== undefined && host.moves > 0) {
    throw refuse(
      `${host.name} has already moved, and a lab with --layout only has enough public addresses for one move`,
    );
  }
  if (host.nat !== "none" && wanted !== undefined && wanted !== "ipv4") {
    throw refuse(`${host.name} is behind NAT and supports only IPv4; use --to ipv4`);
  }
  if (lab.underlay === "ipv6" && family !== "ipv6") {
    throw refuse(`lab ${lab.name} has an IPv6-only underlay; use --to ipv6 to move ${host.name}`);
  }
  return { ...lab, places: { ...lab.places, [host.name]: { moves: host.moves + 1, family } } };
}
