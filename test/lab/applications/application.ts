/** The parts that all applications share: a Compose project across the hosts, and a client that keeps a journal. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { expect } from "vitest";
import type { ContainerLab } from "../support/container-lab.ts";

/** The variables of the Compose files that make Compose re-create a container when they change. */
export interface Settings {
  /** An environment variable of each container. */
  readonly TZ?: string;
  /** The label `org.opencontainers.image.version`. */
  readonly VERSION?: string;
}

/** The current time in whole seconds since 1970, which is how the clients number their rounds (repeat.sh). */
export const currentRound = () => Math.floor(Date.now() / 1_000);

export abstract class Application {
  /** The name of its Compose project, and of the directory with its files. */
  abstract readonly name: string;
  /** The host of each service except the client, in the order of a rolling update. */
  abstract readonly services: Readonly<Record<string, string>>;
  protected readonly lab: ContainerLab;

  constructor(lab: ContainerLab) {
    this.lab = lab;
  }

  /** Starts the client, which then runs until the lab ends. */
  abstract startClient(): Promise<void>;

  /** Asserts the application's guarantees, such as durability. Call it after `expectWorking` has passed. */
  async expectGuarantees(): Promise<void> {}

  /** Asserts that the client has completed a round, which involves every service, and began it after the round `since`. */
  async expectWorking(since: number): Promise<void> {
    expect(this.lastRound("succeeded"), `the last successful round of ${this.name}`).toBeGreaterThan(since);
  }

  /** Creates or re-creates a service with Compose, and returns the id of its container. */
  async up(service: string, host: string, settings: Settings = {}): Promise<string> {
    const variables = Object.entries({ TZ: "UTC", VERSION: "1.0", ...settings, JOURNALS: dirname(this.journal) });
    const file = join(import.meta.dirname, this.name, "compose.yaml");
    await this.lab.sh(
      host,
      `export ${variables.map(([name, value]) => `${name}=${value}`).join(" ")}
      /usr/bin/docker-compose -p ${this.name} -f ${file} up -d ${service}`,
    );
    return this.containerOf(service, host);
  }

  /** Returns the id of a service's container, even if it is stopped. */
  containerOf(service: string, host: string): Promise<string> {
    return this.lab.sh(host, this.#listContainer(service));
  }

  /** The id of the last round for which the journal has this event, or 0. */
  lastRound(event: "succeeded" | "written"): number {
    return this.rounds(event).at(-1) ?? 0;
  }

  /** Describes the state of the client and of each service, for the message of a failed test. */
  async diagnose(): Promise<string> {
    const parts = [`client:\n${linesOf(`${this.journal}.errors`).slice(-5).join("\n")}`];
    const format = "{{.State.Status}} {{.State.Error}} {{.NetworkSettings.Networks.weave.IPAddress}}";
    for (const [service, host] of Object.entries(this.services)) {
      const script = `id=$(${this.#listContainer(service)}); docker inspect -f '${format}' $id; docker logs --tail 8 $id 2>&1`;
      parts.push(`${service} on ${host}: ${await this.lab.says(host, script)}`);
    }
    return parts.join("\n");
  }

  /** The path of the client's journal. */
  protected get journal(): string {
    return join(this.lab.directory, "journals", `${this.name}.journal`);
  }

  /** The ids of the rounds that succeeded, or whose write the application acknowledged. */
  protected rounds(event: "succeeded" | "written"): readonly number[] {
    return linesOf(this.journal).flatMap((line) => (line.endsWith(` ${event}`) ? Number.parseInt(line, 10) : []));
  }

  /** Runs a command in a service's container, and returns its output. @throws if it fails */
  protected exec(service: string, host: string, command: string): Promise<string> {
    return this.lab.sh(host, `docker exec $(${this.#listContainer(service)}) ${command}`);
  }

  #listContainer(service: string): string {
    return `docker ps -aq -f label=com.docker.compose.project=${this.name} -f label=com.docker.compose.service=${service}`;
  }
}

function linesOf(file: string): readonly string[] {
  return existsSync(file) ? readFileSync(file, "utf8").split("\n") : [];
}
