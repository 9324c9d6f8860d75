/**
 * A network with its containers, on which the scenarios run. All places share the hosts of one lab, so each has a prefix for its
 * names and a port of its own. In a line of the shell, `@server` stands for this place's name of the container `server`.
 */
import { type MeshLab, until } from "../mesh-lab.ts";
import { busyboxImage } from "../runtimes/podman-host.ts";
import { machine, siteAddressOf } from "../topologies/site.ts";

/** `bridge` is the reference. `one host` and `two hosts` are on the network `weave`; `separate` is on two hosts too. */
export type PlaceKind = "bridge" | "one host" | "two hosts" | "separate";

/** The container engine of a lab: Docker or podman. */
export interface Engine {
  readonly runtime: "docker" | "podman";
  /** Docker's major release. */
  readonly release: number;
  /** The flags that dockerd starts with. */
  readonly flags: readonly string[];
}

/** The lab, as its places use it. */
export interface Ground extends Engine {
  readonly lab: MeshLab;
  /** The runtime's command. */
  readonly client: string;
  /** Flags of `run` that give a container the machine's programs, and the test's files in /test. */
  readonly volumes: readonly string[];
  /** Runs a command on a machine outside the mesh, and returns its output. */
  readonly outside: (command: readonly string[]) => Promise<string>;
  /** Stops dockerd, and starts it again. */
  restartDocker(host: string): Promise<void>;
  /** Cuts the host's power, and starts its router and its runtime again. Only containers with a restart policy of Docker return. */
  reboot(host: string): Promise<void>;
}

/** The containers that run on the first host in every place. */
const nearRoles = /^(client|near)/;
const prefixes = { bridge: "br", "one host": "one", "two hosts": "two", separate: "sep" } as const;
const ipv4 = /\b\d+\.\d+\.\d+\.\d+\b/g;
/** Addresses that mean the same in every place. */
const fixedAddress = /^(127|192\.0\.2|0|255)\./;
const helpers = `get() { timeout \${2:-5} busybox wget -qO- "http://$1" 2>/dev/null || echo failed; }
  addresses() { nslookup -type=\${2:-a} $1 | sed -n '3,$s/^Address: //p'; }
  udp() { /usr/bin/python3 -IS /test/udp.py ask "$@"; }`;

export class Place {
  readonly kind: PlaceKind;
  readonly ground: Ground;
  readonly network: string;
  /** The server's published port, and its port for UDP. */
  readonly port: number;
  /** The roles of the containers by their addresses, which the runtime reported. */
  readonly #roles = new Map<string, string>();

  constructor(kind: PlaceKind, ground: Ground) {
    this.kind = kind;
    this.ground = ground;
    this.network = kind === "bridge" || kind === "separate" ? this.named("@net") : "weave";
    this.port = 8080 + Object.keys(prefixes).indexOf(kind);
  }

  get isOnTwoHosts(): boolean {
    return this.kind === "two hosts" || this.kind === "separate";
  }

  hostOf(role: string): string {
    return this.isOnTwoHosts && !nearRoles.test(role) ? "h2" : "h1";
  }

  named(text: string): string {
    return text.replace(/(?<![\w$])@(?=[a-z])/gi, `${prefixes[this.kind]}-`);
  }

  /** Runs the runtime's command on the host of a container. @throws when it fails */
  async command(role: string, line: string, ...more: string[]): Promise<string> {
    const { lab, client } = this.ground;
    return (await lab.ok(this.hostOf(role), client, ...this.named(line).split(/\s+/).filter(Boolean), ...more)).trim();
  }

  /** Creates a network on each host of the place: a bridge, or a separate network as the guides teach it. */
  async createNetwork(name: string, flags = ""): Promise<void> {
    const driver = this.ground.runtime === "docker" ? "-d weave --ipam-driver weave" : "-d weave";
    for (const role of this.isOnTwoHosts ? ["client", "server"] : ["client"])
      await this.command(role, `network create ${this.kind === "bridge" ? "" : driver} ${flags} ${name}`);
  }

  /** Starts nginx in a container, and waits until it answers and the first host knows its name. */
  async start(role: string, flags = "", network = this.network): Promise<void> {
    await this.create(role, flags, network);
    await this.command(role, `start @${role}`);
    await this.started(role, network);
  }

  async create(role: string, flags = "", network = this.network): Promise<void> {
    const all = `--name @${role} --hostname @${role}-host ${this.joining(network)} ${flags}`;
    await this.command(role, `create ${all}`, ...this.ground.volumes, busyboxImage, "sh", "/test/start.sh");
  }

  /**
   * Creates the container `copy` with the settings that `inspect` shows for `role`, as an updater or a web panel does. The copy
   * gets its own host name.
   */
  async createFromInspect(role: string, copy: string): Promise<void> {
    const { lab, runtime, release } = this.ground;
    const [{ Config, HostConfig, NetworkSettings }] = JSON.parse(
      await this.command(role, `container inspect @${role}`),
    );
    const mac: string = NetworkSettings.Networks[this.network].MacAddress;
    if (runtime === "podman") return this.create(copy, `--mac-address ${mac}`);
    const body = {
      ...Config,
      Hostname: this.named(`@${copy}-host`),
      // Before Docker 25, a MAC is a setting of the container and not of its endpoint.
      ...(release < 25 && { MacAddress: mac }),
      HostConfig,
      NetworkingConfig: {
        EndpointsConfig: { [this.network]: { ...NetworkSettings.Networks[this.network], Aliases: [] } },
      },
    };
    const url = this.named(`http://docker/containers/create?name=@${copy}`);
    const curl = ["curl", "-sS", "--fail-with-body", "--noproxy", "*", "--unix-socket", "/var/run/docker.sock"];
    await lab.ok(this.hostOf(copy), ...curl, "--json", JSON.stringify(body), url);
  }

  /** The flags of `run` for a network, as the guides teach them. */
  joining(network = this.network): string {
    const { runtime, release } = this.ground;
    const needsDns = runtime === "docker" && release < 28 && this.kind !== "bridge" && network !== "weave";
    return `--network ${network}${needsDns ? " --dns 169.254.67.83" : ""}`;
  }

  /** Call it after each start of a container. */
  async started(role: string, network = this.network): Promise<void> {
    const address = await this.addressOf(role, network);
    this.#roles.set(address, role);
    const name = this.named(`@${role}`);
    const answers = async () => (await this.in(role, "get 127.0.0.1")) === `${role}-host`;
    await until(answers, { what: `nginx in ${name}`, timeoutMs: 20_000 }).catch(async (error: Error) => {
      const logs = await this.ground.lab.exec(this.hostOf(role), this.ground.client, "logs", name);
      throw new Error(`${error.message}: ${logs.stderr}`);
    });
    if (this.kind === "bridge") return;
    const isKnown = async () =>
      (await this.ground.lab.client("h1").call("GET /v1/names")).names.some(
        (one) => one.name === `${name}-host.weave.internal` && one.addresses.includes(address),
      );
    await until(isKnown, { what: `the name ${name} on h1` });
  }

  addressOf(role: string, network = this.network): Promise<string> {
    const format = `{{(index .NetworkSettings.Networks "${this.named(network)}").IPAddress}}`;
    return this.command(role, `container inspect @${role} --format`, format);
  }

  async remove(...roles: string[]): Promise<void> {
    const atOnce = this.ground.runtime === "podman" ? "--time 0" : "";
    for (const role of roles) await this.command(role, `rm --force ${atOnce} @${role}`);
  }

  /** The output of a line of the shell in a container, as `plain` returns it. */
  async in(role: string, line: string): Promise<string> {
    const { lab, client } = this.ground;
    const { stdout } = await lab.exec(this.hostOf(role), client, "exec", this.named(`@${role}`), ...this.#shell(line));
    return this.plain(stdout);
  }

  /** The same in a new container. If the runtime refuses it, the result is "refused". */
  async inNew(flags: string, line: string, host = "h1"): Promise<string> {
    const { lab, client, volumes } = this.ground;
    const words = [...this.named(flags).split(" "), ...volumes, busyboxImage, ...this.#shell(line)];
    const { status, stdout } = await lab.exec(host, client, "run", "--rm", ...words);
    return status >= 125 ? "refused" : this.plain(stdout);
  }

  /** The same on a host, or on the machine `outside`. */
  async on(host: string, line: string): Promise<string> {
    const { lab, outside } = this.ground;
    const words = this.#shell(line);
    return this.plain(host === "outside" ? await outside(words) : (await lab.exec(host, ...words)).stdout);
  }

  #shell(line: string): readonly string[] {
    return ["sh", "-c", `exec 2>&1; unset http_proxy; ${helpers}\n${this.named(line)}`];
  }

  /** Makes output comparable: one line, names without the place's prefix, and roles in place of addresses. */
  plain(output: string): string {
    const known = new Map([...this.#roles, [machine, "outside"], [siteAddressOf("h1"), "host"]]);
    return output
      .replace(ipv4, (address) => (fixedAddress.test(address) ? address : `<${known.get(address) ?? "other"}>`))
      .replaceAll(`${prefixes[this.kind]}-`, "")
      .trim()
      .replace(/\s+/g, " ");
  }
}
