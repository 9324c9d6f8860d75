/**
 * A closed mesh of three hosts: a new host joins with an invitation of its own, is ejected, and then tries to return in every
 * way that it has.
 */
import { expect, test } from "vitest";
import type { InvitationView, MembersView } from "../../api/members.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 4, encrypt: true });
const membersOf = (host: string) => lab.json<MembersView>(host, "status", "members");
const stateOf = async (host: string, about: string) =>
  (await membersOf(host)).members.find(({ nickname }) => nickname === about)?.state;
const pings = async (from: string, to: string) =>
  (await lab.exec(from, "ping", "-c1", "-W1", lab.address(to))).status === 0;

test("h1 is the admin, and all hosts know the same members", async () => {
  for (const host of ["h1", "h2", "h3", "h4"]) {
    const { mesh, admin, members } = await membersOf(host);
    expect([mesh, admin]).toEqual(["closed", host === "h1"]);
    expect(members.map(({ nickname, state }) => `${nickname} ${state}`)).toEqual([
      "h1 admin",
      "h2 member",
      "h3 member",
      "h4 member",
    ]);
  }
});

test("only an admin invites; a token for one host admits one host, through a member that is no admin", async () => {
  const refused = await lab.exec("h2", "weave", "invite");
  expect(refused.stderr).toContain("run the command on h1");
  await lab.ok("h4", "weave", "reset");
  const { token } = await lab.json<InvitationView & { token: string }>("h1", "invite", "--address=10.99.0.2");
  await lab.ok("h4", "weave", "launch", "--nickname=h4", `--join=${token}`);
  await until(async () => (await stateOf("h3", "h4")) === "member", { what: "h4 to be a member again" });
  expect(await stateOf("h4", "h1")).toBe("admin");
  expect((await membersOf("h1")).invitations.filter(({ reusable }) => !reusable)).toEqual([]);
});

test("an ejected host is refused within seconds, also after a restart, and other hosts do not notice", async () => {
  const since = performance.now();
  await lab.ok("h1", "weave", "eject", "h3");
  await until(
    async () => !(await lab.client("h2").call("GET /v1/status")).peers.some(({ nickname }) => nickname === "h3"),
    {
      what: "h2 to forget h3",
      everyMs: 50,
    },
  );
  console.info(`h2 refused h3 ${Math.round(performance.now() - since)} ms after the ejection`);
  await until(async () => !(await pings("h1c1", "h3c1")), { what: "h1c1 to lose h3c1" });
  await lab.ok("h1c1", "ping", "-c1", "-W5", lab.address("h2c1"));
  await lab.lab("kill", "h3");
  await lab.lab("start", "h3");
  await until(async () => (await stateOf("h3", "h3")) === "ejected", { what: "h3 to know that it was ejected" });
  expect(await pings("h3c1", "h2c1")).toBe(false);
  expect(await stateOf("h2", "h3")).toBe("ejected");
});

test("the ejection can be taken back", async () => {
  await lab.ok("h1", "weave", "eject", "--undo", "h3");
  await until(() => pings("h3c1", "h2c1"), { what: "h3's containers to reach h2's" });
});
