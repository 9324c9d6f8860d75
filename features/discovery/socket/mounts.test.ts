/** Which mounts of a discovery socket get a warning. */
import { expect, test } from "vitest";
import { mountWarnings } from "./mounts.ts";

test.each([
  ["/run/weave/discovery/front", false, []],
  ["/run/weave/discovery-notes", true, []],
  ["/run/weave/discovery/front/", true, [/^the container proxy mounts \S+front read-write.*Add :ro/]],
  ["/run/weave/discovery", true, [/read-write/]],
  ["/var/run/weave/discovery/front/docker.sock", false, [/instead: \/run\/weave\/discovery\/front:\/discovery:ro$/]],
])("a mount of %s, writable: %s", (Source, RW, warnings) => {
  expect(mountWarnings([{ name: "proxy", mounts: [{ Source, RW }] }], "/run/weave/discovery")).toEqual(
    warnings.map((pattern) => expect.stringMatching(pattern)),
  );
});
