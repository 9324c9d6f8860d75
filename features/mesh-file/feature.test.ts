/** The router's side of mesh files, when commands are repeated and hosts' names are reused. */
import { expect, test } from "vitest";
import { utf8Encode } from "../../base/bytes.ts";
import type { PeerKey } from "../../base/host-id.ts";
import type { SettingsOutput } from "../../gossip/survey/survey-types.ts";
import { trustedKeys } from "../policy/objects/trusted-keys.ts";
import { home, laptop, office, TestMesh } from "../testing/test-mesh.ts";
import { MeshFileFeature } from "./feature.ts";
import type { SettingsDeps } from "./present-settings.ts";

function admin() {
  const mesh = new TestMesh();
  const context = mesh.launch(home);
  const hosts = [{ peer: office, name: "vps", state: "member" }];
  const asked: PeerKey[] = [];
  const watchers: ((output: SettingsOutput) => void)[] = [];
  const { handlers } = new MeshFileFeature({
    ...context,
    isAdmin: () => true,
    members: () => ({ hosts }),
    present: () => new Set([office]),
    survey: { send: ({ host }: { host: PeerKey }) => asked.push(host), watch: watchers.push.bind(watchers) },
  } as unknown as SettingsDeps);
  return {
    mesh,
    hosts,
    asked,
    trusted: () =>
      trustedKeys
        .on(context)
        .all()
        .map(([{ host, id }]) => [host, id]),
    trust: async (key: PeerKey, name: string) =>
      handlers["PUT /v1/settings/trusted"]?.({ key, name }, undefined as never),
    fetchRoutes: async () => {
      const answers = await handlers["GET /v1/settings/hosts"]?.({} as never, undefined as never);
      return answers?.map(({ settings }) => settings?.acceptedRoutes);
    },
    answer: (route: string) => {
      const settings = { exposed: [], routes: [], acceptedRoutes: [route], names: [], published: [], discovery: [] };
      for (const received of watchers)
        received({ kind: "settings-received", host: office, settings: utf8Encode(JSON.stringify(settings)) });
    },
  };
}

test("a key can be trusted again, but not after another host has taken the name, and does not pass to that host", async () => {
  const { hosts, trust, trusted } = admin();
  expect([await trust(office, "vps"), await trust(office, "vps")]).toEqual([{ changed: true }, { changed: false }]);
  hosts.splice(0, 1, { peer: office, name: "vps", state: "removed" }, { peer: laptop, name: "vps", state: "member" });
  await expect(trust(office, "vps")).rejects.toMatchObject({ code: "PEER_UNKNOWN" });
  expect(trusted()).toEqual([[office, "vps"]]);
  expect(await trust(laptop, "vps")).toEqual({ changed: true });
});

test("each of two commands gets an answer to its own question, and a repeated answer is not kept for a third", async () => {
  const { mesh, asked, fetchRoutes, answer } = admin();
  const commands = Promise.all([fetchRoutes(), fetchRoutes()]);
  for (const route of ["192.0.2.0/24", "198.51.100.0/24"]) {
    await mesh.pass(0);
    answer(route);
    answer(route);
  }
  expect(await commands).toEqual([[["192.0.2.0/24"]], [["198.51.100.0/24"]]]);
  const third = fetchRoutes();
  await mesh.pass(12_000);
  expect(await third).toEqual([undefined]);
  // A silent host is asked three times.
  expect(asked).toHaveLength(1 + 1 + 3);
});
