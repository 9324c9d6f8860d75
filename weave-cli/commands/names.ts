/** Other names that users type for commands. */

/** Maps the commands of Weave Net to their equivalents here, so that scripts written for Weave Net keep working. */
export const weaveNetCommands: ReadonlyMap<string, readonly string[]> = new Map([
  ["rmpeer", ["host", "rm"]],
  ["dns-add", ["dns", "add"]],
  ["dns-remove", ["dns", "rm"]],
  ["dns-lookup", ["dns", "lookup"]],
]);

/** Aliases by command name: the verbs of Docker, kubectl and Tailscale for the same job. */
export const spellings: Readonly<Record<string, readonly string[]>> = {
  ls: ["list"],
  show: ["inspect", "describe"],
  add: ["create"],
  rm: ["remove", "delete"],
  reset: ["leave"],
  trace: ["ping"],
};

/**
 * Lists the commands to suggest, and then the wrong guesses that should lead to them. A guess is a singular word, or a
 * noun with one of our verbs. Guesses that differ from a command only in spelling or word order need no entry.
 */
const guesses: readonly (readonly [commands: string, guesses: string])[] = [
  ["launch", "up, start, init, launch-router"],
  ["stop", "down, shutdown"],
  ["stop, reset", "logout"],
  ["restart", "reload"],
  ["reset", "uninstall, host leave"],
  ["invite, join", "token, join-token, swarm, login, enroll, invite add, host add, host invite, host join"],
  ["invite ls", "invitation, invite show"],
  ["invite rm", "cancel, invite revoke"],
  ["forget, detach", "disconnect"],
  ["set, unset", "config, configure, option, setting"],
  ["status, host ls", "peer, node, member, info, host show"],
  ["host rm", "eject, kick, evict, ban, host revoke"],
  ["host readmit", "host restore"],
  ["host trust", "host approve, host accept"],
  ["host confine", "restrict, limit, isolate"],
  ["admin add", "promote, recover, recovery"],
  ["admin rm", "demote, dismiss"],
  ["ps", "container, pod, ip, inspect"],
  ["attach", "run, network connect, network attach"],
  ["detach", "network disconnect, network detach"],
  ["hide", "unexpose"],
  ["publish add", "port, forward, port-forward, serve, funnel"],
  ["publish rm", "unpublish"],
  ["route add", "advertise, gateway"],
  ["dns lookup", "resolve, dig, query, dns get, dns show"],
  ["egress add", "allow, allowlist"],
  ["apply", "import, create -f, policy add, policy apply"],
  ["policy suggest", "generate, learn"],
  ["policy explain, trace", "check, test"],
  ["export", "backup, dump"],
  ["diff", "plan"],
  ["doctor", "netcheck, diagnose, health"],
  ["flows", "connection, traffic"],
  ["capture", "tcpdump"],
  ["ipam", "whois"],
  ["cni install", "setup"],
  ["report", "bugreport"],
];

/** Maps flags of `tailscale up` and `tailscale set` to the commands that do their jobs here. */
export const guessedFlags: ReadonlyMap<string, string> = new Map([
  ["--advertise-routes", "route add"],
  ["--advertise-exit-node", "route add"],
  ["--exit-node", "route add"],
  ["--accept-routes", "route accept"],
  ["--hostname", "host rename"],
]);

/** Maps a wrong guess to the commands that the user probably meant. */
export const guessedCommands: ReadonlyMap<string, readonly string[]> = new Map(
  guesses.flatMap(([commands, words]) => words.split(", ").map((word) => [word, commands.split(", ")] as const)),
);
