/** The tokens in docs/guides/k3s.md. `test/k3s/run.sh` checks on real k3s that the nodes' token lacks the rights of a server. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { expect, test } from "vitest";

const guide = readFileSync(new URL("../../docs/guides/k3s.md", import.meta.url), "utf8").replaceAll("\\\n", "");

/** Runs the server's lines up to k3s's installer in a shell, and returns the arguments that the installer would get. */
function serverArguments(): readonly string[] {
  const lines = Array.from(guide.matchAll(/^server# (.*)$/gm), ([, line = ""]) => line);
  const installer = /^curl .* \| sh -s - /;
  const steps = lines.slice(0, lines.findIndex((line) => installer.test(line)) + 1);
  const script = steps.map((line) => line.replace(installer, "printf '%s\\n' ")).join("\n");
  return execFileSync("sh", ["-euc", script], { encoding: "utf8" }).split("\n");
}

test("each installation gets a random agent token, because k3s would otherwise give the nodes the server's", () => {
  const [first, second] = [1, 2].map(() => serverArguments().find((flag) => flag.startsWith("--agent-token=")));
  expect(first).toMatch(/^--agent-token=[0-9a-f]{64}$/);
  expect(second).not.toBe(first);
});

test("the only token that the reader copies is the agents'", () => {
  // k3s has the server's token in the files `token` and `node-token`.
  expect(guide.match(/\/var\/lib\/rancher\/k3s\/server\/\S*token/g)).toEqual([
    "/var/lib/rancher/k3s/server/agent-token",
  ]);
});
