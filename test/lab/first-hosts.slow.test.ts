/** The README's commands without any flag, on hosts that have no default route. */
import { expect, test } from "vitest";
import { meshLab } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2, containers: 0 });

test("a host joins with the token alone, is not ready before, and later needs no token", async () => {
  for (const host of ["h2", "h1"]) await lab.ok(host, "weave", "reset", "--force");
  await lab.ok("h1", "weave", "launch");
  const { token } = await lab.json<{ token: string }>("h1", "invite");
  await lab.lab("cut", "h1", "h2");
  expect(await lab.exec("h2", "weave", "join", "/no/token")).toMatchObject({ status: 2 });
  // A token in the place of a peer is recognized.
  const waited = await lab.exec("h2", "weave", "launch", token);
  expect(waited).toMatchObject({ status: 6, stderr: expect.stringContaining("weave connect ADDRESS") });
  // Its router runs, but it must not be reported as ready.
  const again = await lab.exec("h2", "weave", "launch");
  expect(again).toMatchObject({ status: 5, stderr: expect.stringContaining("has not joined") });
  const launched = await lab.ok("h2", "sh", "-c", "grep -rs weave-Ci /etc/weave /run/weave; weave stop; weave launch");
  expect(launched).not.toContain(token);
  expect(launched).toContain("h2 is running");
  const early = await lab.exec("h2", "weave", "status", "--ready");
  expect(early.stdout + early.stderr).toContain("has not joined its mesh yet");
  await lab.lab("heal", "h1", "h2");
  await lab.ok("h2", "weave", "status", "--ready", "--wait", "60");

  // h2 owns no addresses of this subnet, so it must reach h1 for this.
  expect(await lab.ok("h2", "weave", "expose", "net:10.33.0.0/24")).toMatch(/^10\./);
});

test("the admin is reset only by force; after a refused token the right one works at once, also of another mesh", async () => {
  const invite = () => lab.json<{ token: string; id: string }>("h1", "invite");
  const failure = (status: number, text: string) => ({ status, stderr: expect.stringContaining(text) });
  const { token, id } = await invite();
  await lab.ok("h1", "weave", "invite", "--cancel", id);
  expect(await lab.json("h2", "join", token)).toMatchObject({ changed: false });
  await lab.ok("h2", "weave", "reset");
  expect(await lab.exec("h2", "weave", "join", "--name=office", token)).toMatchObject(failure(5, "cancelled"));

  expect(await lab.exec("h1", "weave", "reset")).toMatchObject(failure(5, "the only admin"));
  expect(await lab.ok("h1", "weave", "reset", "--force")).toContain("weave recover");
  await lab.ok("h1", "weave", "launch");
  expect(await lab.ok("h2", "weave", "join", (await invite()).token)).toMatch(
    /^office is ready.*\n.*not start at boot/,
  );
});
