/** Settings that the router keeps, against the kernel's own in a scratch network namespace. */
import { expect, test } from "vitest";
import { scratchNamespace } from "../testing/scratch-namespace.ts";
import { scratchProgram } from "../testing/scratch-program.ts";

const setUp = `
  import { readSysctl } from "${new URL("./sysctl.ts", import.meta.url).pathname}";
  import { Reconciler } from "${new URL("../kernel/reconciler.ts", import.meta.url).pathname}";
  const kernel = Reconciler.real(), { sysctls } = kernel;
  const forwarding = "net/ipv4/ip_forward";
  const restore = async () => [...(await sysctls.restore((_, error) => { throw error; }))];
`;

test("a setting is kept until it is released, also when that happens while settings are restored", async () => {
  await using host = await scratchNamespace("settings");
  using program = scratchProgram(host, setUp);
  const reset = () => host.run("sysctl", "-qw", "net.ipv4.ip_forward=0");
  await program.ask('sysctls.write({ [forwarding]: "1" })');
  await reset();
  expect(await program.ask("restore()")).toEqual([["net/ipv4/ip_forward", "0"]]);
  expect(await program.ask("readSysctl(forwarding)")).toBe("1");
  expect(await program.ask("restore()")).toEqual([]);
  await reset();
  expect(await program.ask("Promise.all([restore(), sysctls.release([forwarding])])")).toEqual([[], null]);
  expect(await program.ask("restore()")).toEqual([]);
  expect(await program.ask("readSysctl(forwarding)")).toBe("0");
});

test("a bridge that is removed and created again has no setting that another program changed", async () => {
  await using host = await scratchNamespace("settings");
  const bridges = `import * as bridge from "${new URL("./bridge.ts", import.meta.url).pathname}";`;
  using program = scratchProgram(host, bridges + setUp);
  const create = 'bridge.ensureBridge(kernel, { name: "b", mac: "02:00:00:00:00:01", mtu: 1400, gsoMaxSize: 62400 })';
  for (const call of [create, 'bridge.removeBridge(kernel, "b")', create]) await program.ask(call);
  expect(await program.ask("restore()")).toEqual([]);
});

test("a new value is not taken for another program's change while settings are restored", async () => {
  await using host = await scratchNamespace("settings");
  // A restore begins in each turn of the event loop, also between the write and its end.
  const change = `async function change(value) {
    let isWritten = false;
    const written = sysctls.write({ [forwarding]: value }).then(() => { isWritten = true; });
    const restores = [];
    while (!isWritten) { restores.push(restore()); await new Promise(setImmediate); }
    return [(await Promise.all(restores)).flat(), await written.then(() => readSysctl(forwarding))];
  }`;
  using program = scratchProgram(host, setUp + change);
  for (const value of "1010101010") expect(await program.ask(`change("${value}")`)).toEqual([[], value]);
});
