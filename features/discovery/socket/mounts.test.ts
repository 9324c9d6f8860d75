/** Which mounts of a discovery socket get a warning. */
import { expect, test } from "vitest";
import { mountWarnings } from "./mounts.ts";

test.each([
  ["/run/weave/discovery/front", false, []],
  ["/run/weave/discovery-notes", true, []],
  ["/run/weave/discovery/front/", true, [/^container proxy mounts \S+front read-write.*Add :ro/]],
  ["/run/weave/discovery", true, [/read-write/]],
  ["/var/run/weave/discovery/front/docker.sock", false, [/instead: \/run\/weave\/discovery\/front:\/discovery:ro$/]],
  [
    "/run/weave/discovery/frnot",
    false,
    [/does not serve discovery for frnot\. Run weave discovery add frnot, or correct/],
  ],
  ["/run/weave/discovery/back/docker.sock", false, [/weave discovery add back/, /Mount the directory/]],
])("a mount of %s, writable: %s", (Source, RW, warnings) => {
  expect(
    mountWarnings([{ name: "proxy", mounts: [{ Source, RW }] }], "/run/weave/discovery", new Set(["front"])),
  ).toEqual(warnings.map((pattern) => expect.stringMatching(pattern)));
});
