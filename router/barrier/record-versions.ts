/** Names the versions of this host's records, for the barrier. Pure. */

import { type RecordVersionView, recordSets } from "../../api/barrier.ts";
import { apiError } from "../../api/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { RecordVersion } from "../../gossip/record-set.ts";
import { firstValidVersion, invitationsKeyOf, isAboutHost } from "../../mesh/members/statement.ts";
import type { RouterCore } from "../core.ts";

/**
 * How many of the newest records about ephemeral hosts count as restrictions. A mesh of CI runners ejects hundreds in
 * a week, and every new runner would be asked about all of them.
 */
const ephemeralMax = 64;

export class RecordVersions {
  readonly #machines: RouterCore["machines"];

  constructor(machines: RouterCore["machines"]) {
    this.#machines = machines;
  }

  /** Whether this host has that version of the record or a newer one, and accepts its author. */
  has(record: RecordVersionView): boolean {
    return this.#set(record.set)?.hasAtLeast(record) === true;
  }

  /**
   * Returns all records that this host has signed. Those of the recovery key are included, because they do not show
   * which host used the key. O(records).
   */
  written(): readonly RecordVersionView[] {
    const authors = [this.#machines.self, this.#machines.members.status().recoveryKey];
    return recordSets.flatMap((set) =>
      [...(this.#set(set)?.records() ?? [])].flatMap((record) =>
        authors.includes(record.author) ? viewOf(set, record) : [],
      ),
    );
  }

  /**
   * Returns the record that gives a shared value its current content, or withdraws it.
   * @throws API_NOT_FOUND
   */
  ofValue(name: string): RecordVersionView {
    const record = this.#machines.values.recordOf(name);
    if (record !== undefined) return viewOf("values", record);
    throw apiError("API_NOT_FOUND", `this host has no record of shared value ${name}`, { name });
  }

  /** Returns the records that appoint, dismiss, admit, confine or eject these hosts. O(membership records). */
  aboutHosts(hosts: ReadonlySet<PeerKey>): readonly RecordVersionView[] {
    return [...(this.#machines.members.records?.records() ?? [])].flatMap((record) =>
      isAboutHost(record.value) && hosts.has(record.value.peer) ? viewOf("members", record) : [],
    );
  }

  /** Whether a record gives the shared value a content, or withdraws it. */
  hasValue(name: string): boolean {
    return this.#machines.values.recordOf(name) !== undefined;
  }

  /**
   * Returns the records that dismiss an admin, eject a host or change its networks. O(membership records).
   * @param withAppointments true after a change of the recovery key, which voids the former admins without a record
   */
  restrictingMembers(withAppointments: boolean): readonly RecordVersionView[] {
    const { members } = this.#machines;
    const lasting: RecordVersion[] = [];
    const ephemeral: RecordVersion[] = [];
    for (const record of members.records?.records() ?? []) {
      const { value, author } = record;
      if (value.kind === "admin" && (firstValidVersion(value) > 0 || withAppointments)) lasting.push(record);
      if (value.kind !== "host" || !(value.ejected || value.revision > 0) || !members.isAdmin(author)) continue;
      (value.terms.ephemeralSeconds === undefined ? lasting : ephemeral).push(record);
    }
    const newest = ephemeral.toSorted((a, b) => b.version - a.version).slice(0, ephemeralMax);
    return [...lasting, ...newest].map((record) => viewOf("members", record));
  }

  /** Returns each admin's list of invitations. O(admins). */
  invitations(): readonly RecordVersionView[] {
    const { members } = this.#machines;
    const lists = members.admins().flatMap((admin) => members.records?.at(invitationsKeyOf(admin)) ?? []);
    return lists.map((record) => viewOf("members", record));
  }

  /** Undefined until this host has joined a mesh, or has received the ring. */
  #set(name: RecordVersionView["set"]) {
    return this.#machines[name === "ring" ? "ipam" : name].records;
  }
}

function viewOf(set: RecordVersionView["set"], { key, epoch, version }: RecordVersion): RecordVersionView {
  return { set, key, epoch, version };
}
