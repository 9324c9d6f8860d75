/** Flags, file and environment give one configuration, or a named error. */
import { chmodSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import * as fc from "fast-check";
import { afterAll, describe, expect, test } from "vitest";
import type { WeaveError } from "../../base/error.ts";
import type { PeerKey } from "../../base/host-id.ts";
import { formatToken } from "../../mesh/members/invitation.ts";
import { readConfig } from "./config.ts";

const directory = mkdtempSync(`${tmpdir()}/weave-config-`);
afterAll(() => rmSync(directory, { recursive: true }));

function read(words: readonly string[], file = "", environment: Record<string, string> = {}) {
  writeFileSync(`${directory}/weave.conf`, file);
  return readConfig({ arguments: words, environment, file: `${directory}/weave.conf`, hostName: "h1" });
}

function codeOf(words: readonly string[], file = ""): string {
  try {
    read(words, file);
    return "";
  } catch (error) {
    return (error as WeaveError).code;
  }
}

describe("configuration", () => {
  test("all defaults are valid, and a value may be the next word", () => {
    const config = read([]);
    expect(config).toMatchObject({ name: "h1", discovery: true, rangeExplicit: false, password: undefined });
    expect(read(["--port", "6783", "--no-open", "--log-file", "-"])).toEqual({ ...config, logFile: undefined });
  });

  test("flags win over the file, and the file over the defaults", () => {
    const file = "port = 7000 # ours\nmtu=1200\npeers = h2, h3\npeer-discovery = false\n";
    expect(read([], file)).toMatchObject({ port: 7_000, mtu: 1_200, targets: ["h2", "h3"], discovery: false });
    expect(read(["--port=7001", "h4"], file)).toMatchObject({ port: 7_001, mtu: 1_200, targets: ["h4"] });
  });

  test("a switch has two flags, but only one name and one pair of values in the file", () => {
    const file = "flows = false\nipv6 = false\nport-mapping = true\n";
    expect(read([], file)).toMatchObject({ countFlows: false, defersStarts: true, mapsPort: true });
    const flags = ["--flows", "--no-deferred-starts", "--no-port-mapping"];
    expect(read(flags, file)).toMatchObject({ countFlows: true, defersStarts: false, mapsPort: false });
    expect(() => read([], "no-dns = true")).toThrow("write dns = false");
    expect(() => read([], "flows = off")).toThrow("Use true or false");
  });

  test("only a node accepts the token of a cluster", () => {
    const forHost = { recoveryKey: "a".repeat(64) as PeerKey, secret: new Uint8Array(16), addresses: [] };
    const join = `--join=${formatToken({ ...forHost, range: { address: 0x0a200000, prefixLength: 12 } })}`;
    expect(() => read([join])).toThrow("weave invite without --cluster");
    expect([codeOf([join, "--kubernetes=secondary"]), codeOf([`--join=${formatToken(forHost)}`])]).toEqual(["", ""]);
  });

  test("metrics are served on this host, or nowhere", () => {
    expect(read([]).metricsAt).toEqual({ host: "127.0.0.1", port: 6782 });
    expect(read(["--metrics-address=off"]).metricsAt).toBeUndefined();
  });

  test("what is passed on of others' traffic is all, nothing, or a rate", () => {
    const limitOf = (value: string) => read([`--relay=${value}`]).relayKbits;
    expect(read([]).relayKbits).toBeUndefined();
    expect(["on", "off", "100mbit", "1.5Mbit", "64kbit"].map(limitOf)).toEqual([undefined, 0, 100_000, 1_500, 64]);
  });

  test("names are of one domain, with or without a dot at its end, and answered where one says", () => {
    const dnsOf = (...words: string[]) => read(words).dns;
    expect(dnsOf()).toEqual({ domain: "weave.internal", ttl: 1, listenAt: ["169.254.67.83"] });
    expect(dnsOf("--dns-domain=Shop.Example.")).toMatchObject({ domain: "shop.example" });
    expect(dnsOf("--dns-listen-address=127.0.0.1,fd00::1").listenAt).toEqual(["169.254.67.83", "127.0.0.1", "fd00::1"]);
    expect(dnsOf("--no-dns", "--dns-listen-address=127.0.0.1").listenAt).toEqual([]);
  });

  test.each([
    [["--dns-domain=*.local"]],
    [["--dns-domain=a..b"]],
    [["--dns-listen-address=here"]],
    [["--port", "0"]],
    [["--port", "65536"]],
    [["--mtu=9001"]],
    [["--ipv6", "--mtu=1279"]],
    [["--ipv6", "--mode=routed"]],
    [["--ipalloc-range=10.32.0.1/12"]],
    [["--ipalloc-range=10.32.0.0/30"]],
    [["--ipalloc-default-subnet=10.32.1.1/24"]],
    [["--ipalloc-default-subnet=10.48.0.0/24"]],
    [["--ipalloc-default-subnet=10.0.0.0/8"]],
    [["--ipalloc-default-subnet=10.32.1.0/31"]],
    [["--name=a b"]],
    [["--flows=maybe"]],
    [["--open=false"]],
    [["--no-mtu"]],
    [["--metrics-address="]],
    [["--relay=0"]],
    [["--relay=10"]],
    [["--relay=63kbit"]],
    [["--relay=1001gbit"]],
    [["--state-dir=relative"]],
    [["--identity=maybe"]],
    [["--identity=new"]],
    [["--password=secret"]],
    [["--nope"]],
    [["-p"]],
    [["--port"]],
    [["a host"]],
  ])("%j is refused", (words) => {
    expect(codeOf(words)).toBe("CONFIG_INVALID");
  });

  test("a line of the file that is none is refused with its number", () => {
    expect(() => read([], "port = 1\nnonsense")).toThrow(/line 2/);
  });

  test("options and values of a newer release are refused with the command that removes them", () => {
    expect(() => read([], "port = 1\nmotd = hi")).toThrow(/line 2: unknown option motd.*weave unset motd$/);
    expect(() => read([], "motd = hi\nsafe = 1\nmotd = ho")).toThrow(/weave unset motd safe$/);
    expect(() => read([], "log-level = chatty")).toThrow(/line 1: .*weave unset log-level$/);
    // The command would not help with a flag, and it refuses to change the mode of a mesh.
    expect(() => read(["--log-level=chatty"], "log-level = info")).toThrow(/^(?!.*weave set)/);
    expect(() => read([], "mode = new")).toThrow(/^(?!.*weave set)/);
  });

  test("a password comes from the environment or a file, the file first, and its first line only", () => {
    const environment = { WEAVE_PASSWORD: "the password from the environment" };
    writeFileSync(`${directory}/password`, "the password from the file\nmore\n");
    expect(read([], "", environment).password).toBe(environment.WEAVE_PASSWORD);
    expect(read([`--password-file=${directory}/password`], "", environment).password).toBe(
      "the password from the file",
    );
    expect(codeOf([`--password-file=${directory}/none`])).toBe("CONFIG_FILE_UNREADABLE");
  });

  test("a cipher is not named for an open mesh, which is not encrypted", () => {
    const password = { WEAVE_PASSWORD: "secret".repeat(4) };
    expect(read([], "cipher = nacl", password).cipher).toBe("nacl");
    expect(read(["--cipher=aes-256-gcm"], "cipher = nacl", password).cipher).toBe("aes-256-gcm");
    expect(read(["--cipher=auto"]).cipher).toBe("auto");
    expect(codeOf(["--cipher=nacl", "--open"])).toBe("CONFIG_INVALID");
    for (const cipher of ["none", "aes", "AES-256-GCM", ""]) {
      expect(() => read([`--cipher=${cipher}`], "", password)).toThrow(
        "is not valid. Use auto, aes-256-gcm, chacha20-poly1305 or nacl",
      );
    }
  });

  test("a password file that everybody can read is told", () => {
    const file = `${directory}/password`;
    writeFileSync(file, `${"secret".repeat(4)}\n`);
    chmodSync(file, 0o640);
    expect(read([`--password-file=${file}`]).warnings).toEqual([]);
    chmodSync(file, 0o644);
    expect(read([`--password-file=${file}`]).warnings).toEqual([expect.stringContaining(`chmod o= ${file}`)]);
    chmodSync(file, 0o602);
    expect(read([`--password-file=${file}`]).warnings).toHaveLength(1);
  });

  test("whatever is given, the answer is a configuration or a named error", async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.oneof(fc.string(), fc.constantFrom("--port", "--mtu=1", "h1"))),
        fc.string(),
        (words, file) => {
          try {
            const { port } = read(words, file);
            expect(port).toBeGreaterThan(0);
          } catch (error) {
            expect((error as WeaveError).code).toMatch(/^CONFIG_/);
          }
        },
      ),
      { numRuns: 200 },
    );
  });
});
