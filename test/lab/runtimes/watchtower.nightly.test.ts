/**
 * Real Watchtower updates the services of a Compose project. It creates each container again from `inspect`, and connects its
 * networks with the old endpoints' settings. Those must not keep the container down, and it keeps its addresses.
 */
import { rm } from "node:fs/promises";
import { beforeAll, expect, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { goProgram } from "../../kubernetes/real-cluster/images.ts";
import { containerLab, soon } from "../support/container-lab.ts";
import { endContainers } from "../support/runtimes/docker-host.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const { sh, directory } = lab;
/** With this release and `--no-deferred-starts`, containers get other addresses after a reboot. */
const docker = { release: 28 } as const;
const project = `
x-service: &service
  image: app
  restart: unless-stopped
  # The web server ignores SIGTERM, and Watchtower would wait ten seconds for each container.
  labels: { com.centurylinklabs.watchtower.stop-signal: SIGKILL }
services:
  web: { <<: *service, networks: [default], ports: ["8080:80"] }
  api: { <<: *service, networks: [default, back] }
  db: { <<: *service, networks: [back] }
  client: { image: busybox, networks: [default, back] }
networks:
  default: { name: weave, external: true }
  back: { driver: weave, ipam: { driver: weave } }
`;
const compose = `docker compose -p shop -f ${directory}/compose.yaml`;

/** Moves the tag `app` to a new image, which serves `version` as its page. */
async function release(version: string): Promise<void> {
  await sh(
    "h1",
    `docker create --name draft nginx
    docker cp ${await lab.file("index.html", `${version}\n`)} draft:/www/
    docker commit --change "LABEL org.opencontainers.image.version=${version}" draft app
    docker rm draft`,
  );
}

/** A container of the other host gets `version` from each service by its name, and from the published port. */
async function expectServed(version: string): Promise<void> {
  const targets = ["web", "api", "db", "10.99.0.1:8080"];
  const script = targets.map((target) => `echo ${target} $(timeout 3 wget -qO- ${target})`).join("; ");
  await soon(() => sh("h2", `docker exec shop-client-1 sh -c '${script}'`)).toBe(
    targets.map((target) => `${target} ${version}`).join("\n"),
  );
}

async function update(version: string): Promise<void> {
  const format = "{{.Name}}{{range .NetworkSettings.Networks}} {{.IPAddress}}{{end}}";
  const addresses = () => sh("h1", `docker inspect -f '${format}' shop-web-1 shop-api-1 shop-db-1`);
  const before = await addresses();
  await release(version);
  const log = await sh("h1", `${await goProgram("watchtower")} --no-pull --run-once --no-color 2>&1`);
  expect(log).toContain("Failed=0 Scanned=3 Updated=3");
  expect(await addresses()).toBe(before);
  await expectServed(version);
}

beforeAll(async () => {
  await Promise.all(["h1", "h2"].map((host) => lab.startDocker(host, docker)));
  await lab.file("compose.yaml", project);
  await release("first");
  await sh("h1", `${compose} up -d web api db`);
  await sh("h2", `${compose} up -d client`);
});

test("another host finds the updated services by name", async () => {
  await expectServed("first");
  await update("second");
});

test.each(["on", "off"] as const)(
  "the updated services are back after a reboot with deferred starts %s",
  async (value) => {
    await lab.setDeferredStarts(value);
    await labKill(lab.name, "h1", "host");
    await endContainers(`${directory}/h1`);
    await rm(`${directory}/h1/run`, { recursive: true });
    await labStart(lab.name, "h1", { connected: true });
    await lab.startDocker("h1", docker);
    await expectServed("second");
  },
);

test("Watchtower updates the containers that it created itself", () => update("third"));
