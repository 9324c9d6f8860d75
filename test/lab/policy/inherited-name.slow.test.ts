/** docs/guides/policy.md: a host that takes a name gets the restrictions of that name, but its access only after an approval. */

import { expect, test } from "vitest";
import { type Box, clusterPolicy, containerLab, networkPolicy, selecting, soon } from "../support/container-lab.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const { sh, says, pings } = lab;
const byName = (operator: string) => ({
  podSelector: { matchExpressions: [{ key: "weave.host", operator, values: ["h2", "nas"] }] },
});
const allowing = (app: string, operator: string) =>
  networkPolicy(`default/${app}`, { ...selecting(app), ingress: [{ from: [byName(operator)] }] });
const denying = (app: string, operator: string) =>
  clusterPolicy(app, {
    subject: { pods: selecting(app) },
    ingress: [{ action: "Deny", from: [{ pods: byName(operator) }] }],
  });
const policies = {
  "allow-in": allowing("allow-in", "In"),
  "allow-not-in": allowing("allow-not-in", "NotIn"),
  "deny-in": denying("deny-in", "In"),
  "deny-not-in": denying("deny-not-in", "NotIn"),
};
const trusted = ["open", "allow-in", "deny-not-in"];
const servers = new Map<string, Box>();
let client: Box;

async function reachedBy(sender: Box | string): Promise<readonly string[]> {
  const each = [...servers].map(async ([app, { address }]) => ((await pings(sender, address)) ? [app] : []));
  return (await Promise.all(each)).flat();
}

test("a new policy trusts the host that has the name", async () => {
  for (const app of ["open", ...Object.keys(policies)]) servers.set(app, await lab.attach("h1", `--label app=${app}`));
  client = await lab.attach("h2", "--label app=web");
  for (const policy of Object.values(policies)) await lab.apply(policy);
  await soon(() => reachedBy(client)).toEqual(trusted);
});

test("a host that is renamed to a trusted name gains nothing", async () => {
  expect(await sh("h1", "weave host rename h2 nas 2>&1")).toContain("weave host trust nas");
  await lab.settled();
  await soon(() => reachedBy(client)).toEqual(["open"]);
});

test("creating the policies again does not approve the first holder of a name", async () => {
  await sh("h1", "weave policy rm default/allow-in && weave policy rm --cluster deny-not-in");
  for (const policy of Object.values(policies)) await lab.apply(policy);
  expect(await says("h1", "weave status")).toContain("weave host trust nas");
  await soon(() => reachedBy(client)).toEqual(["open"]);
});

test("a new machine under the old name gains nothing, even if the policies are created again", async () => {
  await sh("h2", "weave reset --force");
  await sh("h1", "weave host rm nas");
  const { token } = await lab.client("h1").call("POST /v1/members/invitations", {});
  await sh("h2", `weave join --name h2 ${token}`);
  client = await lab.attach("h2", "--label app=web");
  await sh("h1", "weave policy rm default/allow-in && weave policy rm --cluster deny-not-in");
  for (const policy of Object.values(policies)) await lab.apply(policy);
  await lab.settled();
  for (const sender of [client, "h2"]) await soon(() => reachedBy(sender)).toEqual(["open"]);
  expect(await says("h1", "weave status")).toContain("weave host trust h2");
  const explain = (from: Box) =>
    says("h1", `weave policy explain ${from.address} ${servers.get("allow-in")!.address}:80`);
  expect(await explain(client)).toContain("weave host trust h2");
  expect(await explain(servers.get("open")!)).not.toContain("weave host trust");
});

test("only an admin's approval gives it the access", async () => {
  expect(await says("h2", "weave host trust h2")).toContain("not an admin");
  await sh("h1", "weave host trust h2");
  await soon(() => reachedBy(client)).toEqual(trusted);
  expect(await says("h1", "weave status")).not.toContain("weave host trust");
});
