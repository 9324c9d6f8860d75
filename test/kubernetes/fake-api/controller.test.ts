/** The controller with an API server and without a router: its Secret, the routers' token, and the Lease. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, test, vi } from "vitest";
import { WeaveClient } from "../../../api/client.ts";
import type { PeerKey } from "../../../base/host-id.ts";
import { ApiServer } from "../../../kube/api-server.ts";
import { ClusterController } from "../../../kube/controller/controller.ts";
import { ControllerLease } from "../../../kube/controller/lease.ts";
import { readSecret } from "../../../kube/controller/secret.ts";
import { meshIdOf } from "../../../kube/enrolment.ts";
import { formatToken, parseToken } from "../../../mesh/members/invitation.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";

const configMap = "/api/v1/namespaces/weave/configmaps/weave-mesh";
let api: TestApiServer;
let server: ApiServer;
let directory: string;
let controller: ClusterController;
let running: Promise<void> | undefined;
/** As JSON. */
let events: string[];
let now: number;

beforeEach(async () => {
  api = await startApiServer();
  directory = mkdtempSync(join(tmpdir(), "weave-controller-"));
  api.store.create("/api/v1/namespaces/weave/configmaps", { metadata: { name: "weave-mesh" } });
  server = new ApiServer({ url: api.url, authority: undefined, token: () => undefined });
  api.store.create("/apis/coordination.k8s.io/v1/namespaces/weave/leases", { metadata: { name: "weave-controller" } });
  events = [];
  now = 0;
  controller = new ClusterController({
    server,
    secret: () => readSecret(join(directory, "secret")),
    router: new WeaveClient({ socket: join(directory, "no-router") }),
    namespace: "weave",
    reclaimAfterMs: 0,
    now: () => now,
    report: (event) => events.push(JSON.stringify(event)),
  });
});

afterEach(async () => {
  controller.end();
  await running;
  await api.close();
  rmSync(directory, { recursive: true });
});

function storeSecret(text: string) {
  writeFileSync(join(directory, "secret"), text);
  return readSecret(join(directory, "secret"));
}

const reported = (text: string, times = 1) =>
  vi.waitUntil(() => events.filter((one) => one.includes(text)).length >= times, { timeout: 20_000 });
const published = () => (api.store.get(configMap)["data"] as { readonly join?: string } | undefined)?.join;
const longWait = { timeout: 20_000 };

test("routers get a token without its secret, and neither a short Secret nor a damaged token founds a mesh", () => {
  const forHost = {
    recoveryKey: "a".repeat(64) as PeerKey,
    secret: new Uint8Array(16).fill(1),
    addresses: ["h1:6783"],
  };
  const token = { ...forHost, range: { address: 0x0a200000, prefixLength: 12 } };
  expect(parseToken(storeSecret(formatToken(token)).forRouters)).toEqual({ ...token, secret: new Uint8Array(0) });
  expect(() => storeSecret(`short${" ".repeat(32)}`)).toThrow("at least 32 random characters");
  for (const text of [formatToken(token).slice(0, 60), formatToken(forHost), `join=${formatToken(token)}`])
    expect(() => storeSecret(text)).toThrow("weave invite --cluster");
});

test("while the Secret is lost or another one, routers keep their mesh and the log says what to do", async () => {
  const { recoveryKey, forRouters } = storeSecret("x".repeat(32));
  const annotations = { "weave/mesh-id": meshIdOf(recoveryKey) };
  api.store.create("/api/v1/nodes", { metadata: { name: "a", annotations } });
  rmSync(join(directory, "secret"));
  running = controller.run();
  await reported("Restore the Secret");
  storeSecret("y".repeat(32));
  await reported("the routers on a belong to a different mesh than the Secret. Restore the Secret");
  expect(published()).toBe("");
  storeSecret("x".repeat(32));
  await expect.poll(published, longWait).toBe(forRouters);
});

test("it fills the ConfigMap again, and corrects it while no Node has a mesh", async () => {
  const { forRouters } = storeSecret("x".repeat(32));
  running = controller.run();
  await expect.poll(published, longWait).toBe(forRouters);
  api.store.replace(configMap, { metadata: { name: "weave-mesh" } });
  await expect.poll(published, longWait).toBe(forRouters);
  const corrected = storeSecret("y".repeat(32));
  await expect.poll(published, longWait).toBe(corrected.forRouters);
});

test("it stops acting while it cannot renew the Lease", async () => {
  running = controller.run();
  await reported("lease-taken");
  api.setAway(true);
  now += 20_000;
  await reported("lease-lost");
  api.setAway(false);
  await reported("lease-taken", 2);
});

test("the Lease has one holder, and passes on when it expired or was released", async () => {
  const leases = [0, 1].map(() => new ControllerLease(server, "weave", () => now));
  await Promise.allSettled(leases.map((lease) => lease.claim()));
  const [first, second] = (leases[0]?.term ? leases : leases.toReversed()) as [ControllerLease, ControllerLease];
  const holdersAfter = async (lease: ControllerLease, at: number) => {
    now = at;
    await lease.claim();
    return [first, second].map(({ term }) => term !== undefined);
  };
  const { term } = first;
  expect(await holdersAfter(second, 0)).toEqual([true, false]);
  await holdersAfter(first, 10_000);
  expect(first.term).toBe(term);
  await holdersAfter(second, 10_000);
  expect(await holdersAfter(second, 39_999)).toEqual([false, false]);
  expect(await holdersAfter(second, 40_000)).toEqual([false, true]);
  await second.release();
  expect(await holdersAfter(first, 40_000)).toEqual([true, false]);
  expect(first.term).not.toBe(term);
});
