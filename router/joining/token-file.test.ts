/** Launches that are repeated with a token. */
import { expect, test } from "vitest";
import { tokenFileFeature } from "./token-file.ts";

const token = "/run/weave/token";

function machine() {
  const host = { files: new Set<string>(), targets: [] as readonly string[], isDiskFull: false };
  async function launch(file: string, target: string, isMember: boolean) {
    host.files.add(file);
    const config = { join: { secret: Uint8Array.of(1) }, joinSetting: { value: file }, targets: [target] } as never;
    const feature = tokenFileFeature(
      {
        config,
        paths: { token },
        isMember: () => isMember,
        async request(body) {
          if (host.isDiskFull) throw new Error("full");
          if (body.kind === "connect") host.targets = [...(body.replace ? [] : host.targets), ...body.targets];
        },
        report: () => {},
      },
      { exists: (name) => host.files.has(name), remove: (name) => void host.files.delete(name) },
    );
    await feature.begin?.();
    return feature.warnings?.();
  }
  return { host, launch };
}

test("a second token replaces the addresses of a refused one, and a member ignores those of a third", async () => {
  const { host, launch } = machine();
  for (const [target, isMember, stored] of [
    ["first", false, "first"],
    ["second", false, "second"],
    ["third", true, "second"],
  ] as const) {
    expect(await launch(token, target, isMember)).toEqual([]);
    expect(host).toMatchObject({ files: new Set(), targets: [stored] });
  }
});

test("the token stays until a launch has stored its addresses", async () => {
  const { host, launch } = machine();
  for (const isDiskFull of [true, false]) {
    host.isDiskFull = isDiskFull;
    await launch(token, "first", false);
    expect(host.files.has(token)).toBe(isDiskFull);
  }
});

test("a user's own token file stays, and each launch of the member warns about it", async () => {
  const { launch } = machine();
  for (let time = 0; time < 2; time++)
    expect(await launch("/root/token", "first", true)).toEqual([expect.stringContaining("still in /root/token")]);
});
