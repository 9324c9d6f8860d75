/** docs/guides/automate.md with Debian's Ansible, and docs/guides/share.md with Docker, as the pages have them. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { scratchNamespace } from "../../../host/testing/scratch-namespace.ts";
import { entryInto } from "../../../weave-cli/lab/exec.ts";
import { ipBatch } from "../../../weave-cli/lab/ip-batch.ts";
import { blocksOf } from "../../markdown.ts";
import { stepsOf } from "../../package/first-day/reader.ts";
import { containerLab, soon } from "../support/container-lab.ts";
import { placeUfw } from "../support/host/firewall-hosts.ts";
import { until } from "../support/mesh-lab.ts";

const server = "busybox sh -c 'echo Welcome >/index.html; exec httpd -f -h /'";

describe("Ansible", () => {
  const lab = containerLab({ hosts: 3, bare: { nats: { h2: "port-restricted", h3: "port-restricted" } } });
  const { directory } = lab;
  const serverAddress = "10.99.0.1";

  /** Lab hosts have no sshd, so Ansible starts a Python that enters the host. Returns the line of the inventory. */
  async function inventoryLine(name: string, member: string): Promise<string> {
    const { args, environment } = await entryInto({ lab: lab.name, member, command: "/usr/bin/python3", args: [] });
    const words = [...Object.entries(environment).map((pair) => pair.join("=")), "nsenter", ...args];
    const python = join(directory, `python-${name}`);
    writeFileSync(python, `#!/bin/sh\nexec env '${words.join("' '")}' "$@"\n`, { mode: 0o755 });
    return `${name} ansible_connection=local ${member === "h1" ? `ansible_host=${serverAddress}` : ""} ansible_python_interpreter=${python}\n`;
  }

  /** The lab's hosts have weave already. */
  async function output(): Promise<string> {
    const words = ["-i", join(directory, "inventory"), "--skip-tags", "install", join(directory, "weave.yaml")];
    const environment = {
      LC_ALL: "C.UTF-8",
      ANSIBLE_HOME: directory,
      ANSIBLE_REMOTE_TEMP: directory,
      ANSIBLE_GATHERING: "explicit",
    };
    // Ansible refuses the sockets that Node gives it as its output.
    const script = 'ansible-playbook "$@" </dev/null 2>&1 | cat';
    return (await run("sh", ["-c", script, "sh", ...words], { environment, timeoutMs: 280_000 })).stdout;
  }

  /** The number of changes on each host. */
  async function play(): Promise<Record<string, number>> {
    const stdout = await output();
    const recap = [...stdout.matchAll(/^(\w+) +: ok=\d+ +changed=(\d+) +unreachable=0 +failed=0/gm)];
    expect(recap, stdout).toHaveLength(3);
    return Object.fromEntries(recap.map(([, host, count]) => [host, Number(count)]));
  }

  async function expectItWorks(): Promise<void> {
    for (const name of ["office", "printer"]) {
      const pings = async () =>
        (await lab.exec("h2", "sh", "-c", `ping -c1 -W1 $(weave dns lookup ${name})`)).status === 0;
      await until(pings, { what: `home to reach ${name}`, everyMs: 300 });
    }
    // A published port takes only visitors with public addresses, which the lab's hosts lack.
    await using visitor = await scratchNamespace("visitor");
    const [router] = await lab.pidsOf("h1");
    await run("ip", ["link", "add", "eth0", "type", "veth", "peer", "visitor", "netns", `${router}`], {
      netns: visitor.path,
    });
    await ipBatch(
      ["address add 198.18.0.2/30 dev eth0", "link set eth0 up", "route add default via 198.18.0.1"],
      visitor.path,
    );
    await lab.sh("h1", "ip address add 198.18.0.1/30 dev visitor; ip link set visitor up");
    await soon(
      async () => (await visitor.run("curl", "-s", "--noproxy", "*", "-m", "2", `${serverAddress}:8080`)).stdout,
    ).toBe("Welcome\n");
    for (const host of ["h1", "h2", "h3"]) await lab.sh(host, `weave diff --prune -f ${join(directory, "mesh.yaml")}`);
  }

  /** The other hosts hear nothing of it. */
  async function destroy(host: string): Promise<void> {
    await lab.signal(host, "SIGKILL");
    await lab.sh(host, "weave reset --force; rm -f /etc/weave/token");
  }

  test("the playbook sets up the guide's hosts, and its second run changes nothing", { timeout: 600_000 }, async () => {
    const page = readFileSync(new URL("../../../docs/guides/automate.md", import.meta.url), "utf8");
    for (const { text } of blocksOf(page).filter(({ language }) => language === "yaml"))
      writeFileSync(join(directory, /^# (\S+)/.exec(text)?.[1] ?? ""), text);
    const lines = await Promise.all(["vps", "home", "office"].map((name, at) => inventoryLine(name, `h${at + 1}`)));
    writeFileSync(join(directory, "inventory"), lines.join(""));
    await placeUfw(lab, "h1");
    await lab.ok("h3", "sh", "-ec", "ip link add lan up type bridge; ip address add 192.168.5.50/24 dev lan");

    expect(await play()).toEqual({ vps: 5, home: 2, office: 4 });
    expect(await play()).toEqual({ vps: 0, home: 0, office: 0 });
    await lab.startDocker("h2");
    await lab.sh("h2", `docker run -d --network weave --name web ${server}`);
    await expectItWorks();
  });

  test("it rebuilds a lost server", { timeout: 600_000 }, async () => {
    await destroy("h1");
    expect(await play()).toEqual({ vps: 5, home: 1, office: 0 });
    await expectItWorks();
  });

  test("it founds no second mesh on a new admin, also while no router runs", { timeout: 600_000 }, async () => {
    await destroy("h2");
    for (const host of ["h1", "h3"]) await lab.sh(host, "weave stop");
    expect(await output()).toMatch(/fatal: \[home\].*Run weave admin add on another host/s);
    await lab.sh("h2", "test ! -e /var/lib/weave/identity.json");
  });
});

describe("a friend", () => {
  const lab = containerLab({ hosts: 2, bare: {} });
  const hosts: Readonly<Record<string, string>> = { home: "h1", friend: "h2" };
  const { sh } = lab;
  const dns = "--dns 169.254.67.83";

  test("reaches the shared service, and nothing else", { timeout: 600_000 }, async () => {
    await Promise.all(Object.values(hosts).map((host) => lab.startDocker(host)));
    await sh("h1", "weave launch; weave expose; weave route add 10.99.7.0/24; weave dns approve h1 printer");
    await sh("h1", "weave dns add printer 10.99.7.50; weave apply -f test/policy/deny-web.yaml");
    for (const name of ["web", "db"]) await sh("h1", `docker run -d --network weave ${dns} --name ${name} ${server}`);
    const addressOf = (name: string) => sh("h1", `weave dns lookup ${name}`);
    const [db, home] = [await addressOf("db"), await addressOf("h1")];

    let token = "";
    for (const { host, command, promise } of stepsOf("share", "# Share")) {
      const printed = await sh(hosts[host] ?? "", command.replace("TOKEN", token));
      expect(printed).toContain(promise?.text ?? "");
      token = /weave join (\S+)/.exec(printed)?.[1] ?? token;
    }

    // The friend's container takes names that web uses, and sends through web.
    await sh(
      "h2",
      `docker run -d --network shared ${dns} --name db --network-alias api.example.com --cap-add NET_ADMIN ${server}`,
    );
    const web = await sh("h2", "weave dns lookup web --network shared");
    const reached = (prefix: string, ...targets: string[]) =>
      sh(
        "h2",
        `for to in ${targets.join(" ")}; do if ${prefix} ping -c1 -W1 $to >/dev/null 2>&1; then echo $to; fi; done`,
      );
    const bridge = await sh("h1", "docker network inspect docker_gwbridge -f '{{(index .IPAM.Config 0).Gateway}}'");
    await sh("h2", `for to in ${db} ${home} ${bridge} 10.99.0.1; do docker exec db ip route add $to via ${web}; done`);
    expect(await reached("docker exec db", web, db, home, bridge, "10.99.0.1")).toBe(web);
    expect(await reached("", db, home)).toBe("");
    const isKnown = async () => (await sh("h1", "weave dns lookup db --network shared || :")) !== "";
    await until(isKnown, { what: "the friend's db on home" });
    const lookUp = async (name: string) =>
      (await lab.client("h1").call("POST /v1/names/lookup", { name, networks: [], from: web })).addresses;
    expect([await lookUp("db"), await lookUp("api.example.com")]).toEqual([[db], []]);
    expect(await sh("h1", "docker exec web nslookup -type=a db")).toContain(db);

    const shown = await sh("h2", "weave ps --all-hosts; weave dns ls; weave route ls; weave network ls");
    expect(await sh("h2", "weave host ls; weave policy ls")).toMatch(/h1 .*deny-web/s);
    expect(shown).toContain(web);
    for (const hidden of [db, "printer", "10.99.7.0"]) expect(shown).not.toContain(hidden);

    await sh("h1", `docker run -d --network shared ${dns} --name apart ${server}`);
    expect((await lab.exec("h1", "weave", "trace", "apart", "printer")).stdout).toMatch(
      /apart is on network shared, but .*network weave/,
    );

    await sh("h1", "weave host rm h2");
    await until(async () => (await reached("docker exec db", web)) === "", { what: "the access to end" });
  });
});
