/** All ways to make a mesh of empty hosts: the README's commands, and those of Weave Net's users, with a password or with `--open`. */

import { setTimeout as sleep } from "node:timers/promises";
import { describe, expect, test } from "vitest";
import type { MembersView } from "../../../api/members.ts";
import { formatToken, parseToken } from "../../../mesh/members/invitation.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { follow } from "../support/remedy.ts";
import { eventually, failure, stepsOn, underlayOf } from "../support/steps.ts";

const lab = meshLab({ hosts: 3, bare: {} });
const { weave, tries, sh, invite, reaches, statusOf, connectionOf } = stepsOn(lab);
const hosts = ["h1", "h2", "h3"];
const passwordFile = "/etc/weave/password";
const meshOf = async (host: string) => (await statusOf(host)).ipam.meshId;
const onAll = <T>(work: (host: string) => Promise<T>, some = hosts) => Promise.all(some.map(work));
const resetAll = () => onAll((host) => weave(host, "reset", "--force"));
const awaitReady = (host: string) => weave(host, "status", "--ready", "--wait", "60s");
const statesOn = async (host: string) =>
  (await lab.client(host).call("GET /v1/members")).members.map(({ name, state }) => `${name} ${state}`).toSorted();

describe("with invitations", () => {
  test("a host joins with the token alone, is not ready before, and later needs no token", async () => {
    await weave("h1", "launch");
    const token = await invite("h1");
    await lab.lab("cut", "h1", "h2");
    expect(await tries("h2", "join", "/no/token")).toMatchObject({ status: 2 });
    // A token in the place of a peer is recognized.
    const waited = await tries("h2", "launch", token);
    expect(waited).toMatchObject({ status: 6, stderr: expect.stringContaining("weave connect ADDRESS") });
    // Its router runs, but it must not be reported as ready.
    const again = await tries("h2", "launch");
    expect(again).toMatchObject({ status: 5, stderr: expect.stringContaining("has not joined") });
    const launched = await lab.ok(
      "h2",
      "sh",
      "-c",
      "grep -rs weave-Ci /etc/weave /run/weave; weave stop; weave launch",
    );
    expect(launched).not.toContain(token);
    expect(launched).toContain("h2 is running");
    const early = await tries("h2", "status", "--ready");
    expect(early.stdout + early.stderr).toContain("has not joined its mesh yet");
    await lab.lab("heal", "h1", "h2");
    await weave("h2", "status", "--ready", "--wait", "60s");

    // h2 owns no addresses of this subnet, so it must reach h1 for this.
    expect(await weave("h2", "expose", "net:10.33.0.0/24")).toMatch(/^10\./);
  });

  test("the admin is reset only by force; after a refused token the right one works at once, also of another mesh", async () => {
    const { token, id } = await lab.json<{ token: string; id: string }>("h1", "invite");
    expect(await weave("h1", "invite", "ls")).toMatch(new RegExp(`^${id} +h1 +0 of 1 `, "m"));
    expect(await weave("h1", "host", "ls")).not.toContain(id);
    // An unknown id fails the command, but the other invitations are still cancelled.
    expect(await tries("h1", "invite", "rm", "0123456789ab", id)).toMatchObject(failure(4, "0123456789ab"));
    expect(await weave("h1", "invite", "ls")).not.toContain(id);
    expect(await lab.json("h2", "join", token)).toMatchObject({ changed: false });
    await weave("h2", "reset");
    expect(await tries("h2", "join", "--name=office", token)).toMatchObject(failure(5, "has expired, was removed"));

    expect(await tries("h1", "reset")).toMatchObject(failure(5, "the only admin"));
    expect(await weave("h1", "reset", "--force")).toContain("weave admin add");
    await weave("h1", "launch");
    expect(await weave("h2", "join", await invite("h1"))).toMatch(/^office is ready.*\n.*not start at boot/);
    // The token has addresses of both families.
    expect((await statusOf("h2")).targets.some(({ target }) => target.startsWith("["))).toBe(true);
    await expect.poll(() => connectionOf("h2", "h1")).toHaveProperty("remote", `${underlayOf("h1")}:6783`);
  });

  test("between two meshes with invitations, connect fails and names invite and join", async () => {
    await weave("h3", "launch");
    expect(await tries("h3", "connect", underlayOf("h1"))).toMatchObject(
      failure(5, /weave invite[\s\S]*weave join TOKEN/),
    );
  });

  test("a launch refuses the default range only for a new mesh, and a joining host judges the mesh's range", async () => {
    await resetAll();
    await sh("h2", "ip route add 10.36.0.0/16 dev eth0; ip route add 172.30.9.0/24 dev eth0");
    await sh("h1", "weave launch --ipalloc-range 172.30.0.0/16");
    await expect(sh("h2", "weave launch")).rejects.toThrow(/default range .* overlaps .* 10.36.0.0/);
    await expect(sh("h2", "weave launch --ipalloc-range 240.0.0.0/7")).rejects.toThrow("from /8 to /29");
    await sh("h2", `${/weave join \S+/.exec(await sh("h1", "weave invite"))?.[0]}`);
    const status = () => sh("h2", "weave status");
    await expect.poll(status, { timeout: 30_000 }).toMatch(/172.30.0.0.16 overlaps .* 172.30.9.0/);
    expect(await status()).not.toContain("10.36.0.0");
    await sh("h2", "ip route del 10.36.0.0/16; ip route del 172.30.9.0/24");
  });

  test("a provider's route around the range is a hint, until the user confirms the range", async () => {
    await resetAll();
    const addRoute = "ip route add 10.0.0.0/8 via 10.99.0.3";
    const notice = /10.32.0.0.13 overlaps the route to 10.0.0.0.8 on eth0/;
    const findings = () => sh("h1", "weave doctor || true");
    await Promise.all(["h1", "h2"].map((host) => sh(host, addRoute)));
    expect(await sh("h1", "weave launch 2>&1")).toMatch(notice);
    expect(await sh("h2", `${/weave join \S+/.exec(await sh("h1", "weave invite"))?.[0]} 2>&1`)).toMatch(notice);
    for (const host of ["h1", "h2"]) expect(await sh(host, "weave status")).not.toContain("10.0.0.0/8");
    const confirmation = /^hint +range .*\n.*(weave set \S+ \S+)$/m.exec(await findings())?.[1];
    await sh("h1", confirmation ?? "false");
    expect(await findings()).not.toContain("10.0.0.0/8");
    await sh("h1", "ip address add 10.33.0.1/32 dev eth0");
    expect(await findings()).toMatch(/^FAIL +range .* the address 10.33.0.1.32 on eth0$/m);
    await sh("h1", "ip address del 10.33.0.1/32 dev eth0");
    await Promise.all(["h1", "h2"].map((host) => sh(host, "ip route del 10.0.0.0/8")));
  });
});

describe("after a mistake", () => {
  test("a launch as a Kubernetes node outside a pod stores nothing", async () => {
    await resetAll();
    const snapshot = () => sh("h1", "ls -A /var/lib/weave; ip -brief link");
    const before = await snapshot();
    expect(await tries("h1", "launch", "--kubernetes=primary")).toMatchObject(
      failure(2, "not running in a Kubernetes pod"),
    );
    expect(await snapshot()).toBe(before);
    await weave("h1", "launch");
  });

  test("a token that all its addresses refuse is called wrong, but one address of another mesh does no harm", async () => {
    await weave("h3", "launch");
    const token = parseToken(await invite("h1"))!;
    const { addresses } = parseToken(await invite("h3"))!;
    expect(addresses.length).toBeGreaterThan(1);
    const refused = await tries("h2", "join", formatToken({ ...token, addresses }));
    expect(refused).toMatchObject(failure(5, /the token was rejected at .*10.99.0.3:6783.*weave invite/));
    expect(refused.stderr).not.toMatch(/firewall|NAT|HTTPS/);

    await lab.lab("cut", "h1", "h2");
    const mixed = formatToken({ ...token, addresses: ["h3", "h1"].map((host) => `${underlayOf(host)}:6783`) });
    const joining = lab.start("h2", "weave", "join", mixed);
    const dialsAdmin = async () =>
      (await statusOf("h2").catch(() => undefined))?.connections.some(({ remote }) =>
        remote.startsWith(underlayOf("h1")),
      ) === true;
    await until(dialsAdmin, { what: "h2 to dial h1" });
    // Longer than a join waits when all addresses refuse the token.
    await sleep(4_000);
    await lab.lab("heal", "h1", "h2");
    expect(await joining.ended, joining.stderr()).toBe(0);
  });

  test("the launch of an ejected host fails, and host rm speaks of addresses only if the host has some", async () => {
    const isOwner = async () =>
      (await statusOf("h1")).ipam.owners.some(({ name, addresses }) => name === "h2" && addresses > 0);
    await weave("h2", "expose");
    await lab.settled("h1", "h2");
    expect(await isOwner()).toBe(true);
    expect(await weave("h1", "host", "rm", "h2")).toContain("The addresses will be returned");
    await eventually(async () => (await statusOf("h2")).router.excluded).toContain("removed this host");
    await weave("h2", "stop");
    expect(await tries("h2", "launch")).toMatchObject({ ...failure(5, "h1 removed this host"), stdout: "" });

    await weave("h2", "stop");
    await weave("h1", "host", "rm", "--now", "h2");
    await eventually(isOwner).toBe(false);
    await weave("h1", "host", "readmit", "h2");
    expect(await weave("h1", "host", "rm", "h2")).toMatch(
      /^removed h2\. If this was a mistake: weave host readmit h2\nenforced on /,
    );
  });
});

describe("with a password", () => {
  test("a short password is refused with the command that makes a good one", async () => {
    await resetAll();
    await lab.ok("h1", "sh", "-c", `umask 077; echo twenty-one-characters >${passwordFile}`);
    const refused = await tries("h1", "launch", "--password-file", passwordFile);
    expect(refused).toMatchObject(failure(2, /at least 22 characters/));
    await lab.ok("h1", "sh", "-c", /`(.*)`/.exec(refused.stderr)?.[1] ?? "false");
    const password = (await lab.ok("h1", "cat", passwordFile)).trim();
    await onAll((host) => lab.ok(host, "sh", "-c", `umask 077; echo ${password} >${passwordFile}`));
  });

  test("three hosts that start at once with one command form one mesh, with one admin and three names", async () => {
    const words = ["--password-file", passwordFile, "--name", "ubuntu", ...hosts.map(underlayOf)];
    await onAll((host) => weave(host, "launch", ...words));
    await onAll(awaitReady);
    expect(new Set(await onAll(meshOf)).size).toBe(1);
    const names = async () => (await statesOn("h1")).map((row) => row.split(" ")[0]).join();
    await until(async () => (await names()) === "ubuntu,ubuntu-2,ubuntu-3", { what: "three names" });
    expect((await statesOn("h1")).filter((row) => row.endsWith("admin"))).toHaveLength(1);
    // Each host names itself too, which is not a fault.
    expect(await weave("h1", "status")).not.toContain("points back");
    const [first] = await onAll(async (host) => (await weave(host, "expose")).trim().split(/[\s/]/)[0] ?? "");
    await reaches("h3", first ?? "");
  });

  test("any host removes the founder, and says that this locks no host out", async () => {
    const { members } = await lab.json<MembersView>("h1", "host", "ls");
    const founder = members.find(({ state }) => state === "admin");
    const ids = await onAll(async (host) => (await statusOf(host)).router.id);
    const [remover = "", other = ""] = hosts.filter((_, at) => ids[at] !== founder?.id);
    expect(await lab.exec(remover, "weave", "host", "rm", "--now", founder?.id ?? "")).toMatchObject(
      failure(0, /does not lock .* out/),
    );
    await lab.settled(remover, other);
    expect(await statesOn(other)).toContain(`${founder?.name} removed`);

    // A recovery phrase replaces the password.
    const { fingerprint } = await lab.json<{ fingerprint: string }>(remover, "admin", "rotate");
    await lab.ok(other, "weave", "admin", "trust", fingerprint);
    await lab.ok(other, "sh", "-c", `rm ${passwordFile}; weave stop && weave launch`);
    await awaitReady(other);
    expect(await lab.json<MembersView>(other, "host", "ls")).toMatchObject({ admission: "invitation", fingerprint });
    const token = await invite(remover);

    // The former password admits no host now, and the refused host can join without a reset.
    const late = hosts.find((host) => host !== remover && host !== other) ?? "";
    await lab.ok(late, "weave", "reset", "--force");
    // Members still dial its address. An unfinished connection like theirs must not hide the refusal.
    const dial = `until exec 3<>/dev/tcp/${underlayOf(late)}/6783; do sleep 0.02; done; exec sleep 60`;
    const dialler = lab.start(other, "bash", "-c", dial);
    expect(await lab.exec(late, "weave", "launch", "--password-file", passwordFile, underlayOf(remover))).toMatchObject(
      failure(5, /weave join TOKEN/),
    );
    await dialler.stop();
    await lab.ok(late, "weave", "join", token);
  });
});

describe("with --open", () => {
  test("status names a missing host, and weave bootstrap ends the wait", async () => {
    await resetAll();
    const launch = (host: string) => weave(host, "launch", "--open", "--name", host, ...hosts.map(underlayOf));
    await onAll(launch, ["h1", "h2"]);
    const waiting = new RegExp(`waiting for ${underlayOf("h3")}\\. .*weave bootstrap`);
    await until(async () => waiting.test((await tries("h2", "status")).stdout), { what: "the missing host" });
    expect(await meshOf("h1")).toBeNull();
    await weave("h2", "bootstrap");
    await launch("h3");
    await onAll(awaitReady);
    expect(await statesOn("h3")).toEqual(["h1 member", "h2 admin", "h3 member"]);
  });

  test("hosts that were launched alone join by connect, unless both had an address", async () => {
    await resetAll();
    await onAll((host) => weave(host, "launch", "--open", "--name", host));
    await onAll((host) => weave(host, "expose"), ["h1", "h3"]);
    await weave("h1", "connect", underlayOf("h2"));
    await weave("h2", "expose");
    expect(await meshOf("h2")).toBe(await meshOf("h1"));
    expect(await tries("h3", "connect", underlayOf("h1"))).toMatchObject(failure(5, /smaller mesh, run weave reset/));
    expect(await statesOn("h1")).toEqual(["h1 admin", "h2 member"]);
  });

  test("both ends name the other mesh, and the commands of the advice make one of the two", async () => {
    const othersOf = async (host: string) => (await statusOf(host)).ipam.otherMeshes;
    await eventually(() => othersOf("h1")).toMatchObject([
      { meshId: await meshOf("h3"), hosts: [expect.stringContaining("h3")] },
    ]);
    await eventually(() => othersOf("h3")).toMatchObject([
      { meshId: await meshOf("h1"), hosts: [expect.stringContaining("h1")] },
    ]);
    for (const host of ["h1", "h3"]) expect(await weave(host, "status")).toContain("To merge them: on each host");
    await follow(lab, "h3", (await othersOf("h1"))[0]?.advice ?? "", { ADDRESS: underlayOf("h1") });
    await eventually(() => meshOf("h3")).toBe(await meshOf("h1"));
    await eventually(() => othersOf("h1")).toEqual([]);
    await weave("h3", "expose");
    await reaches("h3", await lab.hostAddress("h1"));
  });

  test("a host that left is not dialled at the address that the mesh shared", async () => {
    await weave("h3", "reset", "--force");
    await eventually(async () => JSON.stringify((await statusOf("h2")).targets)).not.toContain(underlayOf("h3"));
  });

  test("hosts with different ranges refuse each other before there is a ring", async () => {
    await resetAll();
    await weave("h1", "launch", "--open", "--ipalloc-range=10.36.0.0/16");
    expect((await tries("h2", "launch", "--open", "--ipalloc-range=10.37.0.0/16", underlayOf("h1"))).status).toBe(5);
    for (const host of ["h1", "h2"])
      await eventually(() => weave(host, "status", "connections")).toContain("(other-range)");
  });
});

describe("hosts find each other at new addresses, after a restart without flags", () => {
  const moveTo = (address: string) => `ip address flush dev eth0; ip address add ${address}/16 dev eth0`;

  async function targetsOfH2(): Promise<string> {
    await lab.settled("h1", "h2");
    return weave("h2", "status", "targets");
  }

  async function restartAt(first: string, second: string): Promise<void> {
    await Promise.all([sh("h1", `weave stop; ${moveTo(first)}`), sh("h2", `weave stop; ${moveTo(second)}`)]);
    await Promise.all(["h1", "h2"].map((host) => sh(host, "weave launch")));
  }

  test("two hosts swap their addresses while they are stopped", async () => {
    await resetAll();
    await sh("h1", "weave launch");
    await sh("h2", `weave join ${await invite("h1")}`);
    // As in a cloud's network. With beacons the hosts would need neither former addresses nor names.
    const noBroadcasts = `nft 'table inet cloud { chain c { type filter hook input priority 0; meta pkttype != host udp dport 6783 drop; }; }'`;
    await onAll((host) => sh(host, noBroadcasts), ["h1", "h2"]);
    await restartAt("10.99.0.2", "10.99.0.1");
    await eventually(() => connectionOf("h2", "h1")).toBeDefined();
  });

  test("a host that joined by address follows a shared name, which does not resolve at its start", async () => {
    await sh("h1", "weave invite --address home.example");
    expect(await targetsOfH2()).toContain("home.example:6783");
    await restartAt("10.99.7.1", "10.99.7.2");
    expect(await sh("h2", "sleep 3; weave doctor || true")).toContain("weave connect ADDRESS");
    await sh("h2", "echo 10.99.7.1 home.example >>/etc/hosts");
    await eventually(() => connectionOf("h2", "h1")).toBeDefined();
  });

  test("the host that shared a name removes it", async () => {
    await expect(sh("h2", "weave forget home.example")).rejects.toThrow("Run this command there");
    await sh("h1", "weave forget home.example");
    expect(await targetsOfH2()).not.toContain("home.example");
  });

  test("a token's address is shared as that of the host that answers there", async () => {
    await sh("h1", "weave invite --address 10.99.7.2; weave connect 10.99.7.2");
    await eventually(() => weave("h2", "status", "targets")).toMatch(/10.99.7.2:6783 +shared +address of h2/);
  });
});
