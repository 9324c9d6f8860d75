/** A dialer that was written from the protocols' texts alone (test/second-implementation/) meets a real router. */
import { readFile } from "node:fs/promises";
import { execPath } from "node:process";
import { fileURLToPath } from "node:url";
import { expect, test } from "vitest";
import { passwordFile } from "../../../weave-cli/lab/host-process.ts";
import { meshLab } from "../support/mesh-lab.ts";
import { stepsOn, underlayOf } from "../support/steps.ts";

const lab = meshLab({ hosts: 1, password: true });
const program = fileURLToPath(new URL("../../second-implementation/dial.ts", import.meta.url));
const dial = async (password: string) =>
  (await lab.ok("h1", execPath, program, underlayOf("h1"), password)).trim().split("\n");

test("with the password it becomes a member, and gets gossip", async () => {
  const password = (await readFile(passwordFile(lab.name), "utf8")).trim();
  expect(await dial(password)).toEqual(["right proof", "hello", "accept", "gossip"]);
  expect(await stepsOn(lab).membersOn("h1")).toContain("second member");
});

test("with another password it gets the alert that the text names", async () => {
  expect(await dial("not that of the mesh")).toEqual(["ERR_SSL_TLSV1_ALERT_UNKNOWN_PSK_IDENTITY"]);
});
