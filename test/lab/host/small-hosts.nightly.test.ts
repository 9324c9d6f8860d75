/** Mishaps of small hosts: a copied SD card, a full disk, and a clock without a battery. */
import { cp } from "node:fs/promises";
import { expect, test } from "vitest";
import { run } from "../../../host/run.ts";
import { meshLab, until, weave } from "../support/mesh-lab.ts";
import { follow } from "../support/remedy.ts";
import { failure, stepsOn } from "../support/steps.ts";

const lab = meshLab({ hosts: 3 });
const { sh: shell, statusOf, stateOf, invite } = stepsOn(lab);
const allocate = (host: string, container: string) =>
  lab.client(host).call("PUT /v1/addresses/{container}/{interface}", { container, interface: "eth0" });

async function lookUp(container: string, name: string): Promise<string> {
  return (await lab.exec(container, "dig", "+short", "+time=1", "+tries=1", "@169.254.67.83", name)).stdout.trim();
}
const finds = (container: string, name: string, address: string) =>
  until(async () => (await lookUp(container, name)) === address, {
    what: `${container} to find ${name} at "${address}"`,
    everyMs: 300,
  });

/** Kills the router, and waits for the next one of its supervisor. */
async function crash(host: string): Promise<void> {
  const { pid } = (await statusOf(host)).router;
  await lab.ok(host, "kill", "-KILL", String(pid));
  await until(
    () =>
      statusOf(host).then(
        ({ router }) => router.pid !== pid,
        () => false,
      ),
    { what: `a new router on ${host}` },
  );
}

test("a copy of h2 that starts first withdraws its names, and gets one new identity by the printed remedy", async () => {
  await finds("h1c1", "h2c1", lab.address("h2c1"));
  await lab.ok("h3", "weave", "reset", "--force");
  await lab.lab("kill", "h2");
  await cp(stateOf("h2"), stateOf("h3"), { recursive: true });
  expect(await lab.exec("h3", "weave", "launch", "10.99.0.1")).toMatchObject(failure(5, "--identity new"));
  // The launch exits with 5 if the router learns of the original before the command ends.
  const launch = await lab.exec("h3", "weave", "launch", "--identity=keep", "--name=h2", "10.99.0.1");
  expect([0, 5], launch.stderr).toContain(launch.status);
  await finds("h1c1", "h2c1", "");
  await lab.lab("start", "h2");
  for (const host of ["h2", "h3"])
    await until(async () => (await statusOf(host)).router.fenced !== null, { what: `${host}'s fence` });
  await expect(allocate("h3", "more")).rejects.toMatchObject({ code: "ROUTER_FENCED" });
  expect((await statusOf("h1")).router.fenced).toBeNull();
  expect((await lab.client("h2").call("GET /v1/ready")).ready).toBe(false);
  const status = (await lab.exec("h3", "weave", "status")).stdout;
  expect(status).not.toMatch(/(?<!not )\bready/);

  await follow(lab, "h3", /On the copy, run `.*?`/.exec(status)?.[0] ?? status, { TOKEN: await invite("h1") });
  const { key, name } = (await statusOf("h3")).router;
  expect(key).not.toBe((await statusOf("h2")).router.key);
  expect(name).not.toBe("h2");
  await crash("h3");
  expect((await statusOf("h3")).router.key).toBe(key);
});

test("with its state and logs on a full disk a router answers new names, restarts, refuses in time, and recovers", async () => {
  await shell(
    "h3",
    `weave stop; cd /var/lib/weave
     mount -t tmpfs -o size=8m none /var/log/weave; cp -a . /var/log/weave; mount --bind /var/log/weave /var/lib/weave; cd /
     weave launch`,
  );
  const fill = "cat /dev/zero >>/var/lib/weave/filler || :";
  await shell("h3", `${fill}; weave attach ${lab.containers().find(({ name }) => name === "h3c1")?.netns}`);
  const { pid, warnings } = (await statusOf("h3")).router;
  expect(warnings.join()).toContain("the disk that contains /var/lib/weave is full");

  // Other hosts' data, more than the reserve holds.
  const egress = [{ to: Array.from({ length: 1_000 }, () => ({ ipBlock: { cidr: "10.0.0.0/8" } })) }];
  for (let at = 0; at < 40; at++) {
    const metadata = { namespace: "unused", name: `p${at}` };
    const manifest = {
      apiVersion: "networking.k8s.io/v1",
      kind: "NetworkPolicy",
      metadata,
      spec: { podSelector: {}, egress },
    };
    await lab.client("h1").call("POST /v1/policy/objects", { manifests: [manifest] });
  }
  await lab.ok("h1", "weave", "dns", "add", "late", lab.address("h1c1"));
  await finds("h3c1", "late", lab.address("h1c1"));
  await expect(allocate("h3", "more")).rejects.toMatchObject({ code: "STORE_FULL" });
  expect((await statusOf("h3")).router.pid).toBe(pid);

  await crash("h3");
  await shell("h3", `weave stop; ${fill}; weave launch`);
  await finds("h3c1", "late", lab.address("h1c1"));

  await shell("h3", "rm /var/lib/weave/filler");
  await allocate("h3", "more");
  expect((await statusOf("h3")).router.warnings.join()).not.toContain("is full");
});

test("meanwhile the original's fence has lifted, and its names have returned", async () => {
  await until(async () => (await statusOf("h2")).router.fenced === null, { what: "the fence to lift", everyMs: 300 });
  await finds("h1c1", "h2c1", lab.address("h2c1"));
  expect((await allocate("h2", "more")).addresses.join()).not.toContain(`${lab.address("h2c1")}/`);
});

test("an admin whose clock is three days behind warns, invites through another member, and keeps the day of grace", async () => {
  // Hosts of a lab have one clock, so the router's process gets another. The signal corrects it.
  const clock = 'let off=3*864e5;const now=Date.now;Date.now=()=>now()-off;process.on("SIGUSR2",()=>{off=0})';
  const environment = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(clock)}` };
  const isOff = async (host: string) =>
    (await statusOf(host)).connections.some(({ clockAheadMs }) => Math.abs(clockAheadMs ?? 0) > 864e5);
  await lab.lab("kill", "h1");
  await run(weave, ["lab", "start", "--name", lab.name, "h1"], { environment, timeoutMs: 60_000 });
  await until(async () => (await isOff("h1")) && isOff("h2"), { what: "the hosts to compare their clocks" });
  const invited = await lab.exec("h1", "weave", "invite", "--address=10.99.0.2", "--json");
  expect(invited.stderr).toMatch(/warning: .*clock/);
  await shell("h3", `weave reset --force; weave join ${JSON.parse(invited.stdout).token}`);

  expect((await lab.exec("h1", "weave", "host", "rm", "h2")).stderr).toMatch(/warning: .*clock/);
  await lab.ok("h1", "kill", "-USR2", String((await statusOf("h1")).router.pid));
  await until(async () => !(await isOff("h1")), { what: "the clock's correction", everyMs: 300 });
  expect((await statusOf("h1")).ipam.owners.map(({ name }) => name)).toContain("h2");
});
