/** Attacks on a router by strangers, local users, containers and members. attack.alone.test.ts has the floods. */

import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { execPath } from "node:process";
import { fileURLToPath } from "node:url";
import { afterAll, describe, expect, onTestFinished, test } from "vitest";
import type { ReportView } from "../../../api/report.ts";
import { SqliteStore } from "../../../base/store.ts";
import { realCrypto, systemRandom } from "../../../crypto/primitives.ts";
import { refusalMeanings } from "../../../crypto/refusal.ts";
import type { RecordEntry } from "../../../features/containers/record-entry.ts";
import { decodeRecords } from "../../../gossip/signed-record.ts";
import { linkLocalAddress } from "../../../host/devices/bridge.ts";
import { run } from "../../../host/run.ts";
import { parseToken } from "../../../mesh/members/invitation.ts";
import { handshakeSecretOf } from "../../../mesh/members/member-records.ts";
import { proofOptions } from "../../../mesh/testing/hostile-tls.ts";
import { contextOptionsOf } from "../../../mesh/tls.ts";
import { storeIn } from "../../../router/state/state-dir.ts";
import { passwordFile } from "../../../weave-cli/lab/host-process.ts";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { hostNamed, readLab } from "../../../weave-cli/lab/state.ts";
import { Member } from "../../fuzz/member.ts";
import { nestedName, nestedValue } from "../support/attacks/nested-value.ts";
import { networkPolicy } from "../support/container-lab.ts";
import { meshLab, until } from "../support/mesh-lab.ts";
import { eventually, stepsOn, underlayOf } from "../support/steps.ts";

describe("a default mesh", () => {
  const lab = meshLab({ hosts: 2 });

  describe("a TLS client that we did not write, without a token", () => {
    /** Its arguments are options for `tls.connect`, and bytes to send, in hex. It prints what it has learned when the connection ends. */
    const client = `
  const [options, bytes] = [JSON.parse(process.argv[1]), Buffer.from(process.argv[2], "hex")];
  const seen = { received: "" };
  const socket = require("node:tls").connect({ host: "10.99.0.1", port: 6783, rejectUnauthorized: false, ...options }, () => {
    const certificate = socket.getPeerX509Certificate();
    Object.assign(seen, {
      protocol: socket.getProtocol(),
      group: socket.getEphemeralKeyInfo().name,
      key: certificate.publicKey.export({ format: "raw-public" }).toString("hex"),
      names: [certificate.subject, certificate.issuer, certificate.subjectAltName ?? ""],
    });
    socket.write(bytes);
  });
  socket.on("data", (chunk) => { seen.received += chunk.toString("latin1"); });
  socket.on("error", ({ code }) => { seen.error = code; });
  socket.on("close", () => console.log(JSON.stringify(seen)));`;

    const visit = async (options: object, hex = "") =>
      JSON.parse(await lab.ok("h2", execPath, "-e", client, JSON.stringify(options), hex));

    /** An eavesdropper can copy such a proof from a member's ClientHello. */
    async function copiedProof() {
      const { recoveryKey } = parseToken(await stepsOn(lab).invite("h1"))!;
      return proofOptions(handshakeSecretOf(realCrypto, recoveryKey));
    }

    test("gets only an alert", async () => {
      for (const options of [{}, proofOptions(new Uint8Array(32))])
        expect(await visit(options)).toEqual({ received: "", error: expect.stringMatching(/^ERR_SSL_.*ALERT/) });
    });

    test("with a copied proof but no certificate sees TLS 1.3, the hybrid group and the host's key, and gets no byte", async () => {
      const { router } = await lab.client("h1").call("GET /v1/status");
      expect(await visit(await copiedProof())).toMatchObject({
        protocol: "TLSv1.3",
        group: "X25519MLKEM768",
        key: router.key,
        names: ["CN=weave", "CN=weave", ""],
        received: "",
      });
    });

    test("with a copied proof but without the hybrid group gets no connection", async () => {
      const proof = await copiedProof();
      for (const options of [{ ecdhCurve: "X25519:P-256" }, { maxVersion: "TLSv1.2" }])
        expect(await visit({ ...proof, ...options })).toEqual({
          received: "",
          error: expect.stringMatching(/^ERR_SSL_.*ALERT/),
        });
    });

    test("with a copied proof and a key of its own learns only why it is refused", async () => {
      const { key, cert } = contextOptionsOf(realCrypto, systemRandom.bytes(32));
      const wrongProof = `000000285226080110011a20${"00".repeat(32)}`;
      const { received } = await visit({ key, cert, ...(await copiedProof()) }, wrongProof);
      const reason = `wrong-password${refusalMeanings["wrong-password"]}`;
      // The rest is the frame's length, and the tags and lengths of three fields.
      expect(received.replace(/[^ -~]/g, "")).toContain(reason);
      expect(received.length).toBeLessThanOrEqual(reason.length + 12);
    });
  });

  test("a container that sends from what it was not given is named, until that is allowed", async () => {
    const [container] = await lab.client("h1").call("GET /v1/containers");
    const { id, mac } = container as { readonly id: string; readonly mac: string };
    const [floating, otherMac] = [lab.address("h1c1").replace(/\d+$/, "251"), "02:11:22:33:44:55"];
    const reaches = async () =>
      (await lab.exec("h1c1", "ping", "-c1", "-W1", "-I", floating, lab.address("h2c1"))).status === 0;
    const trace = () => lab.exec("h1", "weave", "trace", id, lab.address("h2c1"));
    await lab.ok("h1c1", "ip", "addr", "add", `${floating}/13`, "dev", "ethwe");
    expect(await reaches()).toBe(false);
    const named = new RegExp(`${id} is sending from ${floating}.*--allow-address ${floating} ${id}`);
    for (const words of [["status"], ["doctor"]])
      expect((await lab.exec("h1", "weave", ...words)).stdout).toMatch(named);
    expect(await trace()).toMatchObject({ status: 0 });
    expect(await lab.ok("h1", "weave", "logs")).toMatch(new RegExp(`sender-refused.*${floating}`));
    await lab.ok("h1", "weave", "attach", "--allow-address", floating, id);
    await until(reaches, { what: "the allowed address to reach the other host" });
    await lab.ok("h1c1", "ip", "link", "set", "ethwe", "address", otherMac);
    expect(await reaches()).toBe(false);
    // The kernel keeps one a port, for two minutes.
    await lab.ok("h1", "nft", "flush", "map", "bridge", "weave", "spoofing.refused4");
    expect(await reaches()).toBe(false);
    expect(await trace()).toMatchObject({ status: 1, stdout: expect.stringContaining(`from MAC address ${otherMac}`) });
    await lab.ok("h1", "weave", "attach", "--allow-address", otherMac, "--allow-address", floating, id);
    await lab.ok("h1c1", "ip", "link", "set", "ethwe", "address", otherMac);
    await until(reaches, { what: "the allowed MAC to reach the other host" });
    await lab.ok("h1c1", "ip", "link", "set", "ethwe", "address", mac);
  });

  describe("a reader of reports and terminals", () => {
    const directory = mkdtempSync(`${tmpdir()}/weave-looking-`);
    afterAll(() => rmSync(directory, { recursive: true, force: true }));

    test("a report has everything but secrets, also where the program nft crashes", async () => {
      const archive = `${directory}/report.tar.gz`;
      const crashing = `${directory}/nft`;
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
        chains: expect.arrayContaining([
          { table: { family: "inet", name: "weave" }, name: expect.any(String), base: expect.anything() },
        ]),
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
      const archive = `${directory}/sessions.tar.gz`;
      await lab.ok("h1c1", "ping", "-c1", "-w20", lab.address("h2c1"));
      const listed = async () =>
        (await lab.ok("h1", "nft", "list", "set", "inet", "weave", "flood.sessions")).split("elements")[1];
      await until(async () => (await listed()) !== undefined, { what: "the flood filter to know a session" });
      const indexes = ((await listed())?.match(/\w{6,}/g) ?? []).map(Number);
      await lab.ok("h1", "weave", "report", archive);
      const everything = (await run("tar", ["-xzOf", archive], { timeoutMs: 30_000 })).stdout;
      expect(everything).toContain("set flood.sessions");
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
      const typed = await lab.ok("h2", "python3", "-c", onTerminal, phrase, "weave", "admin", "add");
      expect(typed).toContain("this host is an admin");
      expect(typed).not.toContain(phrase);

      const { stdout, stderr } = await lab.exec("h2", "weave", "admin", "rotate");
      expect(stderr).toContain("the recovery phrase is in /var/lib/weave/recovery-phrase");
      expect(stdout + stderr).not.toContain(await phraseOf("h2"));
      const shown = await lab.ok("h2", "python3", "-c", onTerminal, "", "weave", "admin", "rotate");
      expect(shown).toContain(await phraseOf("h2"));
    });
  });

  describe("a user without privileges that takes the router's ports while it is away", () => {
    /** Its arguments are `tcp` or `udp`, an address and a port, with commas between them. */
    const withSockets = (body: string) => `
import select, socket, sys
places = {}
for place in sys.argv[1:]:
    protocol, address, port = place.split(",")
    kind = socket.SOCK_STREAM if protocol == "tcp" else socket.SOCK_DGRAM
    places[socket.socket(socket.AF_INET6 if ":" in address else socket.AF_INET, kind)] = (place, (address, int(port)))
${body}`;

    const squatter = withSockets(`
for one, (_, at) in places.items():
    one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
    one.bind(at)
    if one.type == socket.SOCK_STREAM: one.listen()
print("bound", flush=True)
while True:
    for one in select.select(list(places), [], [])[0]:
        try:
            if one.type == socket.SOCK_STREAM: one.accept()[0].send(b"forged")
            else: one.sendto(b"forged", one.recvfrom(99)[1])
        except OSError: pass`);

    const client = withSockets(`
import time
for one, (_, at) in places.items():
    one.setblocking(False)
    one.connect_ex(at)
    if one.type == socket.SOCK_DGRAM: one.send(b"?")
time.sleep(1)
for one, (place, _) in places.items():
    try: one.recv(99) == b"forged" and print(place)
    except OSError: pass`);

    async function squat(...places: string[]) {
      const asNobody = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"];
      const program = lab.start("h1", ...asNobody, "/usr/bin/python3", "-c", squatter, ...places);
      onTestFinished(() => program.stop());
      await program.printed("bound");
      return program;
    }

    const forgedAt = async (member: string, places: readonly string[]) =>
      (await lab.ok(member, "python3", "-c", client, ...places)).split("\n").filter(Boolean);
    const status = async () => Object.values(await lab.exec("h1", "weave", "status")).join("\n");
    const atDns = (port: number) => ["tcp", "udp"].map((protocol) => `${protocol},${linkLocalAddress},${port}`);
    const ofMetrics = ["tcp,127.0.0.1,6782", "tcp,::1,6782"];

    test("cannot answer at any port of a router that is stopped", async () => {
      // The user first forces the map to a random port.
      const first = await squat("tcp,127.0.0.1,6785");
      const { port: map } = new URL((await lab.client("h1").call("POST /v1/map/link")).url);
      await first.stop();
      await lab.ok("h1", "weave", "stop");
      await lab.ok("h1", "sysctl", "-w", "net.ipv4.ip_unprivileged_port_start=0");
      const ofHost = ["tcp,10.99.0.1,6783", "udp,10.99.0.1,6783", ...ofMetrics, `tcp,127.0.0.1,${map}`];
      const other = "tcp,127.0.0.1,7000";
      await squat(...ofHost, other, ...atDns(293), ...atDns(53));
      expect(await forgedAt("h1", [...ofHost, ...atDns(53), other])).toEqual([other]);
      expect(await forgedAt("h1c1", atDns(53))).toEqual([]);

      await lab.ok("h1", "nft", "flush chain inet weave listeners.output_access");
      expect(await forgedAt("h1", [...ofHost, ...atDns(53)])).toEqual([...ofHost, ...atDns(53)]);
    });

    test.each(["tcp", "udp"])("the status says that the router cannot start without its %s port", async (protocol) => {
      await squat(`${protocol},127.0.0.1,6783`);
      expect((await lab.exec("h1", "weave", "launch")).status).not.toBe(0);
      expect(await status()).toMatch(new RegExp(`it failed to start: .*${protocol} port 6783`, "i"));
    });

    test("the status warns of the other ports, and the router takes them when they are free", async () => {
      const program = await squat(...ofMetrics, ...atDns(293), "udp,0.0.0.0,6784");
      await lab.ok("h1", "weave", "launch", "--fast-path=trusted=10.99.0.0/16");
      const warnings = ["cannot serve metrics", "the DNS server is not listening", "user 65534 is using UDP port 6784"];
      const warned = async () => {
        const text = (await lab.client("h1").call("GET /v1/status")).router.warnings.join();
        return warnings.filter((warning) => text.includes(warning));
      };
      expect(await warned()).toEqual(warnings);
      expect(await forgedAt("h1", [...ofMetrics, ...atDns(53)])).toEqual([]);
      await program.stop();
      await until(async () => (await warned()).length === 0, { what: "the warnings to end" });
      expect(await lab.ok("h1", "curl", "-sS", "--noproxy", "*", "http://127.0.0.1:6782/metrics")).toContain(
        "weave_ready",
      );
      expect(await lab.ok("h1c1", "dig", "+short", `@${linkLocalAddress}`, "h1c1")).toBe(`${lab.address("h1c1")}\n`);
    });
  });
});

describe("a mesh with a password", () => {
  const lab = meshLab({ hosts: 3, password: true });
  const { weave, tries, statusOf } = stepsOn(lab);
  const victim = underlayOf("h1");
  const memberProgram = fileURLToPath(new URL("../support/attacks/member-program.ts", import.meta.url));
  const report = () => lab.client("h1").call("GET /v1/report");
  const countersOf = ({ internals }: ReportView) =>
    (internals as { mesh: { counters: Readonly<Record<string, number>> } }).mesh.counters;

  test("a member neither names nor labels the containers of other hosts", async () => {
    const label = async (host: string, app: string) => {
      const [container] = await lab.client(host).call("GET /v1/containers");
      await lab.ok(host, "weave", "attach", "--namespace=shop", `--label=app=${app}`, container?.id ?? "");
    };
    await label("h1", "db");
    await label("h2", "other");
    const policy = (name: string, spec: object) =>
      lab.client("h1").call("POST /v1/policy/objects", { manifests: [networkPolicy(`shop/${name}`, spec)] });
    const ofApp = (app: string) => ({ podSelector: { matchLabels: { app } } });
    await policy("db", { ...ofApp("db"), ingress: [{ from: [ofApp("web")] }] });
    const dig = async (...words: string[]) =>
      (await lab.ok("h1", "dig", "+short", `@${linkLocalAddress}`, ...words)).trim().split("\n");

    const [db, other] = [lab.address("h1c1"), lab.address("h2c1")];
    const named = (label: string) => [{ name: `${label}.weave.internal` }];
    const name = (label: string, address: string) =>
      ({ kind: "name", id: "c", network: 0, addresses: [address], names: named(label) }) as const;
    const labelled = { namespace: "shop", labels: { app: "web" } };
    const page: readonly RecordEntry[] = [
      { kind: "container", id: "c", name: "c", network: 0, addresses: [other], names: named("h1c1"), labelled },
      name("thief", "192.0.2.9"),
      name("db", db),
      name("h1c1", other),
      name("*", "192.0.2.9"),
    ];
    // One page, so the labels have arrived when the names have.
    const values = [`endpoints/0=${JSON.stringify(page)}`];
    const member = lab.start("h3", execPath, memberProgram, "share", victim, passwordFile(lab.name), "60", ...values);

    // The member is connected, and its permitted values count.
    await until(async () => (await dig("thief.weave.internal")).join() === "192.0.2.9", { what: "the member's name" });
    expect((await policy("web", ofApp("web"))).applied[0]?.selected).toBe(0);
    expect(await dig("db.weave.internal")).toEqual([""]);
    expect(await dig("nobody.weave.internal")).toEqual([""]);
    expect(await dig("h1c1.weave.internal")).toEqual([db]);
    expect(await dig("-x", db)).not.toContain("db.weave.internal.");
    expect(await dig("-x", other)).not.toContain("h1c1.weave.internal.");
    expect((await lab.exec("h2c1", "ping", "-c2", "-i0.3", "-W1", db)).status).not.toBe(0);
    await member.stop();
    for (const one of ["db", "web"]) await lab.ok("h1", "weave", "policy", "delete", `shop/${one}`);
  });

  test("a member neither ends a router, nor keeps it from starting, nor fences it", async () => {
    const pidOf = async () => (await lab.client("h1").call("GET /v1/status")).router.pid;
    const before = await pidOf();
    const refused = async (what: string, count: (report: ReportView) => number | undefined) => {
      await lab.ok("h3", execPath, memberProgram, what, victim, passwordFile(lab.name));
      await until(async () => (count(await report()) ?? 0) > 0, { what: `h1 to refuse ${what}` });
    };
    await refused("nested", ({ internals }) => (internals as { values: { refused: number } }).values.refused);
    await refused("fence", (one) => countersOf(one)["fence-without-proof"]);
    expect(await pidOf()).toBe(before);

    // The router checks stored values too.
    await labKill(lab.name, "h1", "router");
    const { directory } = hostNamed(await readLab(lab.name), "h1");
    const store = SqliteStore.open(storeIn(`${directory}/state`));
    const [stored] = decodeRecords(new Member(systemRandom, undefined).value(nestedName, nestedValue)) ?? [];
    store.write([{ key: "value/0", value: stored }]);
    store.close();
    await labStart(lab.name, "h1", { connected: true });
    expect((await lab.client("h1").call("GET /v1/status")).router.fenced).toBeNull();
  });

  test("a host with another password, or none, is refused with the reason at both ends", async () => {
    const refusal = (outbound: boolean) =>
      expect.objectContaining({ state: "failed", outbound, reason: expect.stringContaining("(wrong-password)") });
    for (const flag of ["--open", "--password-file=/etc/weave/password"]) {
      await weave("h3", "reset", "--force");
      await writeFile(passwordFile(lab.name, "h3"), "not that of the others");
      expect((await tries("h3", "launch", flag, victim)).status).toBe(5);
      await eventually(async () => (await statusOf("h3")).connections).toContainEqual(refusal(true));
      await eventually(async () => (await statusOf("h1")).connections).toContainEqual(refusal(false));
      expect((await statusOf("h3")).peers).toHaveLength(1);
    }
    expect(await weave("h1", "logs")).toContain("wrong-password");
    const { stderr } = await tries("h3", "attach", `wl-${lab.name}-h3c1`);
    expect(stderr).toMatch(/cannot join the mesh at 10.99.0.1: .*passwords differ.*NOT_A_MEMBER/);
  });
});
