/** When the containers' mounts are checked on a host that serves no network. */
import { expect, test } from "vitest";
import { runPaths } from "../../../api/paths.ts";
import { Revision, Variable } from "../../../base/input.ts";
import type { Listing } from "../listing.ts";
import { discoverySocketFeature } from "./feature.ts";
import type { Mounting } from "./mounts.ts";

const paths = runPaths({});
const proxy = { name: "proxy", mounts: [{ Source: `${paths.discovery}/shop`, RW: false }] };

function launch() {
  const machine = { directories: [] as string[], containers: [] as Mounting[], queries: 0 };
  const listings = new Variable<ReadonlyMap<string, Listing>>(new Map());
  const endpoints = new Revision();
  const context = { controllers: { add: () => ({}) } } as unknown as Parameters<typeof discoverySocketFeature>[0];
  const feature = discoverySocketFeature({ ...context, endpoints }, listings, paths, {
    openSockets: () => ({ serve() {}, close() {} }),
    listDirectories: () => machine.directories,
    listMounts: async () => {
      machine.queries++;
      return machine.containers;
    },
  });
  /** Runs the periodic check, and returns the warnings. */
  const check = async (times = 1) => {
    for (let done = 0; done < times; done++) await feature.tasks?.[0]?.run();
    return feature.warnings?.();
  };
  return { machine, listings, endpoints, check };
}

const unserved = [expect.stringContaining("weave discovery add shop")];

test("a host on which nothing has used discovery never asks a runtime", async () => {
  const { machine, endpoints, check } = launch();
  endpoints.advance();
  expect([await check(3), machine.queries]).toEqual([[], 0]);
});

test("a mount gets a warning before its network is served, and again after it has been removed", async () => {
  const { machine, listings, check } = launch();
  await check(3);
  // Docker creates the directory before it reports the container as running.
  machine.directories = ["shop"];
  await check();
  machine.containers = [proxy];
  expect(await check()).toEqual(unserved);
  listings.set(new Map([["shop", { network: undefined, isKnown: true, containers: [] }]]));
  expect([await check(0), await check(3)]).toEqual([[], []]);
  listings.set(new Map());
  expect(await check(3)).toEqual(unserved);
  machine.containers = [];
  expect(await check()).toEqual([]);
});

test("a leftover directory costs no queries until a container is attached", async () => {
  const { machine, endpoints, check } = launch();
  machine.directories = ["shop"];
  await check(3);
  machine.queries = 0;
  expect([await check(3), machine.queries]).toEqual([[], 0]);
  machine.containers = [proxy];
  endpoints.advance();
  expect(await check()).toEqual(unserved);
});
