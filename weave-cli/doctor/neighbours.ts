/** Finds services of this host that are set up to undo the router's work (docs/reference/neighbours.md). */
import { readFile } from "node:fs/promises";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { namePrefix } from "../../host/containers/attachment.ts";
import { isOverlayDevice } from "../../host/devices/network-devices.ts";
import { run } from "../../host/run.ts";
import { isSystemd } from "../service/systemd.ts";
import { type Finding, fail, unchecked, warn } from "./finding.ts";

/**
 * Patterns for the names of weave's interfaces, as in deploy/neighbours/. The last pattern matches a container's
 * interface before Docker moves it into the container.
 */
const ourNames = ["weave", "weave-*", "weavenet*", "vethwe*", "we????????????"];

const managers = [
  {
    unit: "systemd-networkd",
    list: "networkctl list --no-legend --full",
    managed: /^ *\d+ (\S+) .* (?:configur\w+|failed) *$/gm,
    file: "/etc/systemd/network/00-weave.network",
    lines: ["[Match]", `Name=${ourNames.join(" ")}`, "[Link]", "Unmanaged=yes"],
  },
  {
    unit: "NetworkManager",
    list: "nmcli --terse --fields DEVICE,STATE device",
    // NetworkManager only watches a device that is "connected (externally)", so such a device does not count.
    managed: /^([^:\n]+):connect(?!.*externally)/gm,
    file: "/etc/NetworkManager/conf.d/weave.conf",
    lines: ["[keyfile]", `unmanaged-devices+=${ourNames.map((name) => `interface-name:${name}`).join()}`],
  },
] as const;

export async function neighbourFindings(): Promise<readonly Finding[]> {
  if (!isSystemd()) return [];
  return (await Promise.all([...managers.map(managerFindings), flushFindings()])).flat();
}

async function managerFindings({
  unit,
  list,
  managed,
  file,
  lines,
}: (typeof managers)[number]): Promise<readonly Finding[]> {
  // Check the unit first, because networkctl or nmcli would start a service that does not run.
  if ((await outputOf(`systemctl is-active ${unit}`)) === "") return [];
  const interfaces = await outputOf(list);
  if (interfaces === "") {
    const what = `${unit} was not checked, because it did not list its interfaces`;
    return [unchecked("neighbour", what, `check that ${list} shows weave's interfaces as unmanaged`)];
  }
  const taken = Array.from(interfaces.matchAll(managed), ([, name = ""]) => name).find(
    (name) => isOverlayDevice(name) || name.startsWith(namePrefix),
  );
  if (taken === undefined) return [];
  const why = "it detaches interfaces from their bridge and removes their addresses, which disconnects containers";
  const next = `printf '${lines.join("\\n")}\\n' >${file} && systemctl restart ${unit}; weave stop; weave launch`;
  return [fail("neighbour", `${unit} manages weave's interface ${taken}`, why, next)];
}

async function flushFindings(): Promise<readonly Finding[]> {
  const unit = await outputOf("systemctl show --property=ActiveState,UnitFileState,ExecReload,ExecStop nftables");
  if (!/^(ActiveState=active|UnitFileState=enabled)$/m.test(unit)) return [];
  const file = "/etc/nftables.conf";
  const texts = {
    [file]: await readFile(file, "utf8").catch(fallBackTo("", "doctor-cannot-read-nftables-conf")),
    "its unit (systemctl edit --full nftables)": unit,
  };
  const places = Object.entries(texts).flatMap(([place, text]) => (/^[^#\n]*flush ruleset/m.test(text) ? place : []));
  if (places.length === 0) return [];
  return [
    warn(
      "neighbour",
      "nftables.service deletes weave's rules when it starts, reloads or stops",
      "container traffic then stops for up to 2 seconds, or until the next launch if the router is not running",
      `in ${places.join(" and ")}, replace "flush ruleset" with "add table inet filter; delete table inet filter", and do the same for your other tables`,
    ),
  ];
}

/** Runs a command, and returns its standard output, or an empty string if the command fails. */
async function outputOf(command: string): Promise<string> {
  const [program = "", ...words] = command.split(" ");
  return (await run(program, words).catch(fallBackTo(undefined, "doctor-cannot-ask-another-program")))?.stdout ?? "";
}
