/** Tests how denied connections fail, names with private addresses, and Docker inside a restricted container. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { labKill, labStart } from "../../../weave-cli/lab/power.ts";
import { type Box, isFull, soon } from "../support/container-lab.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { egressLab, forbidden, hostAddresses, withPrograms } from "../support/policy/egress-lab.ts";
import { dockerClient, giveOwnRun } from "../support/runtimes/docker-host.ts";
import { busyboxImage, podman5Configure, podmanClear } from "../support/runtimes/podman-host.ts";

const program = `${import.meta.dirname}/../support/policy/egress-connections.py`;
const inContainer = "/usr/bin/python3 /lab/egress-connections.py";
const refused = "ECONNREFUSED";
const aborted = "ECONNABORTED";
/** The lab's name server resolves this name to the address. */
const nameOf = (address: string) => `to-${address.replaceAll(".", "-")}.example.org`;

type Lab = ReturnType<typeof egressLab>;

/** @param hasIpv6Egress whether containers reach the internet by IPv6 */
function journeyOn(lab: Lab, runtime: "docker" | "podman", hasIpv6Egress: boolean) {
  const { sh, says } = lab;
  const client = runtime === "docker" ? dockerClient : "podman";
  let near: Box;
  let far: Box;
  let farServer: LabProgram;
  let inputs = 0;

  beforeAll(async () => {
    [near, far] = await Promise.all([lab.attach("h1", "--name near"), lab.attach("h2", "--name far")]);
    const serve = (member: Box | string) => lab.start(member, "python3", program, "serve", "7", "8");
    farServer = serve(far);
    for (const server of [farServer, serve(near), serve("h1")]) await server.printed("listening");
    await lab.settled("h1", "h2");
  });

  /** Starts a container for the current test. */
  async function run(name: string, flags: string): Promise<void> {
    onTestFinished(async () => {
      await sh("h1", `${runtime} rm -f ${runtime === "podman" ? "-t0" : ""} ${name}`);
    });
    await sh("h1", `${runtime} run -d --name ${name} --network weave ${flags} ${withPrograms} ${busyboxImage}`);
  }

  const statesOf = (targets: readonly string[], line: string) =>
    Object.fromEntries(line.split(",").map((state, at) => [targets[at], state]));

  /** Connects once to each key of `expected`. */
  async function expectStates(container: string, expected: Readonly<Record<string, string>>): Promise<void> {
    const targets = Object.keys(expected);
    const line = await sh("h1", `${runtime} exec ${container} ${inContainer} try ${targets.join(" ")}`);
    expect(statesOf(targets, line)).toEqual(expected);
  }

  /** Opens connections that stay idle. Returns a function that tries them, and returns those that are no longer open. */
  async function hold(member: Box | string, command: string, targets: readonly string[]) {
    const input = await lab.file(`input-${++inputs}`, "");
    const holder = lab.start(member, "sh", "-c", `tail -f ${input} | ${command} hold ${targets.join(" ")}`);
    let lines = 0;
    const notOpen = async () => {
      await holder.printed(new RegExp(`^(.*\n){${++lines}}`));
      const states = Object.entries(statesOf(targets, holder.stdout().split("\n")[lines - 1] ?? ""));
      return Object.fromEntries(states.filter(([, state]) => state !== "open"));
    };
    expect(await notOpen()).toEqual({});
    return async () => {
      await sh("h1", `echo >>${input}`);
      return notOpen();
    };
  }
  const holdIn = (container: string, targets: readonly string[]) =>
    hold("h1", `${client} exec -i ${container} ${inContainer}`, targets);

  test("a denied connection is refused at its first packet, and shown as denied", async () => {
    await run("job", "-l weave.egress=api.example.com:7,0.0.0.0/0:8,[::/0]:8");
    const own = hasIpv6Egress ? hostAddresses : [hostAddresses[0]];
    const routed = [...own, forbidden.ipv4, ...(hasIpv6Egress ? [forbidden.ipv6] : [])];
    const bridged = [near.address, near.ipv6, far.address, far.ipv6];
    // Resolve the neighbours first, because a new container's first solicitation may get no answer.
    await expectStates("job", Object.fromEntries([...own, ...bridged].map((to) => [`tcp,${to},8`, "open"])));
    const denied = [...[...routed, ...bridged].map((to) => `tcp,${to},7`), ...routed.map((to) => `udp,${to},7`)];
    await expectStates("job", {
      "tcp,api.example.com,7": "open",
      ...Object.fromEntries(denied.map((to) => [to, refused])),
    });
    for (const row of [
      `${forbidden.ipv4} +tcp/7`,
      `${forbidden.ipv4} +udp/7`,
      `${near.name} +tcp/7`,
      `${far.name} +tcp/7`,
    ])
      await soon(() => sh("h1", "weave flows job")).toMatch(new RegExp(`${row} .*denied by weave.egress`));
    expect((await sh("h1", "weave flows job")).match(/\/7 .*allowed/g)).toHaveLength(1);
    expect(await says("h1", "weave trace job near:7")).toContain("(egress_label)");
    expect(await lab.takeLeaks()).toEqual([]);
  });

  test("a list with containers leaves a new container one retransmission to become known", async () => {
    await run("job", "-l weave.egress=near:7");
    const late = `${refused} after a retransmission`;
    await expectStates("job", {
      "tcp,near,7": "open",
      [`tcp,${far.address},7`]: late,
      [`tcp,${far.ipv6},7`]: late,
      [`tcp,${forbidden.ipv4},7`]: refused,
    });
  });

  test("rm ends the connections that it denies at both ends, and no others", async () => {
    await run("job", `-l weave.egress=api.example.com,a.example.org,far:7,far:8,${hostAddresses[0]}`);
    const server = lab.start("h1", "sh", "-c", `exec ${client} exec job ${inContainer} serve 9`);
    await server.printed("listening");
    const address = await lab.known("h1", "job");
    const incoming = await hold(far, `python3 ${program}`, [`tcp,${address},9`, `udp,${address},9`]);
    const ended = ["tcp,a.example.org,7", "tcp,far,8", `tcp,${far.ipv6},8`, `tcp,${hostAddresses[0]},7`];
    const outgoing = await holdIn("job", [...ended, "tcp,api.example.com,7", "tcp,far,7", "udp,far,7"]);
    const datagrams = await holdIn("job", [`udp,${hostAddresses[0]},7`]);
    await sh("h1", `weave egress rm job a.example.org far:8 ${hostAddresses[0]}`);
    expect(await datagrams()).toEqual({ [`udp,${hostAddresses[0]},7`]: refused });
    await farServer.printed("reset 8\nreset 8\n");
    expect(await outgoing()).toEqual(Object.fromEntries(ended.map((target) => [target, aborted])));
    expect(await incoming()).toEqual({});
    await sh("h1", `weave egress add job ${hostAddresses[0]}`);
    expect(await datagrams()).toEqual({});
  });

  test("a private address opens only for a name with private:, and the denial names that entry", async () => {
    const [mirror, forge, metadata] = [nameOf(forbidden.lan), nameOf("192.168.5.1"), nameOf("169.254.169.254")];
    const inMesh = nameOf(near.address);
    await run("job", `-l weave.egress=${mirror},private:${forge}:7,private:${inMesh},private:${metadata}`);
    await expectStates("job", {
      [`tcp,${mirror},7`]: refused,
      [`tcp,${forge},7`]: "open",
      [`tcp,${forge},8`]: refused,
      [`tcp,${inMesh},7`]: refused,
      [`tcp,${metadata},7`]: refused,
    });
    const trace = async (name: string) => (await says("h1", `weave trace job ${name}:7`)).replace(/\s+/g, " ");
    expect(await trace(metadata)).toContain("name entries never allow link-local, metadata or mesh addresses");
    expect(await trace(forge)).toContain("responded on TCP port 7");
    const text = await trace(mirror);
    expect(text).toContain(`resolves to ${forbidden.lan} (a private address)`);
    expect(await lab.takeLeaks()).toEqual([]);
    await sh("h1", /weave egress add job private:\S+:7/.exec(text)?.[0] ?? expect.fail(text));
    await expectStates("job", { [`tcp,${mirror},7`]: "open", [`tcp,${mirror},80`]: refused });
    await lab.takeLeaks();
  });

  test("the runtime's name for the host allows the host, even after a restart of the router", async () => {
    const name = runtime === "docker" ? "host.docker.internal" : "host.containers.internal";
    await run("job", `-l weave.egress=${name}:7 ${runtime === "docker" ? `--add-host ${name}:host-gateway` : ""}`);
    const held = await holdIn("job", [`tcp,${name},7`]);
    await labKill(lab.name, "h1", "router");
    await labStart(lab.name, "h1");
    await lab.settled("h1");
    await expectStates("job", {
      [`tcp,${name},7`]: "open",
      [`tcp,${name},8`]: refused,
      [`tcp,${forbidden.lan},7`]: refused,
    });
    expect(await held()).toEqual({});
  });

  return { run, holdIn, expectStates, far: () => far };
}

/** The privileges for an inner Docker. With Docker 20, `--privileged` fails on a machine whose root lacks any capability. */
const privileges = `--cap-add SYS_ADMIN --cap-add NET_ADMIN ${["seccomp", "apparmor", "systempaths"].map((name) => `--security-opt ${name}=unconfined`).join(" ")}`;

/** Runs the machine's own Docker inside a container, with the lab's images. */
const innerDocker = `export PATH=/usr/sbin:/usr/bin:/bin DOCKER_RAMDISK=1
for group in $(busybox awk '$3 ~ /^cgroup/ { print $2 }' /proc/mounts); do mount -o remount,bind,rw $group; done
mkdir -p /run /var; ln -s /run /var/run
exec dockerd --storage-driver vfs --bip 172.29.0.1/24 --data-root /tmp/docker 2>&1`;

describe.each(isFull ? ([20, 28, 29] as const) : ([20, 28] as const))("Docker %i", (release) => {
  const lab = egressLab();
  const { sh, says } = lab;
  beforeAll(async () => {
    await lab.startDockerWithStub(release);
    const options = "-o com.docker.network.bridge.name=docker_gwbridge -o com.docker.network.bridge.enable_icc=false";
    if (release >= 28) await sh("h1", `docker network create --ipv6 ${options} docker_gwbridge`);
  });
  const { run, holdIn, expectStates, far } = journeyOn(lab, "docker", release >= 28);

  test("a running container that becomes restricted loses only the connections that the list denies", async () => {
    await sh(
      "h1",
      "docker network create -d weave --ipam-driver weave --label weave.egress=api.example.com,far:7 jobs",
    );
    await run("free", "");
    const held = await holdIn("free", ["tcp,api.example.com,7", "tcp,a.example.org,7", "tcp,far,7", "tcp,far,8"]);
    await sh("h1", "docker network connect jobs free");
    await lab.settled("h1");
    expect(await held()).toEqual({ "tcp,a.example.org,7": aborted, "tcp,far,8": aborted });
  });

  test("a host without IPv6 routes still resets a connection between containers", async () => {
    await sh("h1", "ip -6 route del default");
    onTestFinished(async () => {
      await sh("h1", "ip -6 route add default via 2001:db8:5::fe");
    });
    await run("job", "-l weave.egress=[::/0]:8");
    await expectStates("job", { [`tcp,${far().ipv6},8`]: "open", [`tcp,${far().ipv6},7`]: refused });
  });

  test("a job reaches the containers of its own Docker, and they reach only its list", async () => {
    const mounts = `-v /etc/alternatives:/etc/alternatives:ro -v ${lab.directory}/busybox.tar:/busybox.tar:ro`;
    await run(
      "job",
      `${release < 28 ? privileges : "--privileged"} -l weave.egress=api.example.com,a.example.org ${mounts}`,
    );
    await lab.start("h1", dockerClient, "exec", "job", "sh", "-c", innerDocker).printed("API listen on");
    const inner = `docker exec job /usr/bin/docker`;
    await sh("h1", `${inner} load -qi /busybox.tar; ${inner} network create own`);
    await sh(
      "h1",
      `${inner} run -d --name web -p 8080:80 ${withPrograms.replace(/\S+:\/lab:/, "/lab:/lab:")} ${busyboxImage} httpd -f -h /www`,
    );
    for (const url of ["172.29.0.2", "127.0.0.1:8080"])
      await soon(() => says("h1", `docker exec job timeout 5 wget -qO- ${url}`)).toBe("hello\n");
    const attempts = `wget -qO- api.example.com; wget -qO- secret.example.net; wget -qO- ${forbidden.ipv4}`;
    for (const network of ["bridge", "own"])
      expect(
        await says("h1", `${inner} run --rm --network ${network} ${busyboxImage} sh -c 'exec 2>&1; ${attempts}'`),
      ).toMatch(/^hello\n.*bad address 'secret.example.net'\n.*Connection refused\n$/);
    expect(await lab.takeLeaks()).toEqual([]);
    expect(await lab.queries()).not.toContain("secret.example.net");

    // The router cannot abort a nested container's socket, so the rules reset the connection at its next packet.
    const held = await holdIn("job /usr/bin/docker exec -i web", ["tcp,api.example.com,7", "tcp,a.example.org,7"]);
    await sh("h1", "weave egress rm job a.example.org");
    expect(await held()).toEqual({ "tcp,a.example.org,7": "ECONNRESET" });
  });
});

describe("podman", () => {
  const lab = egressLab();
  journeyOn(lab, "podman", true);
  beforeAll(async () => {
    // Otherwise a container gets no default route for IPv6.
    await lab.sh("h1", "sysctl -qw net.ipv6.conf.all.forwarding=1");
    await giveOwnRun(lab, "h1", lab.directory);
    await Promise.all([podman5Configure(lab, "h1", lab.directory), lab.makeImage()]);
    await lab.sh("h1", `podman load -qi ${lab.directory}/busybox.tar; podman network create -d weave --ipv6 weave`);
  });
  afterAll(() => podmanClear(lab, "h1"));
});
