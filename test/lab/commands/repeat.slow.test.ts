/** Each command that declares something can be repeated. A new command needs a row in `rows`, or a place in `declareNothing`. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Command } from "commander";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { stableCommands, stableJsonPaths } from "../../../weave-cli/commands/stable-core.ts";
import { addCommandsFor } from "../../../weave-cli/commands/tables.ts";
import { meshLab } from "../support/mesh-lab.ts";

/** A command, which changes something the first time and not the second. Then a similar one that must fail, with its exit status. */
type Row = readonly [host: string, line: string, wrong?: readonly [line: string, status: number]];

/** In order: each row builds on the earlier ones. They run in a folder with the files that they name. */
const rows: readonly Row[] = [
  ["h1", "launch", ["launch --mtu 1300", 3]],
  ["h2", "join $(cat token) --name h2", ["join $(cat token) --name other", 3]],
  ["h2", "network accept --all", ["network accept", 2]],
  ["h1", "host unconfine h2"],
  ["h2", "set --relay off", ["set --relais off", 2]],
  ["h2", "unset relay"],
  ["h2", "connect 10.99.0.1"],
  ["h2", "forget 10.99.0.1", ["forget h9", 4]],
  ["h2", "cluster join shop"],
  ["h1", "cluster approve h2 shop", ["cluster approve h2", 2]],
  ["h1", "cluster revoke h2", ["cluster revoke h9", 4]],
  ["h2", "cluster leave"],
  ["h2", "expose", ["expose -h gateway.weave.local", 2]],
  ["h2", "expose --name gateway --from eth9"],
  ["h2", "hide", ["hide --network typo", 4]],
  ["h2", "network add back --subnet 10.36.1.0/24", ["network add back --subnet 10.36.2.0/24", 5]],
  ["h2", "attach $NETNS", ["ps $NETNS typo", 4]],
  ["h2", "attach --label app=web $NETNS", ["dns rm $NETNS", 5]],
  ["h2", "dns add www $NETNS", ["dns add www typo", 4]],
  ["h2", "dns add game $NETNS", ["publish add gmae 7000", 4]],
  ["h2", "publish add game 7000-7002/udp", ["publish add game 6783", 5]],
  ["h2", "publish add game 7100/udp", ["publish add www 7100/udp", 5]],
  ["h2", "publish rm 7100/udp", ["publish rm 7000-7002", 5]],
  ["h1", "publish approve h2 game 7000-7002/udp", ["publish approve h2 game 7002-7000", 2]],
  ["h1", "publish revoke h2 game 7000-7002/udp", ["publish revoke h2 game 7000/udp", 4]],
  ["h2", "publish rm 7000-7002/udp"],
  ["h2", "dns rm www", ["dns rm 192.0.2.7", 2]],
  ["h2", "dns rm game --container $NETNS", ["dns rm game --container typo", 4]],
  ["h2", "detach $NETNS", ["detach typo", 4]],
  ["h2", "lan add eth9 --network back", ["lan add eth9", 5]],
  ["h2", "lan rm eth9", ["lan rm eth8 eth9", 4]],
  ["h2", "discovery add back", ["discovery add ../back", 2]],
  ["h2", "discovery approve h1 back", ["discovery approve h1 typo", 4]],
  ["h2", "discovery revoke h1 back", ["discovery revoke h9 back", 4]],
  ["h2", "discovery rm back"],
  ["h2", "network rm back"],
  ["h2", "route add 192.168.5.0/24", ["route rm 192.168.6.0/24", 4]],
  ["h1", "route approve h2 192.168.5.0/24", ["route approve h9 192.168.5.0/24", 4]],
  [
    "h1",
    "route approve h2 192.168.5.0/24 --name printer=192.168.5.50",
    ["route approve h2 default --name a=10.0.0.1", 2],
  ],
  [
    "h1",
    "route approve h2 192.168.5.0/24 --name printer=192.168.5.51",
    ["route approve h2 192.168.5.0/24 --name printer=10.0.0.1", 2],
  ],
  ["h1", "route accept 203.0.113.0/24", ["route decline 203.0.113.0/25", 4]],
  ["h1", "route decline 203.0.113.0/24", ["route accept default", 2]],
  ["h1", "route revoke h2 192.168.5.0/24", ["route revoke h2 192.168.6.0/24", 4]],
  ["h2", "route rm 192.168.5.0/24"],
  ["h1", "dns approve h2 scanner", ["dns approve scanner h2", 2]],
  ["h1", "dns revoke h2 scanner", ["dns revoke h2 scaner", 4]],
  ["h1", "apply -f guard.yaml", ["apply -f guard.yaml --prune", 2]],
  ["h1", "policy rm guard", ["policy rm gard", 4]],
  ["h1", "apply -f - <guard.yaml", ["policy rm guard gard", 4]],
  ["h1", "policy rm -f guard.yaml", ["policy rm -f mesh.yaml", 2]],
  ["h1", "apply -f mesh.yaml", ["apply -f mesh.yaml guard.yaml", 2]],
  ["h1", "cni install --bin-dir cni --conf-dir cni"],
  ["h1", "cni uninstall --bin-dir cni --conf-dir cni"],
  ["h1", "host rename h2 office", ["host rename h9 h1", 4]],
  ["h1", "host trust office", ["host trust h9", 4]],
  ["h1", "host confine office weave", ["host confine office typo", 4]],
  ["h1", "host unconfine office", ["host unconfine h9", 4]],
  ["h1", "host rm office", ["host rm ofice", 4]],
  ["h1", "host readmit office", ["host readmit h9 office", 4]],
  ["h2", "admin add --phrase-file phrase", ["admin add h1 --phrase-file phrase", 2]],
  ["h1", "admin rm office --phrase-file phrase", ["admin rm h9 --phrase-file phrase", 4]],
  ["h2", "stop"],
  ["h2", "reset --force"],
];

/** They only read, run for ever, restart the router, make a new secret each time, or succeed only once (`invite rm`). `bootstrap` and `admin trust` have tests of their own below, `cluster k3s` one in test/kubernetes/k3s-guides, and `egress` one in ../policy/egress-lists.slow.test.ts. */
const declareNothing =
  /^(diff|export|status|doctor|trace|map|logs|ps|ipam|flows|events|capture|report|version|completion|complete-words|man|kube-controller uninstall|restart|invite( rm)?|prepare|bootstrap|admin (rotate|trust)|cluster k3s|egress .*|.* (ls|lookup|show|explain|suggest))$/;

function leavesOf(command: Command): readonly string[] {
  return command.commands.flatMap((one) =>
    one.commands.length === 0 ? one.name() : leavesOf(one).map((leaf) => `${one.name()} ${leaf}`),
  );
}

test("no command is forgotten", async () => {
  const program = new Command("weave");
  await addCommandsFor("", program);
  const hasRow = (name: string) => rows.some(([, line]) => `${line} `.startsWith(`${name} `));
  expect(leavesOf(program).filter((name) => !hasRow(name) && !declareNothing.test(name))).toEqual([]);
});

/** Returns the path of every field of a JSON value, as `jq` writes it. */
function pathsIn(value: unknown, path = ""): readonly string[] {
  if (Array.isArray(value)) return value.flatMap((item) => pathsIn(item, `${path || "."}[]`));
  if (typeof value !== "object" || value === null) return [];
  return Object.entries(value).flatMap(([key, field]) => [`${path}.${key}`, ...pathsIn(field, `${path}.${key}`)]);
}

describe("two hosts", () => {
  const lab = meshLab({ hosts: 2, bare: {} });
  const directory = mkdtempSync(join(tmpdir(), "weave-repeat-"));
  const netns = `${lab.name}-web`;
  const shell = (host: string, script: string) =>
    lab.exec(host, "sh", "-ec", `cd ${directory}; NETNS=${netns}; ${script}`);
  /** The field `changed`, or the error. */
  async function changed(host: string, line: string): Promise<unknown> {
    const { status, stdout, stderr } = await shell(host, `weave ${line} --json`);
    if (status !== 0) return stderr;
    noteStableFields(line, stdout);
    return (JSON.parse(stdout) as { changed?: boolean }).changed;
  }
  /** The stable fields that no command has printed yet. A field can be absent in one run, for example in an empty list. */
  const unseen = new Set(
    [...stableCommands.keys()].flatMap((name) => stableJsonPaths(name).map((path) => `${name} ${path}`)),
  );
  function noteStableFields(line: string, json: string): void {
    const name = [...stableCommands.keys()].findLast((command) => `${line} `.startsWith(`${command} `));
    for (const path of pathsIn(JSON.parse(json))) unseen.delete(`${name} ${path}`);
  }
  const invite = async (host: string) => (await lab.client(host).call("POST /v1/members/invitations", {})).token;

  beforeAll(async () => {
    const egress = [{ action: "Deny", to: [{ networks: ["192.0.2.0/24"] }] }];
    const spec = { tier: "Admin", priority: 1, subject: { namespaces: { matchLabels: { team: "none" } } }, egress };
    const policy = {
      apiVersion: "policy.networking.k8s.io/v1alpha2",
      kind: "ClusterNetworkPolicy",
      metadata: { name: "guard" },
      spec,
    };
    writeFileSync(join(directory, "guard.yaml"), JSON.stringify(policy));
    writeFileSync(join(directory, "mesh.yaml"), "version: 1\nnetworks: { spare: {} }");
    await lab.ok(
      "h2",
      "sh",
      "-ec",
      `ip netns add ${netns}; ip link add eth9 type veth peer cable; ip link set cable up`,
    );
  });
  afterAll(async () => {
    await lab.exec("h2", "ip", "netns", "delete", netns);
    rmSync(directory, { recursive: true });
  });

  test("a repeated command succeeds and changes nothing", { timeout: 500_000 }, async () => {
    for (const [host, line, wrong] of rows) {
      expect.soft([await changed(host, line), await changed(host, line)], line).toEqual([true, false]);
      if (wrong) expect.soft((await shell(host, `weave ${wrong[0]}`)).status, wrong[0]).toBe(wrong[1]);
      const named = /printer=(\S+)/.exec(line)?.[1];
      if (named) expect.soft(await lab.ok("h1", "weave", "dns", "lookup", "printer")).toBe(`${named}\n`);
      // h1 can demote the new admin only after it has learned of the appointment.
      if (line.startsWith("admin add"))
        await expect.poll(() => lab.ok("h1", "weave", "admin", "ls"), { timeout: 60_000 }).toMatch(/^office /m);
      if (line !== "launch") continue;
      // With a token for all networks, `network accept` would have nothing to change.
      const { token } = await lab.client("h1").call("POST /v1/members/invitations", { networks: ["weave"] });
      writeFileSync(join(directory, "token"), token);
      await lab.ok("h1", "weave", "invite", "--cluster=shop");
      await shell("h1", "mv /var/lib/weave/recovery-phrase phrase");
    }
    expect(await changed("h2", "reset")).toBe(false);
    // A host without an identity can have settings.
    expect([await changed("h2", "set --relay off"), await changed("h2", "reset --force")]).toEqual([true, true]);
    expect(await changed("h1", "bootstrap")).toBe(false);
    // The name has ended with the route's approval.
    expect((await shell("h1", "weave dns lookup printer")).status).toBe(4);
  });

  test("join takes a token file, and any token of its mesh, also after a new recovery phrase", {
    timeout: 200_000,
  }, async () => {
    await changed("h2", "launch");
    const foreign = await invite("h2");
    expect(await changed("h1", `join ${foreign}`)).toContain("a different mesh");
    await changed("h2", "reset --force");
    const byFile = async (token: string) => {
      await lab.ok("h2", "sh", "-c", `echo ${token} >/etc/weave/token`);
      return [await changed("h2", "join /etc/weave/token"), await lab.ok("h2", "find", "/etc/weave", "-name", "token")];
    };
    const token = await invite("h1");
    expect([await byFile(token), await byFile(token)]).toEqual([
      [true, ""],
      [false, ""],
    ]);
    expect(await changed("h2", "join /etc/weave/token")).toBe(false);
    writeFileSync(join(directory, "relative.token"), token, { mode: 0o600 });
    expect(await changed("h2", "join relative.token")).toBe(false);
    const { fingerprint } = await lab.json<{ fingerprint: string }>("h1", "admin", "rotate");
    noteStableFields("admin rotate", JSON.stringify({ fingerprint }));
    const trust = `admin trust ${fingerprint}`;
    expect([await changed("h2", trust), await changed("h2", trust)]).toEqual([true, false]);
    expect(await changed("h2", `join ${token}`)).toBe(false);
  });

  test("an option that was only written to weave.conf is not in effect yet", async () => {
    await lab.ok("h1", "sh", "-c", "echo 'relay = off' >>/etc/weave/weave.conf");
    expect(await changed("h1", "launch --relay off")).toContain("different options");
    expect(await lab.json("h1", "set", "--relay=off")).toEqual({ changed: true, restarted: true });
    expect(await lab.ok("h1", "weave", "unset", "mtu")).toMatch(/^nothing to change: .* does not set mtu$/m);
  });

  test("the commands print every JSON field of the stable core", { timeout: 200_000 }, async () => {
    // The first test reset this host, and `export` needs an answer from every member.
    await lab.ok("h1", "weave", "host", "rm", "office");
    const lines = [
      ["invite", "invite ls", "host ls", "admin ls", "attach $NETNS", "ps", "network add back", "network ls"],
      ["route add 192.168.7.0/24", "route ls", "dns add web $NETNS", "dns ls", "dns lookup web"],
      ["publish add web 8080:80", "publish ls", "apply -f guard.yaml", "diff -f guard.yaml", "policy ls"],
      ["egress add --network back --mesh a.example b.example", "egress rm --network back --mesh a.example"],
      ["egress ls", "egress unrestrict back", "export", "status", "doctor", "version"],
    ].flat();
    const { id } = await lab.client("h1").call("POST /v1/members/invitations", {});
    for (const line of ["restart", `invite rm ${id}`, ...lines]) {
      const { stdout, stderr } = await shell("h1", `weave ${line} --json`);
      expect(stdout, `${line}: ${stderr}`).not.toBe("");
      noteStableFields(line, stdout);
    }
    expect([...unseen]).toEqual([]);
  });

  test("a wrong argument is explained", async () => {
    expect(await changed("h1", "publish add 8080:80 web")).toContain("weave publish add web 8080:80");
    expect(await changed("h1", "dns add wiki web")).toContain("TARGET must be");
  });

  test("egress explains why a container from weave attach has no allowlist", async () => {
    expect((await shell("h1", "weave egress ls $NETNS")).stdout).toContain("no allowlist applies");
    expect((await shell("h1", "weave egress add $NETNS a.example")).stderr).toContain("added with weave attach");
  });
});
