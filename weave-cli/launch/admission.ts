/**
 * Lets `weave join` wait until an admin admits this host, and `weave launch` until the mesh is founded.
 * Gives advice when no other host answers.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { WeaveClient } from "../../api/client.ts";
import type { ConnectionView, StatusView } from "../../api/status.ts";
import { WeaveError } from "../../base/error.ts";
import { isProblemFinding } from "../doctor/finding.ts";
import { nat64Findings, readIpv6Only, unansweredAddresses } from "../doctor/nat64.ts";
import { cliError } from "../error.ts";
import { note } from "../output.ts";
import { failedAtTlsAddress, failingConnections, failureText } from "../status/connection-problems.ts";

const admissionSeconds = 30;
/**
 * The number of round trips that the dial, the handshake and the exchange of records take. The wait for admission is
 * extended by this many round-trip times, which matters on slow links.
 */
const admissionRoundTrips = 8;
/** Long enough to dial another host, wait for a pending admission, and receive the first address ring. */
const foundingMs = 2_500;
const pollMs = 200;
const firewallAdvice = [
  "An admin must be running, and a member must accept TCP and UDP at one of the token's addresses. A single-host token requires the admin that created it.",
  "Run weave doctor on that member to look for a firewall rule that blocks this traffic. Also check the provider's firewall.",
  "If all members are behind NAT, run `weave connect ADDRESS` on the admin, with the public address of this host.",
  "If the hosts share a VPN such as Tailscale, the VPN must be up on both hosts and allow weave's port: see docs/guides/vpn.md.",
  "If this network allows only HTTPS, see docs/guides/https.md.",
];

/** Whether this host is still outside the mesh, because no admin has admitted it. */
export async function isOutsider({ router }: StatusView): Promise<boolean> {
  const { members } = await new WeaveClient().call("GET /v1/members");
  return !members.some(({ id }) => id === router.id);
}

/**
 * Waits until an admin has admitted this host. The router keeps trying to join even if the wait fails.
 * @throws NOT_A_MEMBER, LAUNCH_TIMEOUT
 */
export async function awaitAdmission(): Promise<StatusView> {
  const client = new WeaveClient();
  note(`weave: joining the mesh (waiting up to ${admissionSeconds} s)`);
  const began = performance.now();
  // Only the pauses count towards the limit, so a router that answers slowly on an overloaded host gets more time.
  for (let pausedMs = 0; ; pausedMs += await sleep(pollMs, pollMs)) {
    const status = await client.call("GET /v1/status");
    if (status.router.excluded) throw new WeaveError("NOT_A_MEMBER", status.router.excluded);
    if (!(await isOutsider(status))) return client.call("GET /v1/status");
    const { connections } = status;
    const { refusing, others } = tokenAddressesOf(connections);
    // Fail only after a pause, because after `weave invite --connect` an admin may still dial this host.
    if (refusing.length > 0 && others.length === 0 && performance.now() > began + foundingMs)
      throw new WeaveError("NOT_A_MEMBER", wrongTokenText(refusing));
    const isRefused =
      connections.length > 0 &&
      connections.every((connection) => failedAtTlsAddress(connection) && connection.reasonCode === "tunnel-refused");
    if (pausedMs < 1_000 * admissionSeconds + admissionRoundTrips * status.router.roundTripMs && !isRefused) continue;
    const [noIpv4] = (await nat64Findings(await readIpv6Only(), unansweredAddresses(status))).filter(isProblemFinding);
    const advice = noIpv4 ? [`${noIpv4.what}.`, `To reach the mesh: ${noIpv4.next}.`] : firewallAdvice;
    const lines = [
      "this host has not joined yet; the router will keep trying.",
      ...failingConnections(status).map(failureText),
      ...(refusing.length > 0 ? [wrongTokenText(refusing)] : []),
      ...(refusing.length > 0
        ? [`If the token is correct, a member must be reachable at ${others.join(" or ")}.`]
        : []),
      ...(refusing.length > 0 || connections.some(failedAtTlsAddress) ? [] : advice),
      "Then check this host with weave status --wait 60s",
    ];
    throw cliError("LAUNCH_TIMEOUT", lines.join("\n"), { seconds: admissionSeconds });
  }
}

/**
 * Sorts the dialled addresses. At those in `refusing`, a router rejected the proof that this host has the token.
 * Those in `others` may still lead to the token's mesh. A single refusal does not prove that the token is wrong,
 * because the address may now belong to a host of another mesh.
 */
function tokenAddressesOf(connections: readonly ConnectionView[]): Record<"refusing" | "others", readonly string[]> {
  const refusesProof = ({ reasonCode }: ConnectionView) => reasonCode === "wrong-password";
  const rows = connections.filter(({ reasonCode }) => reasonCode !== "self");
  // A connection has an id only after the peer has proved the secret of the token's mesh, so the token is then right.
  const isTokenRight = rows.some((row) => row.id !== null && !refusesProof(row));
  const dialled = rows.filter(({ outbound }) => outbound);
  return {
    refusing: isTokenRight ? [] : dialled.filter(refusesProof).map(({ remote }) => remote),
    others: dialled.filter((row) => !refusesProof(row)).map(({ remote }) => remote),
  };
}

function wrongTokenText(addresses: readonly string[]): string {
  return `the token was rejected at ${addresses.join(", ")} (wrong-password): either the token is damaged, or the host at that address belongs to a different mesh. Run \`weave invite\` on an admin host, then run \`weave join TOKEN\` on this host.`;
}

/**
 * In a mesh with a password, gives this host's targets a moment to answer. The wait is short, because a script may
 * launch one host after the other. The router keeps trying afterwards.
 * @throws NOT_A_MEMBER if all targets refuse this host
 */
export async function awaitFounding(first: StatusView): Promise<StatusView> {
  const deadline = performance.now() + foundingMs;
  for (let status = first; ; status = await new WeaveClient().call("GET /v1/status")) {
    const { router, ipam, targets } = status;
    if (router.admission === "invitation" || ipam.range !== null || targets.length === 0) return status;
    const isOver = performance.now() > deadline;
    // A host that dials this host may still admit it, so even a failed inbound connection is a reason to wait. That
    // holds only until the deadline, because members also keep dialling the address of a former member.
    const others = status.connections
      .filter(({ reasonCode }) => reasonCode !== "self")
      .filter(({ outbound, state }) => outbound || state === "established" || !isOver);
    if (others.some(({ outbound }) => outbound) && others.every(({ state }) => state === "failed"))
      throw new WeaveError("NOT_A_MEMBER", ipam.detail);
    if (isOver) return status;
    await sleep(pollMs);
  }
}
