/** Each pair of roles, on real files. Needs root. test/lab/kubernetes/roles.slow.test.ts has real routers and policies. */
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { runPaths } from "../../api/paths.ts";
import { assertSameRole, recordRole } from "./role.ts";
import { openStateDirectory, type ProcessRole, removeState, roles } from "./state-dir.ts";

let directory = "";
beforeEach(() => {
  directory = mkdtempSync(`${tmpdir()}/weave-role-`);
});
afterEach(() => rmSync(directory, { recursive: true, force: true }));

const paths = () => runPaths({ WEAVE_RUN_DIR: directory });
const configOf = (role: ProcessRole) => ({
  kubernetes: role === "host" ? undefined : role,
  stateDirectory: `${directory}/state`,
});

function openState(role: ProcessRole, machineId = "first"): void {
  const machine = { "machine-id": machineId };
  using _state = openStateDirectory({ path: `${directory}/state`, machine, identity: "keep", role });
}

function acceptedRoles(): readonly ProcessRole[] {
  return roles.filter((role) => {
    try {
      assertSameRole(configOf(role), paths());
      return true;
    } catch (error) {
      expect(error).toMatchObject({ code: "STATE_OTHER_ROLE", message: expect.stringContaining("`weave reset") });
      return false;
    }
  });
}

describe.each(roles)("%s", (role) => {
  test("the state admits only its own role, also after a reboot and on new hardware, until it is removed", () => {
    expect(acceptedRoles()).toEqual(roles);
    openState(role);
    expect(acceptedRoles()).toEqual([role]);
    openState(role, "second");
    expect(acceptedRoles()).toEqual([role]);
    removeState(`${directory}/state`);
    expect(acceptedRoles()).toEqual(roles);
  });

  test("a network that is still set up admits only its own role, also without a state", () => {
    recordRole(configOf(role), paths());
    expect(acceptedRoles()).toEqual([role]);
  });

  test("the datapath's pod starts its process only for the router of a node", () => {
    recordRole(configOf(role), paths());
    writeFileSync(paths().datapathFlags, "WEAVE_DATAPATH_FLAGS=started\n");
    // The pod's paths, in a mount namespace. `echo` takes the place of the program, and the first pause ends the script.
    const pod = `mount -t tmpfs tmpfs /run; mkdir /run/weave; mount --bind "$1" /run/weave
      mount -t tmpfs tmpfs /usr/libexec; install -D /bin/echo /usr/libexec/weave/build/weave-datapath
      sleep() { echo waits; exit; }
      . deploy/image/weave-datapath`;
    const { stdout, stderr } = spawnSync("unshare", ["--mount", "sh", "-ec", pod, "sh", directory], {
      encoding: "utf8",
    });
    expect(stdout.trim(), stderr).toBe(role === "host" ? "waits" : "started");
  });
});
