/** Which mounts and proxies let a restricted container get around its allowlists. */
import { expect, test } from "vitest";
import { runPaths } from "../../api/paths.ts";
import { parseInspected, type SentInspection } from "../../host/runtimes/runtime-container.ts";
import { parseAllowlist } from "./allowlist.ts";
import { bypassWarnings } from "./label-gaps.ts";

function warningsOf(sent: SentInspection, ...lists: readonly string[]): string {
  const allowlists = lists.map((list) => parseAllowlist(list.split(",")));
  return bypassWarnings(parseInspected({ Name: "/job", ...sent }), "docker", allowlists, runPaths({})).join("\n");
}

test.each([
  ["/var/run/docker.sock", /runtime's socket/],
  ["/run/user/1000/podman/podman.sock", /runtime's socket/],
  ["/run/podman", /runtime's socket/],
  ["/var/run", /runtime's socket/],
  ["/", /runtime's socket/],
  ["/run/weave/weave.sock", /router's socket/],
  ["/var/run/weave/", /router's socket/],
  ["/run/weave/discovery/shop", /^$/],
  ["/run/weave/discovery/shop/docker.sock", /^$/],
  ["/run/docker", /^$/],
  ["/srv/docker.socket", /^$/],
])("a mount of %s gives the warning %s", (Source, warning) => {
  expect(warningsOf({ Mounts: [{ Source }] }, "example.org")).toMatch(warning);
  expect(warningsOf({ Mounts: [{ Source }] })).toBe("");
});

test.each([
  ["proxy.example.org:3128", ["*.example.org"], true],
  ["proxy.example.org:3128", ["proxy.example.org:3128"], true],
  ["proxy.example.org", ["proxy.example.org:3128"], true],
  ["192.168.5.9:3128", ["192.168.5.0/24"], true],
  ["proxy.example.org:3128", ["proxy.example.org:443"], false],
  ["proxy.example.org:3128", ["example.org", "192.168.5.0/24"], false],
  ["proxy.example.org:3128", ["*.example.org", "example.com"], false],
  ["192.168.6.9:3128", ["192.168.5.0/24"], false],
])("the proxy %s is reported under the lists %j: %s", (proxy, lists, isReported) => {
  const warnings = warningsOf({ Config: { Env: [`https_proxy=http://me:hunter2@${proxy}`] } }, ...lists);
  expect(warnings).toMatch(isReported ? `its proxy ${proxy.split(":")[0]} (https_proxy)` : /^$/);
  expect(warnings).not.toContain("hunter2");
});
