/**
 * Our own rows, started as a user would: `weave launch` on the first host, `weave launch ADDRESS` on the others, and
 * `weave attach`. The hosts share the machine's files, so each has its run directory, state and log in the ground's folder.
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { fileURLToPath } from "node:url";
import type { StatusView } from "../../api/status.ts";
import { run } from "../../host/run.ts";
import { containerMtu, type Ground, type Host } from "./ground.ts";
import type { Row } from "./row.ts";

const weave = fileURLToPath(new URL("../../weave", import.meta.url));
const readyMsMax = 30_000;

/** Flags pin its path and cipher, and it fails if it takes others. */
interface OurRow {
  readonly name: string;
  readonly path: "sleeve" | "fast";
  /** As `weave status connections` calls it; none: the mesh is not encrypted. */
  readonly cipher?: string;
  /** The `weave` that runs all commands; this tree's by default. */
  readonly program?: string;
}

export function ours(row: OurRow): Row {
  const { name, path, cipher, program = weave } = row;
  return {
    name,
    what: `our ${path === "fast" ? "kernel" : "user-space"} path, ${cipher ?? "not encrypted"}`,
    withProgram: (other) => ours({ ...row, program: other }),
    async start(ground) {
      const [one, two] = ground.places;
      const password = `${ground.directory}/password`;
      writeFileSync(password, "the password of the benchmark\n", { mode: 0o600 });
      const common = [
        `--fast-path=${path === "fast" ? "auto" : "off"}`,
        `--mtu=${containerMtu}`,
        ...(cipher === undefined ? ["--open"] : [`--password-file=${password}`, `--cipher=${cipher}`]),
      ];
      await launch(ground, 0, program, common);
      await launch(ground, 1, program, [...common, one.address]);
      await attach(ground, 0, program);
      const address = await attach(ground, 1, program);
      // A path is made when traffic comes.
      await run("ping", ["-c", "1", "-W", "1", address], { netns: one.container, acceptStatus: [0, 1] });
      const { router, datapath } = await established(ground, program, path, cipher);
      await launch(ground, 2, program, [...common, one.address]);
      return {
        hasRelay: true,
        from: one.container,
        to: two.container,
        address,
        processes: [router.pid, ...(datapath.pid === null ? [] : [datapath.pid])],
      };
    },
  };
}

async function launch(ground: Ground, index: number, program: string, words: readonly string[]): Promise<void> {
  const { host } = ground.hosts[index] as Host;
  const directory = directoryOf(ground, index);
  mkdirSync(directory, { recursive: true });
  const own = [`--state-dir=${directory}/state`, `--log-file=${directory}/router.log`, `--name=h${index + 1}`];
  const quiet = ["--metrics-address=off"];
  await ground.start(
    host,
    program,
    ["launch", "--foreground", ...own, ...quiet, ...words],
    environmentOf(ground, index),
  );
  const { datapath } = await status(ground, index, program, ({ datapath }) => datapath.pid !== null);
  if (datapath.pid !== null) ground.adopt(datapath.pid);
}

async function attach(ground: Ground, index: number, program: string): Promise<string> {
  const { host, container } = ground.places[index] as (typeof ground.places)[number];
  const { stdout } = await run(program, ["attach", container, "--json"], {
    netns: host,
    environment: environmentOf(ground, index),
    timeoutMs: readyMsMax,
  });
  const { addresses } = JSON.parse(stdout) as { addresses: readonly string[] };
  return (addresses[0] as string).replace(/\/.*/, "");
}

/** Waits until exactly the path under test is established. */
function established(ground: Ground, program: string, path: string, cipher: string | undefined): Promise<StatusView> {
  const isEnough = ({ connections, datapath }: StatusView) =>
    connections.some(({ state }) => state === "established") &&
    datapath.peers.some((peer) => peer.path === path && (cipher === undefined || peer.suite === cipher));
  return status(ground, 0, program, isEnough);
}

async function status(
  ground: Ground,
  index: number,
  program: string,
  isEnough: (view: StatusView) => boolean,
): Promise<StatusView> {
  const { host } = ground.hosts[index] as Host;
  for (const deadline = performance.now() + readyMsMax; ; await sleep(200)) {
    const options = { netns: host, environment: environmentOf(ground, index), acceptStatus: [0, 1, 4, 5, 6, 7, 8, 9] };
    const { stdout } = await run(program, ["status", "--json"], options);
    const view = stdout === "" ? undefined : (JSON.parse(stdout) as StatusView);
    if (view?.router !== undefined && isEnough(view)) return view;
    if (performance.now() > deadline) throw new Error(`the router of host ${index + 1} is not ready: ${stdout}`);
  }
}

const directoryOf = (ground: Ground, index: number) => `${ground.directory}/h${index + 1}`;

const environmentOf = (ground: Ground, index: number) => ({
  WEAVE_RUN_DIR: `${directoryOf(ground, index)}/run`,
  WEAVE_MACHINE_FACTS: directoryOf(ground, index),
});
