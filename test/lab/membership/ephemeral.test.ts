/** docs/guides/members.md: a second admin honours a token for many hosts, and an ephemeral host leaves at power-off and returns. */

import { expect, test } from "vitest";
import { processesOf } from "../../../weave-cli/lab/host-process.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { eventually, stepsOn, underlayOf } from "../support/steps.ts";

const lab = meshLab({ hosts: 3, bare: {} });
const { weave, invite, membersOn, statusOf, sh } = stepsOn(lab);

const placesTaken = async () => (await lab.client("h2").call("GET /v1/members")).invitations.map(({ used }) => used);
const owners = async () =>
  (await statusOf("h2")).ipam.owners.flatMap(({ name, addresses }) => (addresses > 0 ? [name] : [])).toSorted();

async function endRouter(signal: NodeJS.Signals): Promise<void> {
  const routers = async () => processesOf(hostNamed(await readLab(lab.name), "h3"), "router");
  for (const { pid } of await routers()) process.kill(pid, signal);
  await eventually(routers).toEqual([]);
}

test("while the token's issuer is off, a host joins, stays through a restart, leaves at power-off and returns", async () => {
  await weave("h1", "launch", "--name=h1");
  await weave("h2", "join", "--name=h2", await invite("h1"));
  const phrase = await sh("h1", "cat /var/lib/weave/recovery-phrase");
  await lab.client("h2").call("POST /v1/members/recover", { phrase: phrase.trim(), dismiss: [] });
  await lab.client("h2").call("POST /v1/expose", {});
  const token = await invite("h1", "--uses=5", "--ephemeral", `--address=${underlayOf("h2")}`);
  await lab.settled("h1", "h2");
  expect(await placesTaken()).toEqual([0]);
  await weave("h1", "stop");

  await weave("h3", "join", "--name=h3", token);
  await lab.client("h3").call("POST /v1/expose", {});
  await lab.settled("h2", "h3");
  expect(await owners()).toEqual(["h1", "h2", "h3"]);
  await endRouter("SIGTERM");
  expect(await membersOn("h2")).toBe("h1 admin, h2 admin, h3 member");

  await weave("h3", "launch");
  await weave("h3", "status", "--ready", "--wait", "60s");
  await endRouter("SIGPWR");
  await eventually(() => membersOn("h2")).toBe("h1 admin, h2 admin");
  expect([await placesTaken(), await owners()]).toEqual([[0], ["h1", "h2"]]);

  await weave("h3", "launch");
  await lab.settled("h2", "h3");
  expect(await membersOn("h2")).toBe("h1 admin, h2 admin, h3 member");
  await eventually(owners).toEqual(["h1", "h2", "h3"]);
}, 240_000);
