/** The barrier for a whole lab: `MeshLab.settled`. test/README.md#waiting says when to use it. */
import { setTimeout as sleep } from "node:timers/promises";
import type { RecordVersionView } from "../../../api/barrier.ts";
import type { WeaveClient } from "../../../api/client.ts";
import { WeaveError } from "../../../base/error.ts";

interface Router {
  readonly host: string;
  readonly id: string;
  readonly client: WeaveClient;
  /** Its records that the other routers have applied, each as JSON. */
  readonly confirmed: Set<string>;
}

const waitMsMax = 60_000;
const retryMs = 100;
/**
 * A host may react to a record by writing one of its own, such as an admin that confirms a transfer of addresses. This
 * many steps of such a chain are followed. The limit ends the wait in a lab that changes continuously.
 */
const roundsMax = 4;

/**
 * Resolves when the routers have applied each other's records, and have settled.
 * @param clients by the names of their hosts
 * @param areAllNeeded whether to wait for a router that does not run or is unreachable. Otherwise it is left out
 * @throws after a minute, with the reasons
 */
export async function awaitSettled(clients: ReadonlyMap<string, WeaveClient>, areAllNeeded: boolean): Promise<void> {
  const deadline = performance.now() + waitMsMax;
  const untilDone = async (findProblems: () => Promise<readonly string[]>) => {
    for (let problems = await findProblems(); problems.length > 0; problems = await findProblems()) {
      if (performance.now() > deadline) throw new Error(`the lab has not settled:\n${problems.join("\n")}`);
      await sleep(retryMs);
    }
  };

  let routers: readonly Router[] = [];
  await untilDone(async () => {
    routers = (await Promise.all(Array.from(clients, ([host, client]) => findRouter(host, client)))).flat();
    const absent = [...clients.keys()].filter((host) => !routers.some((router) => router.host === host));
    return areAllNeeded || routers.length === 0 ? absent.map((host) => `${host}: no router runs`) : [];
  });
  for (let round = 0; ; round++) {
    await Promise.all(routers.map((router) => untilDone(() => localProblems(router))));
    if (round === roundsMax) return;
    const news = await Promise.all(
      routers.map(async (author) => {
        const fresh = new Set((await writtenBy(author)).keys()).difference(author.confirmed);
        if (round > 0 && fresh.size === 0) return false;
        await untilDone(() => remoteProblems(author, fresh, routers, areAllNeeded));
        for (const record of fresh) author.confirmed.add(record);
        return true;
      }),
    );
    if (!news.includes(true)) return;
  }
}

/** Returns an empty list if no router runs on the host. */
async function findRouter(host: string, client: WeaveClient): Promise<readonly Router[]> {
  try {
    const { router } = await client.call("GET /v1/status");
    return [{ host, id: router.id, client, confirmed: new Set() }];
  } catch (error) {
    if (error instanceof WeaveError && error.code === "API_UNREACHABLE") return [];
    throw error;
  }
}

async function writtenBy({ client }: Router): Promise<ReadonlyMap<string, RecordVersionView>> {
  return new Map((await client.call("GET /v1/records")).map((record) => [JSON.stringify(record), record]));
}

async function localProblems({ host, client }: Router): Promise<readonly string[]> {
  const { pending, failed } = await client.call("GET /v1/settled");
  return [
    ...pending.map((name) => `${host}: still updating ${name}`),
    ...failed.map(({ name, reason }) => `${host}: cannot update ${name}: ${reason}`),
  ];
}

/** Asks the other routers, through `author`, about those of its records that are in `wanted`. */
async function remoteProblems(
  author: Router,
  wanted: ReadonlySet<string>,
  routers: readonly Router[],
  areAllNeeded: boolean,
): Promise<readonly string[]> {
  // An author that learns of its dismissal or confinement drops records, and no other host will ever accept those.
  const kept = new Set(Array.from((await writtenBy(author)).values(), ({ set, key }) => `${set} ${key}`));
  const records = Array.from(wanted, (text) => JSON.parse(text) as RecordVersionView).filter(({ set, key }) =>
    kept.has(`${set} ${key}`),
  );
  const { members: known } = await author.client.call("GET /v1/members");
  const members = new Set(known.flatMap(({ id, state }) => (state === "removed" ? [] : id)));
  const others = routers.filter((router) => router !== author);
  const hosts = others.flatMap(({ id }) => (members.has(id) ? id : []));
  const answer = await author.client.call("POST /v1/applied", { records, hosts, timeoutMs: 2_000 });
  return others.flatMap(({ host, id }) => {
    const { state = "unreachable", reasons = [] } = answer.hosts.find((answered) => answered.id === id) ?? {};
    if (state === "applied" || (state === "unreachable" && !areAllNeeded)) return [];
    return [`${host}, asked by ${author.host}`, state, ...reasons].join(": ");
  });
}
