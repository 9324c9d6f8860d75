/** The weave commands of docs/guides/first-day.md: a host behind a NAT founds the mesh, and the server is never an admin. */
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { stepsOf } from "../../package/first-day/reader.ts";
import { meshLab } from "../support/mesh-lab.ts";

const [vps, home, office] = ["h1", "h2", "h3"] as const;
const hosts: Readonly<Record<string, string>> = { vps, home, office };
const lab = meshLab({ hosts: 3, bare: { nats: { [home]: "port-restricted", [office]: "port-restricted" } } });
const sh = (host: string, script: string) => lab.ok(host, "sh", "-c", script);
const soon = (host: string, script: string) =>
  expect.poll(() => sh(host, script), { timeout: 60_000, interval: 1_000 });

async function follow(heading: string): Promise<void> {
  let token = "";
  for (const { host, command, promise } of stepsOf("first-day", heading)) {
    if (!/^(weave|rm) /.test(command)) continue;
    const name = /^weave (launch|join)/.test(command) ? ` --name ${host}` : "";
    const line = command.replace("203.0.113.10", "10.99.0.1").replace("TOKEN", token) + name;
    const { status, stdout, stderr } = await lab.exec(hosts[host] ?? host, "sh", "-c", line);
    expect(status === 0, `${host}# ${line}\n${stdout}${stderr}`).toBe(promise?.succeeds ?? true);
    expect(stdout + stderr).toContain(promise?.text ?? "");
    token = /weave join (\S+)/.exec(stdout)?.[1] ?? token;
  }
}

test("the office joins through the confined server, and gets a direct path to the admin", async () => {
  await follow("1.");
  await soon(home, "weave status").toMatch(/^office .* direct /m);
  await sh(vps, `ping -c1 -w10 ${/10(\.\d+){3}/.exec(await sh(office, "weave expose"))?.[0]}`);
  for (const host of [vps, home, office])
    expect((await lab.exec(host, "weave", "doctor")).stdout, host).toMatch(
      /^(no problems found|0 failures, 0 warnings)/m,
    );
}, 240_000);

test("the server is no admin, and cannot use a separate network", async () => {
  await sh(home, "weave network add shop_back");
  await follow("5.");
  await soon(office, "weave network ls").toContain("shop_back");
  expect(await sh(vps, "weave network ls")).not.toContain("shop_back");
});

test("the confined server can continue with the guides on WireGuard and on an application", async () => {
  await sh(vps, "ip link add wg0 up type bridge && weave expose --from wg0");
  await sh(office, "ip link add lan0 up type bridge && ip address add 192.168.5.50/24 dev lan0");
  await follow("7.");
  await sh(home, "weave route approve --use vps 192.168.5.50/32");
  await sh(vps, "weave route accept 192.168.5.0/24");
  await soon(vps, "weave route ls").toMatch(/^192\S+ +office +active/m);
  const file = fileURLToPath(new URL("../../../docs/guides/application/mesh.yaml", import.meta.url));
  await sh(home, `weave apply -f ${file} --trust vps --trust office`);
  await sh(vps, `weave apply -f ${file}`);
  expect(await sh(vps, "weave discovery show weave")).toMatch(/home.*office|office.*home/s);
}, 120_000);
