/**
 * Three Alertmanagers that notify a pager service on the internet. Each advertises the address of its default route, and
 * they gossip by UDP and TCP about the notifications that they have sent. If that fails, the pager gets duplicates.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { expect } from "vitest";
import type { LabProgram } from "../../support/mesh-lab.ts";
import { until } from "../../support/mesh-lab.ts";
import { Application, currentRound } from "../application.ts";
import { home, internet, office, server } from "../hosts.ts";

/** The webhook receiver. It prints the round of each alert that it is notified of. */
const pagerProgram = `require("node:http").createServer(async (request, response) => {
  const { alerts } = await require("node:stream/consumers").json(request).catch(() => ({ alerts: [] }));
  for (const { labels } of alerts) console.log(labels.round);
  response.end();
}).listen(80, () => console.log("listening"));`;

/** The third member notifies after `group_wait` and twice the default `--cluster.peer-timeout`, which makes 31 s. */
const lastDuplicateMs = 35_000;

/** The field `cluster` of `GET /api/v2/status`. */
interface ClusterStatus {
  /** The member's own name, which is new after each start. */
  readonly name: string;
  readonly status: string;
  readonly peers: readonly { readonly name: string; readonly address: string }[];
}

export class Alertmanager extends Application {
  readonly name = "alertmanager";
  readonly services = { alertmanager1: server, alertmanager2: home, alertmanager3: office };
  #pager: LabProgram | undefined;

  async startClient(): Promise<void> {
    this.#pager = this.lab.start(internet, process.execPath, "-e", pagerProgram);
    await this.#pager.printed("listening");
    await this.up("client", server);
  }

  /** Also asserts that the pager is notified, and that each member sees exactly the three members, at their mesh addresses. */
  override async expectWorking(since: number): Promise<void> {
    await super.expectWorking(since);
    expect(this.lastNotifiedRound(), "the last alert that reached the pager").toBeGreaterThan(since);
    const members = await this.#readMembers();
    const expected = members.map(({ name, meshAddress }) => `${name} ${meshAddress}:9094`).toSorted();
    for (const { service, status, peers } of members) {
      const seen = peers.map(({ name, address }) => `${name} ${address}`).toSorted();
      expect(seen, `the members that ${service} sees`).toEqual(expected);
      expect(status, `the status of ${service}`).toBe("ready");
    }
  }

  /** A healthy cluster notifies exactly once. During a fault it may send duplicates, and it keeps alerts only in memory. */
  override async expectGuarantees(): Promise<void> {
    const since = currentRound();
    const newAlerts = () => this.rounds("succeeded").filter((round) => round > since);
    await until(async () => newAlerts().length >= 5, { what: "five more alerts", everyMs: 500 });
    const alerts = newAlerts();
    await sleep(lastDuplicateMs);
    const notified = this.#notifiedRounds();
    const duplicates = notified.length - new Set(notified).size;
    console.log(`alertmanager: ${duplicates} of ${notified.length} notifications so far were duplicates`);
    expect(notified.filter((round) => alerts.includes(round)).toSorted((a, b) => a - b)).toEqual(alerts);
  }

  /** The id of the latest round whose alert reached the pager, or 0. */
  lastNotifiedRound(): number {
    return this.#notifiedRounds().reduce((latest, round) => Math.max(latest, round), 0);
  }

  #notifiedRounds(): readonly number[] {
    return (this.#pager?.stdout().match(/^\d+$/gm) ?? []).map(Number);
  }

  async #readMembers() {
    const services = Object.keys(this.services);
    const urls = services.map((service) => `http://${service}:9093/api/v2/status`);
    const responses = (await this.exec("client", server, `timeout 10 wget -qO- ${urls.join(" ")}`)).split("\n");
    return Promise.all(
      services.map(async (service, at) => {
        const { cluster } = JSON.parse(responses[at] ?? "") as { cluster: ClusterStatus };
        return { ...cluster, service, meshAddress: await this.lab.known(server, service) };
      }),
    );
  }
}
