/** A lab for the label weave.egress. h1 runs the containers, and reaches the internet of egress-internet.py through its LAN. */
import { spawn } from "node:child_process";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll } from "vitest";
import { type ScratchNamespace, scratchNamespace } from "../../../../host/testing/scratch-namespace.ts";
import { ipBatch } from "../../../../weave-cli/lab/ip-batch.ts";
import { labKill, labStart } from "../../../../weave-cli/lab/power.ts";
import { containerLab } from "../container-lab.ts";
import { netnsOf } from "../datapath/fast-path-lab.ts";
import { type LabProgram, programOf } from "../mesh-lab.ts";
import { type DockerRelease, endContainers } from "../runtimes/docker-host.ts";

export const nameServer = "192.168.5.53";
/** No container with the label may reach these. */
export const forbidden = { lan: "192.168.5.10", ipv4: "198.51.100.66", ipv6: "2001:db8:66::66" };
/** The public addresses of h1. */
export const hostAddresses = ["192.0.2.1", "2001:db8:5::1"] as const;
/** With these flags a container of the image busybox runs the machine's programs, and keeps its own /etc. */
export const withPrograms = `-v /usr:/usr:ro -v /usr/lib:/lib:ro -v /usr/lib64:/lib64:ro -v ${import.meta.dirname}:/lab:ro`;

/** Notes, just before a container's first instruction, whether its resolver is shut. `create` waits while the file `hold` exists. */
const runtime = (directory: string) => `#!/bin/sh
for id; do :; done
case " $* " in
  *" create "*) while [ -e ${directory}/hold ]; do touch ${directory}/held; sleep 0.05; done ;;
  *" start "*)
    pid=$(runc $1 $2 state $id | sed -n 's/.*"pid": \\([0-9]*\\).*/\\1/p')
    if nsenter -n -t $pid nft list table ip weave_resolver >/dev/null 2>&1; then echo shut; else echo open; fi >${directory}/start-$id ;;
esac
exec runc "$@"
`;

/** To be called at the top of a test file, or in a `describe`. */
export function egressLab() {
  const lab = containerLab({ hosts: 2, ipv6: true, containers: 0 });
  let internet: ScratchNamespace;
  let servers: LabProgram | undefined;
  let links = 0;

  /** Plugs a host into the LAN. h1 is plugged in from the start. */
  async function connect(host = "h1"): Promise<void> {
    const port = `port${++links}`;
    const number = host.slice(1);
    await ipBatch(
      [
        `link add site type veth peer name ${port} netns ${internet.name}`,
        `link set dev site address 02:00:00:00:05:0${number} up`,
        `address add 192.168.5.${number}/24 dev site`,
        `address add 192.0.2.${number}/32 dev site`,
        `address add 2001:db8:5::${number}/64 dev site nodad`,
        "route replace default via 192.168.5.254",
        "route replace default via 2001:db8:5::fe",
      ],
      netnsOf(lab, host),
    );
    await ipBatch([`link set dev ${port} master switch up`], internet.path);
    await lab.useNameServer(host, nameServer);
    // The host's errors about incomplete datagrams come after a second, and no rate limit hides a leak.
    const timers = "net.ipv4.ipfrag_time=1 net.netfilter.nf_conntrack_frag6_timeout=1";
    await lab.sh(host, `sysctl -qw ${timers} net.ipv4.icmp_ratemask=0 net.ipv6.icmp.ratelimit=0`);
  }

  beforeAll(async () => {
    internet = await scratchNamespace("internet");
    await ipBatch(
      [
        "link add name switch address 02:00:00:00:05:fe up type bridge",
        ...["192.168.5.254", nameServer, forbidden.lan].map((address) => `address add ${address}/24 dev switch`),
        "address add 2001:db8:5::fe/64 dev switch nodad",
        ...["198.18.0.0/16", "2001:db8:1::/64", forbidden.ipv4, forbidden.ipv6].map(
          (to) => `route add local ${to} dev lo`,
        ),
      ],
      internet.path,
    );
    await internet.run("sysctl", "-qw", "net.ipv6.ip_nonlocal_bind=1");
    await lab.file("www/index.html", "hello\n");
    await writeFile(join(lab.directory, "runtime"), runtime(lab.directory), { mode: 0o755 });
    const words = [`--net=${internet.path}`, "python3", join(import.meta.dirname, "egress-internet.py"), lab.directory];
    servers = programOf(spawn("nsenter", words), "the internet's servers");
    await servers.printed("listening");
    await connect();
  });
  afterAll(async () => {
    await servers?.stop();
    await internet[Symbol.asyncDispose]();
  });

  const linesOf = async (name: string) =>
    (await readFile(join(lab.directory, name), "utf8")).split("\n").filter(Boolean);
  const resolverAtStartOn = (host: string, name: string) =>
    lab.sh(host, `cat ${lab.directory}/start-$(docker inspect -f {{.Id}} ${name})`);

  return {
    ...lab,
    connect,
    /** The namespace of the internet, in which a test can start further servers. */
    internet: () => internet,
    /** The names that the name server was asked for. */
    queries: () => linesOf("queries"),
    /** The packets that reached a forbidden address or had the word SECRET, since the last call. In hex. */
    async takeLeaks(): Promise<readonly string[]> {
      const lines = await linesOf("forbidden");
      await writeFile(join(lab.directory, "forbidden"), "");
      return lines;
    },
    /** `shut` or `open`: the resolver of Docker's container at its last start. */
    resolverAtStart: (name: string) => resolverAtStartOn("h1", name),
    resolverAtStartOn,

    /** The host's name server is on its loopback interface, as on Ubuntu. Every release of Docker then asks it from the host's namespace. */
    async startDockerWithStub(release: DockerRelease, host = "h1"): Promise<void> {
      const flags = `-k --log-facility=- --pid-file= --no-resolv --no-hosts -c0 -z -a 127.0.0.1 -S ${nameServer}`;
      await lab.start(host, "sh", "-c", `exec dnsmasq ${flags} 2>&1`).printed("started");
      await lab.startDocker(host, {
        release,
        nameServer: "127.0.0.1",
        flags: [`--add-runtime=noting=${lab.directory}/runtime`, "--default-runtime=noting"],
      });
    },

    /** Cuts the power of a host, and starts its router again. It ends the containers of all hosts. */
    async reboot(host = "h1"): Promise<void> {
      await labKill(lab.name, host, "host");
      await endContainers(join(lab.directory));
      await rm(join(lab.directory, host, "run"), { recursive: true, force: true });
      await labStart(lab.name, host);
      await connect(host);
    },
  };
}
