/** The images that the guide's Compose file names, made of the same programs, because the hosts reach no registry. */
import { join } from "node:path";
import { run } from "../../../../host/run.ts";
import { archiveLayers, type ImageCommand, packLayer } from "../../support/runtimes/image-archive.ts";

type Images = Readonly<Record<string, ImageCommand>>;

/** Packs the directory that a script prints into an archive of `images`, and returns the archive's path. */
async function archive(stem: string, script: string, args: readonly string[], images: Images): Promise<string> {
  const layer = await packLayer(await installPrograms(script, args), `${stem}-layer.tar`);
  return archiveLayers(`${stem}.tar`, [layer], "/usr/sbin:/usr/bin:/bin", images);
}

async function installPrograms(script: string, args: readonly string[] = []): Promise<string> {
  const { stdout } = await run("sh", [join(import.meta.dirname, script), ...args], { timeoutMs: 280_000 });
  return stdout.trim();
}

/** Returns the path of the load generator hey. */
export async function installHey(): Promise<string> {
  return join(await installPrograms("programs.sh"), "usr/bin/hey");
}

/** Returns the archive that every host needs. */
export function archiveCommonImages(directory: string): Promise<string> {
  return archive(join(directory, "common"), "programs.sh", [], {
    "python:3.15-alpine": { Cmd: ["python3"] },
    "redis:7-alpine": { Cmd: ["redis-server"], WorkingDir: "/data" },
    "nginx:1.28-alpine": { Cmd: ["nginx", "-g", "daemon off;"], StopSignal: "SIGQUIT" },
  });
}

/** Returns the archives that only the server needs. */
export function archiveServerImages(directory: string): Promise<readonly string[]> {
  const archiveClient = (program: string, images: Images) =>
    archive(join(directory, program), "../discovery-client.sh", [program], images);
  return Promise.all([
    archiveClient("traefik", { "traefik:v3.7": { Entrypoint: ["traefik"] } }),
    archiveClient("prometheus", {
      "prom/prometheus:latest": {
        Entrypoint: ["prometheus"],
        Cmd: ["--config.file=/etc/prometheus/prometheus.yml", "--storage.tsdb.path=/prometheus"],
      },
    }),
  ]);
}
