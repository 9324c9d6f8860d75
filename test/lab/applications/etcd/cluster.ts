/** An etcd cluster with a member on each host, and a static list of the members' names. */
import { expect } from "vitest";
import { Application } from "../application.ts";
import { home, office, server } from "../hosts.ts";

export class Etcd extends Application {
  readonly name = "etcd";
  readonly services = { etcd1: server, etcd2: home, etcd3: office };

  async startClient(): Promise<void> {
    await this.up("client", server);
  }

  /** Each member has every acknowledged write. */
  override async expectGuarantees(): Promise<void> {
    const written = new Set(this.rounds("written"));
    expect(written.size).toBeGreaterThan(0);
    for (const [member, host] of Object.entries(this.services)) {
      const values = await this.exec(
        member,
        host,
        "etcdctl --command-timeout 30s get --prefix --print-value-only rounds/",
      );
      const stored = new Set(values.split("\n").map(Number));
      expect([...written.difference(stored)], `the writes that ${member} lacks`).toEqual([]);
    }
    console.log(`etcd: each member has all ${written.size} acknowledged writes`);
  }
}
