/**
 * Scenarios in which the runtime's commands change a running container. Each has its own containers, so `-t NAME` can run it alone.
 * They share a second network, `aside`, with the container `near-aside` on the first host.
 */
import { machine, siteAddressOf } from "../topologies/site.ts";
import type { Engine, Place } from "./place.ts";
import { becomes, fromDocker28, glibc, isDocker, type Scenario } from "./scenario.ts";

/** A line of the shell or of the runtime's command. In it, NETWORK is the place's network, and FIXED a free address of `aside`. */
type Line = string;

/** An action, or an observation with its result on a bridge. */
type Step =
  | { act(place: Place): Promise<unknown> }
  | { readonly what: string; readonly bridge: string; see(place: Place): Promise<string> };

const isPodman = (engine: Engine) => !isDocker(engine);
/** The first three bytes of the subnet of `aside`. */
const asidePrefix = ({ kind, port }: Place) => (kind === "bridge" ? "172.16.9" : `10.38.${port % 100}`);
const publishedPort = ({ port }: Place) => port + 300;
const filled = (place: Place, line: Line) =>
  line.replaceAll("NETWORK", place.network).replaceAll("FIXED", `${asidePrefix(place)}.200`);

/** Starts a container that can join separate networks later. Before Docker 28, the guide asks for `--dns` then. */
function start(role: string, flags = "", network = "NETWORK"): Step {
  const needsDns = (place: Place) =>
    isDocker(place.ground) && !fromDocker28(place.ground) && filled(place, network) === "weave";
  return {
    act: (place) =>
      place.start(role, `${flags} ${needsDns(place) ? "--dns 169.254.67.83" : ""}`, filled(place, network)),
  };
}

/** Runs each command of the runtime, with the container as its last argument. */
function apply(role: string, ...commands: Line[]): Step {
  return {
    async act(place) {
      for (const command of commands) await place.command(role, `${filled(place, command)} @${role}`);
    },
  };
}

const rename = (role: string, to: string): Step => ({ act: (place) => place.command(role, `rename @${role} @${to}`) });
const remove = (...roles: string[]): Step => ({ act: (place) => place.remove(...roles) });

/** Within some seconds, the line prints `bridge` in the container. */
function sees(role: string, line: Line, bridge: string): Step {
  return { what: `${role}: ${line}`, bridge, see: (place) => becomes(place, filled(place, line), bridge, role) };
}

const findsNo = (role: string, ...names: string[]) => sees(role, `{ ${names.map(glibc).join("; ")}; } | wc -l`, "0");
const reachesInternet = (role: string) =>
  sees(role, `${glibc("example.org")}; get ${machine} 2 | grep -vc failed`, "192.0.2.80 1");

function servesPublishedPort(role: string): Step {
  const see = (place: Place) => place.on("outside", `get ${siteAddressOf(place.hostOf(role))}:${publishedPort(place)}`);
  return { what: "the published port", bridge: `${role}-host`, see };
}

const placesWithAside = new WeakSet<Place>();

/** Returns a line for each observation, so that a difference shows its step. */
async function play(place: Place, steps: readonly Step[]): Promise<string> {
  if (!placesWithAside.has(place)) {
    placesWithAside.add(place);
    await place.createNetwork("@aside", `--subnet ${asidePrefix(place)}.0/24`);
    await place.start("near-aside", "", "@aside");
  }
  const seen: string[] = [];
  for (const step of steps) {
    if ("act" in step) await step.act(place);
    else seen.push(`${step.what} => ${await step.see(place)}`);
  }
  return seen.join("\n");
}

function scenario(name: string, steps: readonly Step[], more: Partial<Scenario> = {}): Scenario {
  return {
    name: `while it runs: ${name}`,
    see: (place) => play(place, steps),
    bridge: steps.flatMap((step) => ("act" in step ? [] : `${step.what} => ${step.bridge}`)).join("\n"),
    isRare: true,
    ...more,
    // The steps wait for the results of a bridge without options of dockerd.
    needs: (engine) => engine.flags.length === 0 && (more.needs?.(engine) ?? true),
  };
}

const connections: readonly Scenario[] = [
  scenario(
    "connect a second network, disconnect the first and the last, connect again",
    [
      start("mover"),
      apply("mover", "network connect --alias @extra @aside"),
      sees("near-aside", "get @extra", "mover-host"),
      sees("mover", "get @near-aside; get @client", "near-aside-host client-host"),
      apply("mover", "network disconnect NETWORK"),
      findsNo("client", "@mover", "@extra"),
      sees("mover", `get @near-aside; ${glibc("@client")}`, "near-aside-host"),
      reachesInternet("mover"),
      apply("mover", "network disconnect @aside"),
      findsNo("near-aside", "@mover", "@extra"),
      sees("mover", "ls /sys/class/net | grep -c eth", "0"),
      apply("mover", "network connect NETWORK"),
      sees("client", "get @mover", "mover-host"),
      sees("mover", "get @client", "client-host"),
      reachesInternet("mover"),
      remove("mover"),
    ],
    { isRare: false },
  ),
  scenario("disconnect --force, connect with another alias and --ip, restart", [
    start("forced"),
    apply("forced", "network connect --alias @before @aside"),
    sees("near-aside", "get @before", "forced-host"),
    apply("forced", "network disconnect --force @aside"),
    findsNo("near-aside", "@forced", "@before"),
    sees("forced", `get @client; ${glibc("@near-aside")}`, "client-host"),
    reachesInternet("forced"),
    apply("forced", "network connect --alias @after --ip FIXED @aside"),
    sees("near-aside", `get FIXED; get @after; ${glibc("@before")}`, "forced-host forced-host"),
    apply("forced", "restart -t 0"),
    sees("near-aside", `get FIXED; get @after; ${glibc("@before")}`, "forced-host forced-host"),
    sees("forced", "get @near-aside; get @client", "near-aside-host client-host"),
    reachesInternet("forced"),
    remove("forced"),
  ]),
  scenario("a disconnected container's alias does not hide that name on another network", [
    start("hider", "--network-alias @server", "@aside"),
    start("near-both", "", "@aside"),
    sees("near-both", "get @server", "hider-host"),
    apply("near-both", "network connect NETWORK"),
    apply("hider", "network disconnect @aside"),
    sees("near-both", "get @server", "server-host"),
    remove("hider", "near-both"),
  ]),
  scenario("connect a container of the default bridge, and disconnect it", [
    { act: (place) => place.create("near-plain", "", "bridge") },
    apply("near-plain", "start", "network connect NETWORK"),
    sees("server", "get @near-plain", "near-plain-host"),
    sees("near-plain", "get @server", "server-host"),
    reachesInternet("near-plain"),
    apply("near-plain", "network disconnect NETWORK"),
    findsNo("server", "@near-plain"),
    sees("near-plain", `get ${machine} 2`, "<host>"),
    remove("near-plain"),
  ]),
  scenario(
    "a published port follows connect and disconnect",
    [
      { act: (place) => place.start("public", `-p ${publishedPort(place)}:80`) },
      ...[
        ["connect @aside"],
        ["disconnect NETWORK"],
        ["connect bridge"],
        ["disconnect bridge"],
        ["disconnect @aside", "connect NETWORK"],
      ].flatMap((commands) => [
        apply("public", ...commands.map((command) => `network ${command}`)),
        reachesInternet("public"),
        servesPublishedPort("public"),
      ]),
      remove("public"),
    ],
    { needs: isDocker },
  ),
  scenario(
    "connect --link",
    [
      start("near-linked"),
      apply("near-linked", "network connect --link @near-aside:@server @aside"),
      sees("near-linked", "get @server", "near-aside-host"),
      apply("near-linked", "network disconnect @aside"),
      sees("near-linked", "get @server", "server-host"),
      remove("near-linked"),
    ],
    { needs: isDocker },
  ),
  scenario(
    "connect --gw-priority orders the networks' names",
    [
      start("twin", "--network-alias @server", "@aside"),
      { act: (place) => place.createNetwork("@beside") },
      start("rival", "--network-alias @server", "@beside"),
      start("near-ranked", "", "@beside"),
      apply("near-ranked", "network connect --gw-priority=-1 @aside"),
      sees("near-ranked", "get @twin; get @server", "twin-host rival-host"),
      apply("near-ranked", "network disconnect @aside", "network connect --gw-priority=1 @aside"),
      sees("near-ranked", "get @server", "twin-host"),
      reachesInternet("near-ranked"),
      remove("twin", "rival", "near-ranked"),
    ],
    { needs: fromDocker28 },
  ),
  {
    // features/dns/README.md#the-owner-of-a-name: every member can publish any name on `weave`, so a project's names
    // come first.
    name: "--gw-priority that prefers weave to a separate network",
    async see(place) {
      await play(place, [
        start("own", "--network-alias @server", "@aside"),
        start("near-torn", "", "@aside"),
        apply("near-torn", "network connect --gw-priority=1 NETWORK"),
      ]);
      const wanted = `far-host ${place.network === "weave" ? "own" : "server"}-host`;
      const seen = await becomes(place, "get @far; get @server", wanted, "near-torn");
      await place.remove("own", "near-torn");
      return seen;
    },
    bridge: "far-host server-host",
    differs: ({ network }) => (network === "weave" ? "far-host own-host" : undefined),
    needs: fromDocker28,
    isRare: true,
  },
  scenario(
    "disconnect leaves the DNS server that a container chose itself",
    [
      start("chooser"),
      apply("chooser", "network connect @aside"),
      sees("chooser", "get @near-aside", "near-aside-host"),
      { act: (place) => place.in("chooser", `echo nameserver ${machine} >/etc/resolv.conf`) },
      apply("chooser", "network disconnect @aside"),
      // The router would change the file in the background.
      sees("chooser", "sleep 3; cat /etc/resolv.conf", "nameserver <outside>"),
      remove("chooser"),
    ],
    { needs: isPodman },
  ),
  scenario(
    "podman network reload keeps the addresses and aliases of two networks",
    [
      start("reloaded"),
      apply("reloaded", "network connect --alias @kept @aside"),
      sees("reloaded", "ip -4 -o address | awk '/eth/ { print $2, $4 }' | sort | tee /tmp/before | wc -l", "2"),
      apply("reloaded", "network reload"),
      sees("reloaded", "ip -4 -o address | awk '/eth/ { print $2, $4 }' | grep -cFf /tmp/before", "2"),
      sees("near-aside", "get @kept", "reloaded-host"),
      sees("reloaded", "get @near-aside; get @client", "near-aside-host client-host"),
      reachesInternet("reloaded"),
      remove("reloaded"),
    ],
    { needs: isPodman },
  ),
];

const states: readonly Scenario[] = [
  scenario(
    "rename",
    [
      start("maiden", "--network-alias @nickname"),
      rename("maiden", "married"),
      sees("client", `get @married; get @nickname; ${glibc("@maiden")}`, "maiden-host maiden-host"),
      remove("married"),
    ],
    // podman's bridge learns the new name only at the next start.
    { needs: isDocker, isRare: false },
  ),
  scenario("rename, restart, and give the name to a new container", [
    start("holder"),
    rename("holder", "former"),
    sees("client", "get @holder-host", "holder-host"),
    apply("former", "restart -t 0"),
    sees("client", `get @former; ${glibc("@holder")}`, "holder-host"),
    start("holder"),
    sees("client", "addresses @holder. | wc -l; { addresses @holder.; addresses @former.; } | sort -u | wc -l", "1 2"),
    remove("holder", "former"),
  ]),
  scenario("pause, connect, unpause", [
    start("sleeper"),
    apply("sleeper", "pause"),
    sees("client", "get @sleeper 1; ping -c1 -W2 @sleeper | grep -c ttl", "failed 1"),
    // podman connects only a container that is not paused.
    { act: async (place) => isDocker(place.ground) && place.command("sleeper", "network connect @aside @sleeper") },
    apply("sleeper", "unpause"),
    { act: async (place) => isPodman(place.ground) && place.command("sleeper", "network connect @aside @sleeper") },
    sees("near-aside", "get @sleeper", "sleeper-host"),
    sees("sleeper", "get @near-aside; get @client", "near-aside-host client-host"),
    remove("sleeper"),
  ]),
];

const servesAlone = (role: string) =>
  sees("client", "addresses @service. | wc -l; tail -n 3 /tmp/responses | sort -u", `1 ${role}-host`);

/** The service moves to the second host, and back. */
const rollingUpdate = scenario("a rolling update under requests", [
  start("near-blue", "--network-alias @service"),
  { act: (place) => place.command("client", "exec --detach @client sh /test/requests.sh @service") },
  servesAlone("near-blue"),
  start("green", "--network-alias @service"),
  apply("near-blue", "stop", "rm"),
  servesAlone("green"),
  start("near-red", "--network-alias @service"),
  apply("green", "stop", "rm"),
  servesAlone("near-red"),
  sees("client", "touch /tmp/stop; [ -e /tmp/stopped ] && grep -c failed /tmp/responses", "0"),
  remove("near-red"),
]);

export const changes: readonly Scenario[] = [...connections, ...states, rollingUpdate];

export const changesThenReboot: Scenario = scenario(
  "connect and rename, then reboot",
  [
    // Docker starts it by its restart policy. With podman, systemd would.
    { act: async (place) => isPodman(place.ground) && place.command("near-lasting", "start @near-lasting") },
    apply("far", "start"),
    start("witness", "", "@aside"),
    sees("witness", "get @lasting; get FIXED", "near-early-host near-early-host"),
    sees("far", `get @near-lasting; ${glibc("@near-early")}`, "near-early-host"),
    sees("near-lasting", "get @witness; get @far", "witness-host far-host"),
    reachesInternet("near-lasting"),
  ],
  {
    async beforeReboot(place) {
      await play(place, [
        start("near-early", "--restart unless-stopped"),
        apply("near-early", "network connect --alias @lasting --ip FIXED @aside"),
        rename("near-early", "near-lasting"),
      ]);
    },
  },
);
