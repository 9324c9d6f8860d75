/**
 * The commands and `--json` fields that later versions must keep (docs/design/compatibility.md). The help marks
 * everything else as experimental, so a new command is experimental until it is listed here.
 */

/** Maps the path of an object in a command's JSON output, as `jq` writes it, to that object's stable fields. */
export type JsonFields = Readonly<Record<string, readonly string[]>>;

const changed: JsonFields = { ".": ["changed"] };
const members: JsonFields = { ".members[]": ["id", "key", "name", "state", "reachable", "networks"] };
const none: JsonFields = {};

/** The stable commands by their full names, each with its stable JSON fields. */
export const stableCommands: ReadonlyMap<string, JsonFields> = new Map(
  Object.entries({
    launch: changed,
    join: changed,
    invite: { ".": ["id", "token", "expires"] },
    "invite ls": { ".invitations[]": ["id", "uses", "used", "expires"] },
    "invite rm": changed,
    prepare: none,
    set: changed,
    unset: changed,
    restart: changed,
    stop: changed,
    connect: changed,
    forget: changed,
    bootstrap: changed,
    reset: changed,

    "host ls": members,
    "host rename": changed,
    "host trust": changed,
    "host confine": changed,
    "host unconfine": changed,
    "host rm": changed,
    "host readmit": changed,
    "admin ls": members,
    "admin add": changed,
    "admin rm": changed,
    "admin rotate": { ".": ["fingerprint"] },
    "admin trust": changed,

    attach: { ".": ["changed", "id", "interface", "addresses"] },
    detach: changed,
    ps: { ".[]": ["id"] },
    expose: changed,
    hide: changed,

    "network add": { ".": ["changed", "name", "subnet"] },
    "network ls": { ".[]": ["name", "subnet", "ipv6"] },
    "network rm": changed,
    "network accept": changed,
    "route add": changed,
    "route ls": { ".routes[]": ["network", "state", "twoWay"], ".routes[].host": ["id", "name"] },
    "route rm": changed,
    "route approve": changed,
    "route revoke": changed,
    "route accept": changed,
    "route decline": changed,
    "publish add": changed,
    "publish ls": { ".published[]": ["name", "network", "hostPorts", "ports"] },
    "publish rm": changed,
    "publish approve": changed,
    "publish revoke": changed,
    "dns add": changed,
    "dns ls": { ".names[]": ["name", "addresses"], ".names[].host": ["id", "name"] },
    "dns rm": changed,
    "dns approve": changed,
    "dns revoke": changed,
    "dns lookup": { ".": ["name", "addresses"] },
    "discovery add": changed,
    "discovery ls": none,
    "discovery show": none,
    "discovery rm": changed,
    "discovery approve": changed,
    "discovery revoke": changed,
    "service ls": none,
    "service show": none,

    "policy ls": { ".policies[]": ["name"], ".enforcement": ["enforced"] },
    "policy show": none,
    "policy rm": changed,
    "policy explain": none,
    "egress ls": { ".[]": ["scope", "name", "entries"] },
    "egress add": changed,
    "egress rm": changed,
    "egress unrestrict": changed,
    apply: changed,
    diff: changed,
    export: { ".": ["version"] },

    status: { ".": ["ready"], ".hosts[]": ["id", "name", "path", "connected", "version"] },
    doctor: { ".findings[]": ["code", "level"] },
    logs: none,
    "cni install": changed,
    "cni uninstall": changed,
    completion: none,
    man: none,
    version: { ".": ["command", "router"] },
  }),
);

/** Whether a command is outside the stable core. A noun is stable if any of its subcommands is. */
export function isExperimental(name: string): boolean {
  return ![...stableCommands.keys()].some((stable) => stable === name || stable.startsWith(`${name} `));
}

/** A flag of a stable command is experimental if its help starts with this. */
export const experimentalMark = "(experimental)";

/** Returns the paths of a command's stable JSON fields, such as `.members[].name`. */
export function stableJsonPaths(name: string): readonly string[] {
  return Object.entries(stableCommands.get(name) ?? none).flatMap(([path, fields]) =>
    fields.map((field) => `${path.replace(/^\.$/, "")}.${field}`),
  );
}
