/** The commands of Weave Net's users: one command on all hosts at once, or `weave launch` and later `weave connect`. */
import { expect, test } from "vitest";
import type { MembersView } from "../../api/members.ts";
import type { StatusView } from "../../api/status.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 3, containers: 0 });
const hosts = ["h1", "h2", "h3"];
const passwordFile = "/etc/weave/password";
const failure = (status: number, text: RegExp) => ({ status, stderr: expect.stringMatching(text) });
const addressOf = (host: string) => lab.view().hosts.find(({ name }) => name === host)?.address ?? "";
const meshOf = async (host: string) => (await lab.json<StatusView>(host, "status")).ipam.meshId;
const onAll = <T>(work: (host: string) => Promise<T>, some = hosts) => Promise.all(some.map(work));
const resetAll = () => onAll((host) => lab.ok(host, "weave", "reset", "--force"));
const awaitReady = (host: string) => lab.ok(host, "weave", "status", "--ready", "--wait", "60");
const statesOn = async (host: string) =>
  (await lab.json<MembersView>(host, "host", "ls")).members.map(({ name, state }) => `${name} ${state}`).toSorted();

test("between two meshes with invitations, connect fails and names invite and join", async () => {
  await lab.ok("h3", "weave", "reset");
  await lab.ok("h3", "weave", "launch");
  expect(await lab.exec("h3", "weave", "connect", addressOf("h1"))).toMatchObject(
    failure(5, /weave invite[\s\S]*weave join TOKEN/),
  );
});

test("a short password is refused with the command that makes a good one", async () => {
  await resetAll();
  await lab.ok("h1", "sh", "-c", `umask 077; echo twenty-one-characters >${passwordFile}`);
  const refused = await lab.exec("h1", "weave", "launch", "--password-file", passwordFile);
  expect(refused).toMatchObject(failure(2, /fewer than 22 characters/));
  await lab.ok("h1", "sh", "-c", /`(.*)`/.exec(refused.stderr)?.[1] ?? "false");
  const password = (await lab.ok("h1", "cat", passwordFile)).trim();
  await onAll((host) => lab.ok(host, "sh", "-c", `umask 077; echo ${password} >${passwordFile}`));
});

test("three hosts that start at once with one command form one mesh, with one admin and three names", async () => {
  const words = ["--password-file", passwordFile, "--name", "ubuntu", ...hosts.map(addressOf)];
  await onAll((host) => lab.ok(host, "weave", "launch", ...words));
  await onAll(awaitReady);
  expect(new Set(await onAll(meshOf)).size).toBe(1);
  const names = async () => (await statesOn("h1")).map((row) => row.split(" ")[0]).join();
  await until(async () => (await names()) === "ubuntu,ubuntu-2,ubuntu-3", { what: "three names" });
  expect((await statesOn("h1")).filter((row) => row.endsWith("admin"))).toHaveLength(1);
  // Each host names itself too, which is not a fault.
  expect(await lab.ok("h1", "weave", "status")).not.toContain("leads back");
  const [first] = await onAll(async (host) => (await lab.ok(host, "weave", "expose")).trim().split(/[\s/]/)[0] ?? "");
  await until(async () => (await lab.exec("h3", "ping", "-c1", "-W1", first ?? "")).status === 0, { what: "a ping" });
});

test("any host removes the founder, and says that this locks no host out", async () => {
  const { members } = await lab.json<MembersView>("h1", "host", "ls");
  const founder = members.find(({ state }) => state === "admin");
  const ids = await onAll(async (host) => (await lab.json<StatusView>(host, "status")).router.id);
  const [remover = "", other = ""] = hosts.filter((_, at) => ids[at] !== founder?.id);
  expect(await lab.exec(remover, "weave", "host", "rm", "--now", founder?.id ?? "")).toMatchObject(
    failure(0, /does not lock .* out/),
  );
  await until(async () => (await statesOn(other)).includes(`${founder?.name} ejected`), { what: "the ejection" });

  // A recovery phrase replaces the password.
  const { fingerprint } = await lab.json<{ fingerprint: string }>(remover, "recover", "--new");
  await lab.ok(other, "weave", "recover", "--accept", fingerprint);
  await lab.ok(other, "sh", "-c", `rm ${passwordFile}; weave stop && weave launch`);
  await awaitReady(other);
  expect(await lab.json<MembersView>(other, "host", "ls")).toMatchObject({ admission: "invitation", fingerprint });
  const { token } = await lab.json<{ token: string }>(remover, "invite");

  // The former password admits no host now, and the refused host can join without a reset.
  const late = hosts.find((host) => host !== remover && host !== other) ?? "";
  await lab.ok(late, "weave", "reset", "--force");
  // Members still dial its address. An unfinished connection like theirs must not hide the refusal.
  const dial = `until exec 3<>/dev/tcp/${addressOf(late)}/6783; do sleep 0.02; done; exec sleep 60`;
  const dialler = lab.start(other, "bash", "-c", dial);
  expect(await lab.exec(late, "weave", "launch", "--password-file", passwordFile, addressOf(remover))).toMatchObject(
    failure(5, /weave join TOKEN/),
  );
  await dialler.stop();
  await lab.ok(late, "weave", "join", token);
});

test("status names a missing host, and weave found ends the wait", async () => {
  await resetAll();
  const launch = (host: string) => lab.ok(host, "weave", "launch", "--open", "--name", host, ...hosts.map(addressOf));
  await onAll(launch, ["h1", "h2"]);
  const waiting = new RegExp(`waiting for ${addressOf("h3")}\\. .*weave found`);
  await until(async () => waiting.test((await lab.exec("h2", "weave", "status")).stdout), { what: "the missing host" });
  expect(await meshOf("h1")).toBeNull();
  await lab.ok("h2", "weave", "found");
  await launch("h3");
  await onAll(awaitReady);
  expect(await statesOn("h3")).toEqual(["h1 member", "h2 admin", "h3 member"]);
});

test("hosts that were launched alone join by connect, unless both had an address", async () => {
  await resetAll();
  await onAll((host) => lab.ok(host, "weave", "launch", "--open", "--name", host));
  await onAll((host) => lab.ok(host, "weave", "expose"), ["h1", "h3"]);
  await lab.ok("h1", "weave", "connect", addressOf("h2"));
  await lab.ok("h2", "weave", "expose");
  expect(await meshOf("h2")).toBe(await meshOf("h1"));
  expect(await lab.exec("h3", "weave", "connect", addressOf("h1"))).toMatchObject(failure(5, /on h3 .*weave reset/));
  expect(await statesOn("h1")).toEqual(["h1 admin", "h2 member"]);
});
