/** Commands that look at a running mesh: events, trace, capture, bundle. */
import { existsSync, mkdtempSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterAll, expect, test } from "vitest";
import type { ReportView } from "../../api/report.ts";
import { flowTables } from "../../features/flows/flow-rules.ts";
import { run } from "../../host/run.ts";
import { meshLab, until } from "./mesh-lab.ts";

const lab = meshLab({ hosts: 2 });
const folder = mkdtempSync(`${tmpdir()}/weave-looking-`);
afterAll(() => rmSync(folder, { recursive: true, force: true }));

test("what happens is told as it happens", async () => {
  const events = lab.start("h1", "weave", "events", "connection", "--json");
  // It prints nothing until something happens, so cause events until it does.
  await until(
    async () => {
      await lab.lab("kill", "h2");
      await lab.lab("start", "h2");
      return events.stdout().includes("connection-up");
    },
    { what: "an event", timeoutMs: 60_000 },
  );
  const [first = ""] = events.stdout().split("\n");
  expect(JSON.parse(first)).toMatchObject({ name: expect.stringMatching(/^connection/), level: expect.any(String) });
  await events.stop();
});

test("capture shows the packets of a stream as the container sends them", async () => {
  const stream = lab.start("h1c1", "ping", "-i0.01", "-s1000", "-pabcd", lab.address("h2c1"));
  const file = `${folder}/packets`;
  const { id } = (await lab.json<readonly { readonly id: string }[]>("h1", "ps"))[0] as { readonly id: string };
  const capture = lab.start("h1", "weave", "capture", id, "icmp", "--write", file);
  const payload = Buffer.from("abcd".repeat(20), "hex");
  await until(async () => existsSync(file) && readFileSync(file).includes(payload), { what: "the captured packets" });
  await capture.stop("SIGINT");
  expect((await lab.exec("h1", "weave", "capture", "unknown")).status).toBe(4);
  await stream.stop();
});

test("a container that sends from what it was not given is named, until that is allowed", async () => {
  const [container] = await lab.json<readonly { readonly id: string; readonly mac: string }[]>("h1", "ps");
  const { id, mac } = container as { readonly id: string; readonly mac: string };
  const [floating, otherMac] = [lab.address("h1c1").replace(/\d+$/, "251"), "02:11:22:33:44:55"];
  const reaches = async () =>
    (await lab.exec("h1c1", "ping", "-c1", "-W1", "-I", floating, lab.address("h2c1"))).status === 0;
  const trace = () => lab.exec("h1", "weave", "trace", id, lab.address("h2c1"));
  await lab.ok("h1c1", "ip", "addr", "add", `${floating}/12`, "dev", "ethwe");
  expect(await reaches()).toBe(false);
  const named = new RegExp(`${id} sends from ${floating}.*--allow-address ${floating} ${id}`);
  for (const words of [["status"], ["doctor"]]) expect((await lab.exec("h1", "weave", ...words)).stdout).toMatch(named);
  expect(await trace()).toMatchObject({ status: 0 });
  expect(await lab.ok("h1", "weave", "logs")).toMatch(new RegExp(`sender-refused.*${floating}`));
  await lab.ok("h1", "weave", "attach", "--allow-address", floating, id);
  await until(reaches, { what: "the allowed address to reach the other host" });
  await lab.ok("h1c1", "ip", "link", "set", "ethwe", "address", otherMac);
  expect(await reaches()).toBe(false);
  // The kernel keeps one a port, for two minutes.
  await lab.ok("h1", "nft", "flush", "map", "bridge", "weave", "refused4");
  expect(await reaches()).toBe(false);
  expect(await trace()).toMatchObject({ status: 1, stdout: expect.stringContaining(`from MAC ${otherMac}`) });
  await lab.ok("h1", "weave", "attach", "--allow-address", otherMac, "--allow-address", floating, id);
  await lab.ok("h1c1", "ip", "link", "set", "ethwe", "address", otherMac);
  await until(reaches, { what: "the allowed MAC to reach the other host" });
  await lab.ok("h1c1", "ip", "link", "set", "ethwe", "address", mac);
});

test("a report has everything but secrets, also where the program nft crashes", async () => {
  const archive = `${folder}/report.tar.gz`;
  const crashing = `${folder}/nft`;
  writeFileSync(crashing, "#!/bin/sh\nkill -SEGV $$\n", { mode: 0o755 });
  writeFileSync(archive, "", { mode: 0o644 });
  const script = 'mount --bind "$0" "$(readlink -f "$(command -v nft)")"; exec weave report "$1"';
  expect((await lab.ok("h1", "unshare", "--mount", "sh", "-ec", script, crashing, archive)).trim()).toBe(archive);
  const list = (await run("tar", ["-tzf", archive])).stdout;
  for (const name of ["report.json", "doctor.txt", "router.log", "host/nftables.txt"]) expect(list).toContain(name);
  const everything = (await run("tar", ["-xzOf", archive], { timeoutMs: 30_000 })).stdout;
  const phrase = (await lab.ok("h1", "cat", "/var/lib/weave/recovery-phrase")).trim();
  expect(everything).toContain('"name": "h1"');
  const file = (await run("tar", ["-xzOf", archive, "--wildcards", "*/host/nftables.json"])).stdout;
  expect(JSON.parse(file)).toMatchObject({
    chains: expect.arrayContaining([{ table: flowTables[1], name: expect.any(String), base: expect.anything() }]),
  });
  expect(phrase).toMatch(/^(\w+ ){11}\w+$/);
  expect(everything).not.toContain(phrase);
  expect(everything).not.toContain((await lab.client("h1").call("GET /v1/members")).fingerprint);
  expect(statSync(archive).mode & 0o777).toBe(0o600);
  // h2 was launched with the token.
  const { options } = await lab.json<ReportView>("h2", "report");
  expect(options["join"]).toBe(true);
});

test("a report has no index of a session", async () => {
  const archive = `${folder}/sessions.tar.gz`;
  await lab.ok("h1c1", "ping", "-c1", "-w20", lab.address("h2c1"));
  const listed = async () =>
    (await lab.ok("h1", "nft", "list", "set", "inet", "weave_flood", "sessions")).split("elements")[1];
  await until(async () => (await listed()) !== undefined, { what: "the flood filter to know a session" });
  const indexes = ((await listed())?.match(/\w{6,}/g) ?? []).map(Number);
  await lab.ok("h1", "weave", "report", archive);
  const everything = (await run("tar", ["-xzOf", archive], { timeoutMs: 30_000 })).stdout;
  expect(everything).toContain("set sessions");
  expect(indexes.length).toBeGreaterThan(0);
  for (const index of indexes) expect(everything).not.toMatch(new RegExp(`${index}|${index.toString(16)}`));
});

/** Runs a command on a terminal, types the first argument at its prompt, and prints what the terminal shows. */
const onTerminal = `import os, pty, sys
pid, terminal = pty.fork()
if pid == 0: os.execvp(sys.argv[2], sys.argv[2:])
try:
    while shown := os.read(terminal, 4096):
        sys.stdout.buffer.write(shown)
        if b"12 words" in shown: os.write(terminal, sys.argv[1].encode() + b"\\r")
except OSError: pass`;

test("the recovery phrase is read without echo, and printed only to a terminal", async () => {
  const phraseOf = async (host: string) => (await lab.ok(host, "cat", "/var/lib/weave/recovery-phrase")).trim();
  const phrase = await phraseOf("h1");
  const typed = await lab.ok("h2", "python3", "-c", onTerminal, phrase, "weave", "recover");
  expect(typed).toContain("this host is an admin");
  expect(typed).not.toContain(phrase);

  const { stdout, stderr } = await lab.exec("h2", "weave", "recover", "--new");
  expect(stderr).toContain("the recovery phrase is in /var/lib/weave/recovery-phrase");
  expect(stdout + stderr).not.toContain(await phraseOf("h2"));
  const shown = await lab.ok("h2", "python3", "-c", onTerminal, "", "weave", "recover", "--new");
  expect(shown).toContain(await phraseOf("h2"));
});
