/** Changes of weave.conf keep what the user wrote. */
import { expect, test } from "vitest";
import { launchOptions } from "../../api/launch-options.ts";
import { withChanges, withoutSettings } from "./stored-settings.ts";

const text = "# our mesh\nmtu=1200  # PPPoE\n\n#port = 1\nrelay = off # metered\nmtu = 1300\nflows=false";
const changed = (changes: Record<string, string | undefined>) => withChanges(text, new Map(Object.entries(changes)));

test("a setting is changed in its place, removed or added, and all comments stay", () => {
  expect(changed({ mtu: "1280", relay: undefined, port: "7000", flows: "false" })).toBe(
    "# our mesh\nmtu = 1280  # PPPoE\n\n#port = 1\n# metered\nflows=false\nport = 7000\n",
  );
  expect(withoutSettings(text)).toBe("# our mesh\n# PPPoE\n\n#port = 1\n# metered\n");
});

test("each option can be stored", () => {
  for (const { name } of launchOptions) expect(changed({ [name]: "x" })).toContain(`${name} = x`);
});

test.for(["a\nopen = true", "/var/my #1", "a "])(
  "a value that would be read as another one is refused: %j",
  (value) => {
    expect(() => changed({ "log-file": value })).toThrow("cannot store");
  },
);
