/** A PostgreSQL primary at home, which streams its log to a standby in the office. Both are behind NAT. */
import { expect } from "vitest";
import { Application } from "../application.ts";
import { home, office, server } from "../hosts.ts";

export class Postgresql extends Application {
  readonly name = "postgresql";
  readonly services = { primary: home, standby: office };

  async startClient(): Promise<void> {
    await this.up("client", server);
  }

  /** Both servers have every committed row. Replication is asynchronous, so this covers the rows up to the last successful round. */
  override async expectGuarantees(): Promise<void> {
    const replicated = this.lastRound("succeeded");
    const written = new Set(this.rounds("written").filter((round) => round <= replicated));
    expect(written.size).toBeGreaterThan(0);
    for (const [service, host] of Object.entries(this.services)) {
      const rows = await this.exec(service, host, "psql --no-align --tuples-only --command 'SELECT id FROM rounds'");
      const stored = new Set(rows.split("\n").map(Number));
      expect([...written.difference(stored)], `the rows that the ${service} lacks`).toEqual([]);
    }
    console.log(`postgresql: both servers have all ${written.size} committed rows`);
  }
}
