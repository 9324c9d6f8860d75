/** Tests that a late value is set exactly once, and before it is used. */
import { expect, test } from "vitest";
import { LateValues } from "./late.ts";

test("a late value cannot be read before it is set, or be replaced", () => {
  const port = new LateValues().add<number | undefined>("the port");
  expect(() => port.get()).toThrow("the hook for the port is used before it is set");
  port.set(undefined);
  expect(() => port.set(80)).toThrow("the hook for the port is set twice");
  expect(port.get()).toBeUndefined();
});

test("start-up names a value that was never set", () => {
  const late = new LateValues();
  const [port, name] = [late.add<number>("the port"), late.add<string>("the name")];
  expect(port.set(80)).toBe(80);
  expect(() => late.assertSet()).toThrow("the hook for the name was never set");
  name.set("web");
  late.assertSet();
  expect([port.get(), name.get()]).toEqual([80, "web"]);
});
