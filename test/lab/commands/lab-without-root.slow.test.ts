/** `weave lab` for an ordinary user, and what it says where no lab can run. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { expect, onTestFinished, test } from "vitest";
import { installation } from "../../../host/program.ts";
import { anyStatus, run } from "../../../host/run.ts";
import type { LabView } from "../../../weave-cli/lab/list.ts";
import { programOf } from "../support/mesh-lab.ts";

/**
 * A desktop on which weave is also installed, in namespaces of its own. The clone is at /mnt/clone, where every user can
 * reach it. Like many real ones, this machine has a mount inside /etc, and a resolv.conf that points into /run.
 */
const boot = `set -e
cd "$0"
mount -t tmpfs -o mode=755 tmpfs /mnt
mkdir /mnt/clone /mnt/upper /mnt/work /mnt/root
mkdir -m 777 /mnt/cache
mount --no-canonicalize --rbind . /mnt/clone
for directory in /run /tmp /dev/net; do mount -t tmpfs tmpfs $directory; done
chmod 755 /run /dev/net
mknod -m 666 /dev/net/tun c 10 200
mount -t overlay -o lowerdir=/etc,upperdir=/mnt/upper,workdir=/mnt/work overlay /etc
mount --bind /etc/passwd /etc/passwd
echo nameserver 127.0.0.53 >/run/resolv.conf
ln -sf ../run/resolv.conf /etc/resolv.conf
echo weave:x:987: >>/etc/group
mkdir -p -m 700 /etc/weave /run/weave
ip link set lo up
echo booted
sleep infinity & wait`;

const user = "setpriv --reuid 1234 --regid 1234 --clear-groups";
const dockersCapabilities =
  "setpriv --bounding-set=-all,+chown,+dac_override,+fowner,+fsetid,+kill,+setgid,+setuid,+setpcap,+net_bind_service,+net_raw,+sys_chroot,+mknod,+audit_write,+setfcap";
/** The kernel denies user namespaces after a chroot, with the same error as Docker's seccomp filter. */
const withoutUserNamespaces = "mount --rbind / /mnt/root; chroot /mnt/root env --chdir=/mnt/clone";

/** Boots the machine, which is removed with all its processes when the test ends. Scripts run as root, in the clone. */
async function bootMachine() {
  const namespaces = ["--mount", "--net", "--pid", "--fork", "--mount-proc", "--kill-child"];
  const child = spawn("unshare", [...namespaces, "sh", "-c", boot, installation]);
  const exited = once(child, "close");
  onTestFinished(async () => {
    child.kill("SIGKILL");
    await exited;
  });
  await programOf(child, "the machine").printed("booted");
  const entry = [`--target=${child.pid}`, "--mount", "--net", `--pid=/proc/${child.pid}/ns/pid_for_children`];
  const environment = [
    "-i",
    "--chdir=/mnt/clone",
    "PATH=/usr/sbin:/usr/bin:/sbin:/bin",
    "NODE_COMPILE_CACHE=/mnt/cache",
  ];
  const attempt = (script: string, acceptStatus = anyStatus) =>
    run("nsenter", [...entry, "env", ...environment, "sh", "-ec", script], { acceptStatus, timeoutMs: 200_000 });
  return { attempt, sh: async (script: string) => (await attempt(script, [0])).stdout };
}

test("an ordinary user runs labs across separate commands, and nothing remains", async () => {
  const { sh, attempt } = await bootMachine();
  const lab = (words: string) => sh(`${user} ./weave lab ${words}`);

  // Both commands start at once, and must end up in the same user namespace.
  const [demonstration] = await Promise.all([lab("--map"), lab("up --name other --hosts 1 --containers 0")]);
  expect(demonstration).toMatch(/direct .*relayed via h1 .*ping web\n\d+ bytes from/s);
  const labs = JSON.parse(await lab("ls --json")) as LabView[];
  expect(labs.map(({ name }) => name).toSorted()).toEqual(["other", "weave"]);
  const map = /http:\/\/127\.0\.0\.1:\d+/.exec(demonstration)?.[0];
  expect(await sh(`curl -sS -m 60 ${map}`)).toContain("<html");

  expect(await lab("exec h2 -- sh -c 'hostname; pwd'")).toBe("h2\n/mnt/clone\n");
  expect((await attempt(`${user} ./weave lab exec h2c1 -- sh -c 'exit 7'`)).status).toBe(7);
  await lab("delay h2 h3 1ms");
  await lab("exec h2c1 -- ping -c1 -w30 h3c1");
  const sandboxes = await sh("for id in $(pgrep -f '^[^ ]*/weave-datapath'); do cat /proc/$id/status; done");
  expect(new Set(sandboxes.match(/^(CapPrm|CapEff|NoNewPrivs|Seccomp):.*/gm))).toEqual(
    new Set(["CapPrm:\t0000000000000000", "CapEff:\t0000000000000000", "NoNewPrivs:\t1", "Seccomp:\t2"]),
  );
  expect(await sh(`${user.replaceAll("1234", "1235")} ./weave lab ls --json`)).toBe("[]\n");

  // A lab outlives the others, and the power cut of its last host.
  await lab("down");
  await lab("kill --name other h1 --host");
  await lab("start --name other h1");
  await lab("down --name other");
  expect(await sh("ps -U 1234,1235 -o stat=,args= | grep -v ^Z || true")).toBe("");
  expect(await sh("find /run /tmp /mnt/upper -user 1234")).toBe("");
});

test("root without CAP_SYS_ADMIN uses a user namespace too", async () => {
  const { sh } = await bootMachine();
  expect(await sh(`${dockersCapabilities} ./weave lab ls --json`)).toBe("[]\n");
  await sh(`${dockersCapabilities} sh weave-cli/lab/namespaces.sh check lab`);
});

test("the datapath's sandbox keeps its user id only if there is no other", async () => {
  const { sh, attempt } = await bootMachine();
  const probe = "build/testing/confine probe";
  expect(await sh(`unshare --map-root-user ${probe}`)).toBe(await sh(probe));
  const withIds = (count: number) => `
    unshare --user sh -c 'until grep -q . /proc/self/gid_map; do sleep 0.05; done; exec ${probe}' &
    while [ /proc/$!/ns/user -ef /proc/self/ns/user ]; do sleep 0.05; done
    for map in uid_map gid_map; do echo 0 0 ${count} >/proc/$!/$map; done
    wait $!`;
  expect([(await attempt(withIds(2))).status, (await attempt(withIds(65_536))).status]).toEqual([1, 0]);
});

const privileged = /\n +docker run --privileged /;
const asRoot = /\n +(sudo \.\/weave lab|su - -c '\/mnt\/clone\/weave lab) up --hosts 2'?\n/;

test.for([
  ["root in a default container", `${withoutUserNamespaces} ${dockersCapabilities}`, "CAP_SYS_ADMIN", privileged],
  ["a user in it", `${withoutUserNamespaces} ${dockersCapabilities} ${user}`, "CAP_SYS_ADMIN", privileged],
  ["a read-only /proc/sys", "mount --bind -o ro /proc/sys /proc/sys;", "/proc/sys is read-only", privileged],
  ["denied user namespaces", `${withoutUserNamespaces} ${user}`, "Operation not permitted", asRoot],
  [
    "a limit of 0 user namespaces",
    // Each user namespace has a limit of its own, so this does not change the real machine's.
    `${user} unshare --map-current-user --keep-caps sh -ec 'echo 0 >/proc/sys/user/max_user_namespaces; exec "$@"' sh setpriv --inh-caps=-all`,
    "user.max_user_namespaces is 0",
    asRoot,
  ],
  [
    "Ubuntu's setting for AppArmor",
    `mount -t tmpfs tmpfs /proc/sys/kernel; echo 1 >/proc/sys/kernel/apparmor_restrict_unprivileged_userns; ${withoutUserNamespaces} ${user}`,
    "AppArmor restricts",
    asRoot,
  ],
  ["a TUN device for root only", `chmod 600 /dev/net/tun; ${user}`, "not allowed to open /dev/net/tun", asRoot],
  ["no TUN device", "rm /dev/net/tun;", "/dev/net/tun does not exist", /\n +modprobe tun\n/],
] as const)(
  "%s: the lab gives the reason and a remedy, also before the first build",
  async ([, how, reason, remedy]) => {
    for (const clone of ["", "mount -t tmpfs tmpfs build; mount -t tmpfs tmpfs node_modules;"]) {
      const { attempt } = await bootMachine();
      const { status, stdout, stderr } = await attempt(`${clone} ${how} ./weave lab up --hosts 2`);
      expect(stderr.split("\n")[0]).toMatch(new RegExp(`^weave: cannot run a lab: .*${reason}`));
      expect(stderr).toMatch(remedy);
      expect({ status, stdout }).toEqual({ status: 9, stdout: "" });
    }
  },
);

test("help needs no lab, and other commands point to root's labs", async () => {
  const { sh, attempt } = await bootMachine();
  const denied = `${withoutUserNamespaces} ${user}`;
  expect(await sh(`${denied} ./weave lab up --help`)).toContain("Create a lab");
  await sh(`${denied} sh weave-cli/lab/namespaces.sh check lab up --help`);
  expect((await attempt(`${denied} ./weave lab down`)).stderr).toMatch(/as root:\n.*weave lab down/);
});
