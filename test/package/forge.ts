/**
 * A server for repositories, releases and images on loopback: a real Gitea, whose API for releases follows GitHub's. It has one user
 * with one repository, and a certificate of its own.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { run } from "../../host/run.ts";
import { makeCertificate } from "../kubernetes/fake-api/certificate.ts";
import { until } from "../lab/support/mesh-lab.ts";

const gitea = fileURLToPath(new URL("../../build/package-programs/bin/gitea", import.meta.url));
const timeoutMs = 300_000;
/** With a capital, which names of images must not have. */
const owner = "Fork";

export interface Forge {
  /** Address and port. */
  readonly host: string;
  readonly owner: string;
  /** OWNER/NAME. */
  readonly repository: string;
  readonly token: string;
  /** The path of its certificate. */
  readonly certificate: string;
  /** Restarts it on the loopback of that network namespace. */
  moveTo(namespace: string): Promise<void>;
  stop(): Promise<void>;
}

export async function startForge(directory: string): Promise<Forge> {
  mkdirSync(directory);
  const port = await freePort();
  const host = `127.0.0.1:${port}`;
  const { key, cert } = await makeCertificate(directory, "127.0.0.1");
  writeFileSync(join(directory, "app.ini"), configuration(port, key, cert));
  const place = ["--work-path", directory, "--config", join(directory, "app.ini")];
  const command = async (words: string) => (await run(gitea, [...place, ...words.split(" ")], { timeoutMs })).stdout;
  await command("migrate");
  await command(
    `admin user create --username ${owner} --email fork@localhost --random-password --must-change-password=false`,
  );
  const printed = await command(`admin user generate-access-token --username ${owner} --scopes all --raw`);
  const token = printed.trim().split("\n").at(-1) ?? "";

  let server: ChildProcess | undefined;
  const curl = ["--fail", "--silent", "--cacert", cert, "--header", `Authorization: Bearer ${token}`];
  async function start(netns: string): Promise<void> {
    server = spawn("nsenter", [`--net=${netns}`, gitea, ...place, "web"], { stdio: "ignore" });
    const answers = () => run("curl", [...curl, `https://${host}/api/v1/version`], { netns }).catch(() => undefined);
    await until(answers, { what: "Gitea to answer", timeoutMs, everyMs: 500 });
  }
  async function stop(): Promise<void> {
    if (server?.kill("SIGKILL") === true) await once(server, "close");
  }
  try {
    await start("/proc/self/ns/net");
    await run("curl", [...curl, "--json", '{"name": "weave"}', `https://${host}/api/v1/user/repos`], { timeoutMs });
  } catch (error) {
    await stop();
    throw error;
  }
  const moveTo = (namespace: string) => stop().then(() => start(`/run/netns/${namespace}`));
  return { host, owner, repository: `${owner}/weave`, token, certificate: cert, moveTo, stop };
}

function configuration(port: number, key: string, certificate: string): string {
  return `I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
[server]
PROTOCOL = https
HTTP_ADDR = 127.0.0.1
HTTP_PORT = ${port}
ROOT_URL = https://127.0.0.1:${port}/
KEY_FILE = ${key}
CERT_FILE = ${certificate}
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[cron.update_checker]
ENABLED = false
[actions]
ENABLED = false
[log]
LEVEL = Error
`;
}

async function freePort(): Promise<number> {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  await once(server.close(), "close");
  return port;
}
