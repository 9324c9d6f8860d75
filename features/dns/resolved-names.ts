/**
 * Keeps the addresses that each container of this host has received in DNS responses. Allowlists and policies permit
 * these addresses, and `weave flows` shows their names.
 *
 * Each container has a journal in the run directory, with a line for each response that changed something: `NAME TTL
 * ADDRESS…`. So a router that restarts still permits the addresses that programs have cached.
 */
import { parseDomainPattern } from "../../base/domain-pattern.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type Input, Revision } from "../../base/input.ts";
import { parseIp } from "../../base/ip.ts";
import type { Clock, Millis } from "../../base/time.ts";
import { type Attachment, sharedContainerId } from "../../host/containers/attachment.ts";
import type { JournalFiles } from "../../host/files/journal-files.ts";
import { Resolutions, type Resolved, resolutionsMax } from "./resolutions.ts";

type Container = Pick<Attachment, "containerId" | "runtime">;

interface Journal {
  readonly resolutions: Resolutions;
  /** The number of addresses in the journal's file. The file is compacted when this number grows too large. */
  written: number;
  /** The time at which the container lost its last interface. Undefined while the container is attached. */
  endedAt?: Millis | undefined;
}

/**
 * How long the journal of a stopped container stays in memory. Flows get their DNS names when the kernel's counters are
 * read, which may be after the container has stopped.
 */
const keptAfterEndMs: Millis = 60_000;
const none = new Resolutions();

export class ResolvedNames {
  readonly #revision = new Revision();
  /** Advances when the addresses of any container may have changed. */
  readonly revision: Input<number> = this.#revision;
  readonly #files: JournalFiles;
  readonly #clock: Pick<Clock, "now">;
  /** The journal of each container, keyed by the result of `sharedContainerId`. */
  readonly #journals = new Map<string, Journal>();

  /** Reads the journals of the previous router. */
  constructor(files: JournalFiles, clock: Pick<Clock, "now">) {
    this.#files = files;
    this.#clock = clock;
    for (const [identity, text] of files.readAll()) {
      // Skip the text after the last newline, which is an incompletely written line.
      const responses = text
        .split("\n")
        .slice(0, -1)
        .flatMap((line) => parseLine(line) ?? []);
      const journal = this.#ensureJournal(identity);
      for (const response of responses) journal.resolutions.record(clock.now(), response);
      journal.resolutions.overflowedAt = undefined;
      journal.written = responses.reduce((sum, { addresses }) => sum + addresses.length, 0);
    }
  }

  /**
   * Returns the addresses that a container has received in DNS responses. There are none once the container has
   * stopped, and starting it again does not restore them.
   */
  of(container: Container): Pick<Resolutions, "all" | "revision" | "retain" | "overflowedAt"> {
    const journal = this.#journals.get(sharedContainerId(container));
    return journal === undefined || journal.endedAt !== undefined ? none : journal.resolutions;
  }

  /**
   * Returns the names that resolved to this address for the container, the latest first.
   * @param containerId the result of `visibleContainerId` for the container's endpoint rows
   */
  namesOf(containerId: string, address: string): readonly string[] {
    return this.#journals.get(sharedContainerId({ containerId }))?.resolutions.namesOf(address) ?? [];
  }

  record(container: Container, response: Resolved): void {
    const identity = sharedContainerId(container);
    if (this.#journals.get(identity)?.endedAt !== undefined) this.#journals.delete(identity);
    const journal = this.#ensureJournal(identity);
    if (!journal.resolutions.record(this.#clock.now(), response)) return;
    this.#revision.advance();
    try {
      this.#append(identity, journal, response);
    } catch {
      ignoreError("addresses-return-with-the-next-query");
    }
  }

  /** Marks the journals of all containers that are not in the list as ended, and deletes their files. */
  keepOnly(containers: readonly Container[]): void {
    const present = new Set(containers.map(sharedContainerId));
    for (const [identity, journal] of this.#journals) {
      if (present.has(identity) || journal.endedAt !== undefined) continue;
      journal.endedAt = this.#clock.now();
      try {
        this.#files.remove(identity);
      } catch {
        ignoreError("journal-is-removed-at-the-next-launch");
      }
    }
  }

  /** Removes expired addresses, and the journals of containers that stopped over a minute ago. O(addresses). */
  expire(): void {
    const now = this.#clock.now();
    for (const [identity, { resolutions, endedAt = now }] of this.#journals) {
      if (now - endedAt > keptAfterEndMs) this.#journals.delete(identity);
      else resolutions.expire(now);
    }
    this.#revision.advance();
  }

  #append(identity: string, journal: Journal, response: Resolved): void {
    journal.written += response.addresses.length;
    if (journal.written > 2 * resolutionsMax) {
      this.#files.replace(identity, journal.resolutions.responses().map(lineOf).join(""));
      journal.written = journal.resolutions.all().length;
    } else this.#files.append(identity, lineOf(response));
  }

  #ensureJournal(identity: string): Journal {
    return this.#journals.getOrInsertComputed(identity, () => ({ resolutions: new Resolutions(), written: 0 }));
  }
}

function lineOf({ name, ttlSeconds, addresses }: Resolved): string {
  return `${name} ${ttlSeconds} ${addresses.join(" ")}\n`;
}

function parseLine(line: string): Resolved | undefined {
  const [text = "", ttl = "", ...rest] = line.split(" ");
  const name = parseDomainPattern(text);
  const addresses = rest.flatMap((address) => parseIp(address) ?? []);
  return name === undefined || !/^\d+$/.test(ttl) ? undefined : { name, addresses, ttlSeconds: Number(ttl) };
}
