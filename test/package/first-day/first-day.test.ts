/**
 * A new user's first day: the guides' own lines, on machines with systemd, the package, Docker, ufw and NATs. After each task all
 * machines lose their power. Then each promise of the guides so far must hold again without a command, and `weave doctor` must be content.
 */
import { afterAll, beforeAll, beforeEach, describe, expect, test, vi } from "vitest";
import type { Finding } from "../../../weave-cli/doctor/finding.ts";
import { Reader, type Step, stepsOf } from "./reader.ts";
import { World } from "./world.ts";

const minute = 60_000;
const world = new World();
const reader = new Reader(world);
const promises = new Map<string, Step>();
const on = (host: string, line: string) => world.computer(host).ok(line);
const soon = <Result>(check: () => Promise<Result>) => vi.waitFor(check, { timeout: 1.5 * minute, interval: 1_000 });
const guide = (heading: string) => stepsOf("first-day", heading);

beforeAll(() => world.build(), 30 * minute);
afterAll(() => world.end(), 5 * minute);

// Each task builds on the one before.
let hasFailed = false;
beforeEach(({ skip, onTestFailed }) => {
  skip(hasFailed);
  onTestFailed(() => {
    hasFailed = true;
  });
});

async function follow(steps: readonly Step[]): Promise<void> {
  await reader.follow(steps);
  for (const step of steps) if (step.promise) promises.set(`${step.host} ${step.command}`, step);
}

async function expectHealthy(hosts = ["vps", "home", "office"]): Promise<void> {
  await Promise.all(hosts.map((host) => on(host, "weave doctor")));
}

async function expectItLasts(): Promise<void> {
  await expectHealthy();
  await world.powerCut();
  for (const step of promises.values()) await soon(() => reader.take(step));
  await soon(expectHealthy);
}

test("1. three hosts", async () => {
  await follow(guide("1."));
  await expectItLasts();
  await soon(async () => expect(await on("home", "weave status")).toMatch(/^office .* direct /m));
});

test("2. Compose", async () => {
  await follow(guide("2."));
  // The unit's sandbox must let the router hold the start of such a container.
  const limited = "docker run --rm --network weave --label weave.egress=web busybox sh -c";
  expect(await on("office", `${limited} 'wget -qO- web && ! nslookup www.example.com'`)).toContain("nginx");
  await expectItLasts();
});

test("3. names in a shell", async () => {
  await follow(guide("3."));
  await on("vps", "weave set --relay 100mbit && curl -sS web");
  await expectItLasts();
  expect(await on("vps", "weave set")).toMatch(/^relay +100mbit/m);
  const [, home] = /^home .*?(10(\.\d+){3})/m.exec(await on("office", "weave status")) ?? [];
  const { stderr } = await world.computer("office").type(`ssh -o ConnectTimeout=2 ${home} true`);
  expect(stderr, "a host that is not exposed").toContain("timed out");
});

test("4. a published service, and a laptop with WireGuard", async () => {
  await follow(stepsOf("publish", "A proxy"));
  await world.add("laptop");
  await follow(["On the server", "On the device"].flatMap((heading) => stepsOf("wireguard", heading)));
  await expectItLasts();
  expect(await on("laptop", "ssh office hostname")).toBe("office\n");
  await on("laptop", "getent hosts www.example.com");
});

test("5. a confined server", async () => {
  await follow(guide("5."));
  await expectItLasts();
  expect(await on("vps", "weave ps --all-hosts; weave network ls")).not.toMatch(/shop-db-1|shop_back/);
  await world.remove("laptop");
  for (const [key, { host }] of promises) if (host === "laptop") promises.delete(key);
});

test("6. a policy", async () => {
  await follow(guide("6."));
  await expectItLasts();
});

test("7. the printer", async () => {
  await follow(guide("7."));
  await expectItLasts();
  expect(await on("home", "ssh 192.168.5.10 hostname"), "the gateway's own address").toBe("office\n");
  expect((await world.computer("vps").type("curl -sS -m 2 192.168.5.50:631")).status, "the confined server").not.toBe(
    0,
  );
});

/** Replaces a computer with a new one that has only the exported file. */
async function replace(host: string): Promise<void> {
  await reader.follow(guide("Save the settings"));
  const file = await on("home", "cat mesh.yaml");
  await world.add(host);
  for (const { name } of world.computers) await on(name, `cat >mesh.yaml <<'END'\n${file}END`);
}

async function expectNoDifference(): Promise<void> {
  for (const host of ["vps", "home", "office"])
    await soon(async () =>
      expect(JSON.parse(await on(host, "weave diff -f mesh.yaml --prune --json"))).toMatchObject({
        changes: [],
        waiting: [],
      }),
    );
}

test("8. a dead member", async () => {
  await replace("office");
  await follow(["A host has failed", "2."].flatMap(guide));
  await expectNoDifference();
  await expectItLasts();
});

test("8. the lost server", async () => {
  await on("vps", "weave publish add web 8080:80");
  await on("home", "weave publish approve vps web 80/tcp");
  const visit = { host: "office", command: "curl -sS 203.0.113.10:8080", promise: { succeeds: true, text: "nginx" } };
  await soon(() => follow([visit]));
  await replace("vps");
  await follow(guide("The server is lost"));
  await expectNoDifference();
  await follow(stepsOf("publish", "A proxy"));
  await expectItLasts();
});

describe("9. doctor names the cause first", () => {
  const drop = (hook: string, match: string) =>
    `nft 'table inet planted { chain faults { type filter hook ${hook} priority 0; ${match} drop; }; }'`;
  const undrop = "nft delete table inet planted";

  /** Returns the finding. */
  function expectFirst(host: string, code: string, text: string): Promise<Finding> {
    return soon(async () => {
      const { status, stdout } = await world.computer(host).type("weave doctor --json");
      const [first] = (JSON.parse(stdout) as { findings: [Finding] }).findings;
      expect([status, first.code], stdout).toEqual([1, code]);
      expect(JSON.stringify(first)).toContain(text);
      return first;
    });
  }

  // Where the text is missing, doctor must print the repair itself.
  test.for([
    { host: "home", code: "router", plant: "weave stop", repair: "weave launch" },
    { host: "home", code: "unit", plant: "systemctl disable weave", repair: "systemctl enable weave" },
    { host: "vps", code: "firewall-tcp-input", plant: "ufw delete allow 6783", repair: "ufw allow 6783" },
    {
      host: "home",
      code: "firewall-udp-output",
      plant: drop("output", "udp dport 6783"),
      text: "planted",
      repair: undrop,
    },
  ])("$code", async ({ host, code, plant, text, repair }) => {
    await on(host, plant);
    await expectFirst(host, code, text ?? repair);
    await on(host, repair);
    await soon(expectHealthy);
  });

  test("a full disk", async () => {
    await world.computer("office").fillDisk();
    await on("home", "docker run -d --rm --network weave --name newcomer nginx");
    await expectFirst("office", "disk", "/var/lib/weave");
    await soon(() => on("office", "curl -sS newcomer"));
    await world.computer("office").freeDisk();
    await soon(expectHealthy);
  });

  test("a copied disk", async () => {
    const remedy = "weave join --identity new TOKEN";
    await world.add("copy", world.computer("office"));
    await Promise.any(["office", "copy"].map((host) => expectFirst(host, "identity", remedy)));
    await reader.follow([
      { host: "home", command: "weave invite" },
      { host: "copy", command: remedy },
    ]);
    await soon(() => expectHealthy(["office", "copy"]));
    await world.remove("copy");
    await on("home", "weave host rm copy");
    await soon(expectHealthy);
  });

  test("and all is well again", async () => {
    await reader.follow(guide("9."));
    await expectItLasts();
  });
});

test("10. the map", async () => {
  await follow(guide("10."));
  await expectItLasts();
  const [link] = /http:\/\/\S+/.exec(await on("home", "weave map")) ?? [];
  expect(await on("home", `curl -fsSL --cookie '' '${link}'`)).toContain("<title>");
});

test("11. removal", async () => {
  await reader.follow(guide("11."));
  await on("office", "timeout 10 docker rm -f shop-db-1");
  const traces = /weave|^67\d\d:|169\.254\.67\.83/im;
  const listing =
    "ip link; ip rule; nft list ruleset; docker network ls; resolvectl; ls /etc /var/lib /etc/systemd/system/*";
  expect(await on("office", listing)).not.toMatch(traces);
  await world.powerCut();
  await soon(() => expectHealthy(["vps", "home"]));
  await reader.take({ host: "home", command: "weave reset", promise: { succeeds: false, text: "admin" } });
  await on("home", "apt-get purge -y weave");
  expect(await on("home", listing), "after a purge without a reset").not.toMatch(traces);
});
