/**
 * Judges each request that reaches an admin in the name of a token, by the admin's list of hosts before and after it. A token may
 * admit a key that is not listed, on the token's terms. A cluster's token may also eject a node of that cluster. Nothing else may change.
 */
import { isDeepStrictEqual } from "node:util";
import type { PeerKey } from "../../base/host-id.ts";
import type { AdmissionRequest } from "../../mesh/members/credentials.ts";
import type { HostStatus } from "../../mesh/members/members-types.ts";
import type { SimHost } from "./sim-host.ts";
import { requestOf, type Ticket } from "./tickets.ts";

export type TokenRequest = Pick<AdmissionRequest, "invitation" | "peer" | "ejects">;

export class TokenAudit {
  readonly violations: string[] = [];
  /** The keys that a cluster's token has admitted, and those that it has ejected. */
  readonly admittedNodes = new Set<PeerKey>();
  readonly ejectedNodes = new Set<PeerKey>();
  readonly #tickets: readonly Ticket[];

  constructor(tickets: readonly Ticket[]) {
    this.#tickets = tickets;
  }

  /** `deliver` passes the request to `host`, whose timers must not be due. */
  watch(host: SimHost, request: TokenRequest, deliver: () => void): void {
    const before = new Map(host.members.status().hosts.map((listed) => [listed.peer, listed]));
    deliver();
    for (const after of host.members.status().hosts) {
      if (isDeepStrictEqual(before.get(after.peer), after)) continue;
      const problem = this.#problemWith(host, request, before.get(after.peer), after);
      if (problem !== undefined) this.violations.push(`${host.name} changed ${after.name} for ${problem}`);
      if (after.terms.cluster !== undefined) (request.ejects ? this.ejectedNodes : this.admittedNodes).add(after.peer);
    }
  }

  #problemWith(host: SimHost, request: TokenRequest, before: HostStatus | undefined, after: HostStatus) {
    const { invitation, peer, ejects = false } = request;
    const ticket = this.#tickets.find(({ key }) => key === invitation);
    if (ticket?.issuer !== host) return "a token that it did not issue";
    if (after.peer !== peer) return "a request about another host";
    if (!ticket.signed.has(requestOf(peer, ejects))) return "a request that no holder of the token signed";
    if (ticket.cancelledBy === host) return "a token that it has cancelled";
    if (ejects) {
      const isNode = ticket.terms.cluster !== undefined && before?.terms.cluster === ticket.terms.cluster;
      return isNode && before.state === "member" ? undefined : "a cluster of which that host is not an ordinary node";
    }
    if (before !== undefined) return "a request to admit a host that it lists already";
    const { networks, cluster } = after.terms;
    const hasTerms = isDeepStrictEqual(networks, ticket.terms.networks) && cluster === ticket.terms.cluster;
    return hasTerms ? undefined : "a token with other terms";
  }
}
