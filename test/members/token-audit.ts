/**
 * Judges each request that reaches an admin in the name of a token, by the admin's list of hosts before and after it. A token may
 * admit a key that is not listed, on the token's terms. A cluster's token may also eject a node of that cluster. A host's own notice
 * may make it leave or return. Nothing else may change.
 */
import { isDeepStrictEqual } from "node:util";
import type { PeerKey } from "../../base/host-id.ts";
import type { AdmissionRequest } from "../../mesh/members/credentials.ts";
import type { HostStatus } from "../../mesh/members/members-types.ts";
import type { SimHost } from "./sim-host.ts";
import { noticeText, requestOf, type Ticket } from "./tickets.ts";

export type TokenRequest = Pick<AdmissionRequest, "invitation" | "peer" | "ejects" | "notice">;

export class TokenAudit {
  readonly violations: string[] = [];
  /** The keys that a cluster's token has admitted, and those that it has ejected. */
  readonly admittedNodes = new Set<PeerKey>();
  readonly ejectedNodes = new Set<PeerKey>();
  readonly #tickets: readonly Ticket[];
  readonly #isSigned: (notice: string) => boolean;

  /** `isSigned`: whether the host's own key has signed the notice. */
  constructor(tickets: readonly Ticket[], isSigned: (notice: string) => boolean) {
    this.#isSigned = isSigned;
    this.#tickets = tickets;
  }

  /** `deliver` passes the request to `host`, whose timers must not be due. */
  watch(host: SimHost, request: TokenRequest, deliver: () => void): void {
    const before = new Map(host.members.status().hosts.map((listed) => [listed.peer, listed]));
    deliver();
    const { hosts } = host.members.status();
    for (const { peer, name, terms } of before.values()) {
      if (hosts.some((listed) => listed.peer === peer)) continue;
      const hasAsked =
        request.peer === peer && request.notice?.leaves && this.#isSigned(noticeText(peer, request.notice));
      if (!hasAsked || terms.ephemeralSeconds === undefined) this.violations.push(`${host.name} made ${name} leave`);
    }
    for (const after of hosts) {
      if (isDeepStrictEqual(before.get(after.peer), after)) continue;
      const problem = this.#problemWith(host, request, before.get(after.peer), after);
      if (problem !== undefined) this.violations.push(`${host.name} changed ${after.name} for ${problem}`);
      if (after.terms.cluster !== undefined) (request.ejects ? this.ejectedNodes : this.admittedNodes).add(after.peer);
    }
  }

  #problemWith(host: SimHost, request: TokenRequest, before: HostStatus | undefined, after: HostStatus) {
    const { invitation, peer, ejects = false, notice } = request;
    const returns = !ejects && notice !== undefined;
    if (returns && (notice.leaves || !this.#isSigned(noticeText(peer, notice)))) return "a notice that it did not sign";
    if (returns && after.peer === peer && before?.state === "member") return undefined;
    const ticket = this.#tickets.find(({ key }) => key === invitation);
    if (!ticket) return "a token that no admin issued";
    if (ticket.issuer !== host && (ticket.uses === 1 || ejects)) return "a token that only its issuer may honour";
    if (after.peer !== peer) return "a request about another host";
    if (!ticket.signed.has(requestOf(peer, ejects))) return "a request that no holder of the token signed";
    if (ticket.cancelledBy === host) return "a token that it has cancelled";
    if (ejects) {
      const isNode = ticket.terms.cluster !== undefined && before?.terms.cluster === ticket.terms.cluster;
      return isNode && before.state === "member" ? undefined : "a cluster of which that host is not an ordinary node";
    }
    if (before !== undefined) return "a request to admit a host that it lists already";
    const hosts = host.members.status().hosts.filter((listed) => listed.invitation === invitation);
    if (hosts.filter(({ state }) => state === "member").length > ticket.uses) return "a token that it knows to be full";
    // A host that returns keeps its terms, which `confinementsHold` checks.
    if (returns) return undefined;
    const { networks, cluster } = after.terms;
    const hasTerms = isDeepStrictEqual(networks, ticket.terms.networks) && cluster === ticket.terms.cluster;
    return hasTerms ? undefined : "a token with other terms";
  }
}
