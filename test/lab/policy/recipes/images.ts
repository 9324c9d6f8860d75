/** The images and the registry that docs/guides/egress-recipes.md names, because the lab reaches no public registry. */
import { spawn } from "node:child_process";
import { join } from "node:path";
import { run } from "../../../../host/run.ts";
import { type LabProgram, programOf } from "../../support/mesh-lab.ts";
import type { egressLab } from "../../support/policy/egress-lab.ts";
import { archiveLayers, packLayer } from "../../support/runtimes/image-archive.ts";

type Lab = ReturnType<typeof egressLab>;

export const registry = "registry.example.com";
const path = "/usr/lib/postgresql/15/bin:/usr/sbin:/usr/bin:/bin";

/** Imitates how the entry point of PostgreSQL's published image uses POSTGRES_PASSWORD. */
const startPostgres = `set -e
export PGDATA=/var/lib/postgresql/data
echo "$POSTGRES_PASSWORD" >/tmp/password
initdb --no-sync --auth-host scram-sha-256 --auth-local trust --pwfile /tmp/password
echo 'host all all all scram-sha-256' >>$PGDATA/pg_hba.conf
exec postgres -h '*'`;

/** Runs an installer whose path is relative to this directory, and returns the directory that it prints. */
export async function install(script: string): Promise<string> {
  return (await run("sh", [join(import.meta.dirname, script)], { timeoutMs: 850_000 })).stdout.trim();
}

/** Starts the registry in the lab's internet, and makes the Docker of h1 trust it. The caller stops it. */
export async function startRegistry(lab: Lab, tools: string): Promise<LabProgram> {
  const [certificate, key] = [
    join(lab.directory, "trust/etc/ssl/certs/ca-certificates.crt"),
    `${lab.directory}/registry.key`,
  ];
  const subject = `-subj /CN=${registry} -addext subjectAltName=DNS:${registry}`;
  await lab.sh(
    "h1",
    `mkdir -p $(dirname ${certificate})
    openssl req -x509 -newkey rsa:2048 -nodes ${subject} -keyout ${key} -out ${certificate}
    install -D ${certificate} /etc/docker/certs.d/${registry}/ca.crt`,
  );
  const configuration = {
    version: "0.1",
    storage: { filesystem: { rootdirectory: `${lab.directory}/registry` } },
    http: { addr: ":443", tls: { certificate, key } },
    log: { level: "info", accesslog: { disabled: true } },
  };
  const file = await lab.file("registry.yaml", JSON.stringify(configuration));
  const words = [`--net=${lab.internet().path}`, "sh", "-c", `exec ${tools}/bin/docker-registry serve ${file} 2>&1`];
  const program = programOf(spawn("nsenter", words), "the registry");
  await program.printed("listening on");
  return program;
}

/** Loads the images into the Docker of h1, except the base image, which only the registry gets. Call `startRegistry` first. */
export async function provideImages(lab: Lab, tools: string): Promise<void> {
  const pack = (root: string, name: string) => packLayer(root, join(lab.directory, `${name}-layer.tar`));
  const debian = await pack(await install("../../applications/programs.sh"), "debian");
  const buildkit = [await pack(join(tools, "buildkit"), "buildkit"), await pack(join(lab.directory, "trust"), "trust")];
  const archives = [
    await archiveLayers(join(lab.directory, "debian.tar"), [debian], path, {
      [`${registry}/dev:latest`]: { Cmd: ["sh"] },
      "postgres:15": { Cmd: ["sh", "-c", startPostgres], User: "999", StopSignal: "SIGINT" },
    }),
    await archiveLayers(join(lab.directory, "buildkit.tar"), buildkit, path, {
      "moby/buildkit:buildx-stable-1": { Entrypoint: ["buildkitd"] },
    }),
  ];
  for (const archive of archives) await lab.sh("h1", `docker load -qi ${archive}`);
  await lab.sh(
    "h1",
    `docker tag busybox ${registry}/base; docker push -q ${registry}/base; docker rmi ${registry}/base`,
  );
}
