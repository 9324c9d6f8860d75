/**
 * Measures the cost of policies to the first host's router: the time until a full load, and then single changes, are in
 * force in the kernel; and the growth of its memory.
 */
import { setTimeout } from "node:timers/promises";
import type { PodObject, PolicyObject } from "../../../api/policy-types.ts";
import { megabytesOf } from "../process-usage.ts";
import { podsHere } from "./cluster.ts";
import type { PolicyGround } from "./ground.ts";
import type { PolicyHost } from "./host.ts";

export interface UpdatesReport {
  /** The time to load everything into an empty router. */
  readonly loadMs: number;
  /** The time of each change, by kind: of pods on other hosts, and of the rules for this host's pods. */
  readonly changeMs: Readonly<Record<"elsewhere" | "here", Changes>>;
  /** The router's resident memory in MB: without policies, with them, and after the changes. */
  readonly memory: Readonly<Record<"before" | "loaded" | "changed", number>>;
}

export type Changes = Readonly<Record<string, readonly number[]>>;

const changesOfEachKind = 40;
/** The pause before each change, so that it finds an idle router. */
const pauseMs = 150;

export async function measureUpdates(
  { hosts: [host], objects }: PolicyGround,
  signal: AbortSignal,
): Promise<UpdatesReport> {
  const before = megabytesOf([host.pid], "Rss");
  const loadMs = await timed(() => host.replace(objects));
  const loaded = megabytesOf([host.pid], "Rss");
  // The second copy of the rules is written while the router is idle.
  await setTimeout(1_000);
  const changeMs = { elsewhere: {}, here: {} };
  const here = new Set(podsHere().map(({ uid }) => uid));
  const podsOf = (isHere: boolean) => objects.pods.filter(({ uid }) => here.has(uid) === isHere);
  for (let number = 0; number < changesOfEachKind; number++) {
    signal.throwIfAborted();
    await changeElsewhere(host, itemAt(podsOf(false), number), number, into(changeMs.elsewhere));
    await changeHere(host, itemAt(podsOf(true), number), into(changeMs.here));
  }
  return { loadMs, changeMs, memory: { before, loaded, changed: megabytesOf([host.pid], "Rss") } };
}

type Time = (kind: string, change: () => Promise<void>) => Promise<void>;

function into(times: Record<string, number[]>): Time {
  return async (kind, change) => {
    await setTimeout(pauseMs);
    times[kind] = [...(times[kind] ?? []), await timed(change)];
  };
}

/** Adds and removes one more pod like the given one, in the steps that the API server reports. */
async function changeElsewhere(host: PolicyHost, pod: PodObject, number: number, time: Time): Promise<void> {
  const added = { ...pod, name: `${pod.name}-next`, uid: `next-${pod.uid}`, addresses: [] };
  const placed = { ...added, addresses: [`10.38.0.${number}`, `fd00::a26:${number.toString(16)}`] };
  await time("pod added", () => host.set({ pods: [added] }));
  await time("pod given an address", () => host.set({ pods: [placed] }));
  await time("pod relabelled", () => host.set({ pods: [relabelled(placed)] }));
  await time("pod removed", () => host.remove("pods", `${added.namespace}/${added.name}`));
}

async function changeHere(host: PolicyHost, pod: PodObject, time: Time): Promise<void> {
  await time("pod relabelled", () => host.set({ pods: [relabelled(pod)] }));
  await host.set({ pods: [pod] });
  const policyFor = (port: number): PolicyObject => ({
    metadata: { namespace: pod.namespace, name: "one-more" },
    spec: {
      podSelector: { matchLabels: { app: pod.labels["app"] as string } },
      ingress: [{ from: [{ podSelector: { matchLabels: { tier: "frontend" } } }], ports: [{ port }] }],
    },
  });
  await time("policy added", () => host.set({ policies: [policyFor(5_432)] }));
  await time("policy edited", () => host.set({ policies: [policyFor(6_379)] }));
  await time("policy removed", () => host.remove("policies", `${pod.namespace}/one-more`));
}

/** The pod with the label of another application, so that other policies select it. */
function relabelled(pod: PodObject): PodObject {
  const app = pod.labels["app"] === "web" ? "files" : "web";
  return { ...pod, labels: { ...pod.labels, app } };
}

/** The item for change `number`. The changes are spread evenly over all items. */
function itemAt<T>(items: readonly T[], number: number): T {
  return items[Math.floor((number / changesOfEachKind) * items.length)] as T;
}

async function timed(work: () => Promise<void>): Promise<number> {
  const since = performance.now();
  await work();
  return performance.now() - since;
}
