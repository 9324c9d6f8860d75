/** Which denied flows get a command, and whether an entry is still missing after its list was edited. */
import { expect, test } from "vitest";
import { allowlistInLabel } from "../containers/allowlist.ts";
import { stateUpdater, verdictLacking } from "./missing-entries.ts";

test.each([
  ["dns", "a.example.com", "a.example.com:443", "added"],
  ["dns", "a.example.com", "*.example.com:443", "added"],
  ["dns", "a.example.com", "b.example.com:443", "missing"],
  ["icmp", "a.example.com", "a.example.com:443", "missing"],
  ["tcp", "a.example.com:80", "a.example.com:443", "missing"],
  ["tcp", "a.example.com:80", "a.example.com", "added"],
])("for a %s flow that lacked %s, the list %s makes the state %s", (protocol, entry, label, state) => {
  const owner = { scope: "container", name: "job" } as const;
  const update = stateUpdater([{ ...owner, entries: allowlistInLabel(label) }]);
  expect(update({ protocol, missing: [{ ...owner, entry, state: "missing" }] }).missing[0]?.state).toBe(state);
});

const verdictFor = (entry: string) => verdictLacking([{ scope: "container", name: "job", entry }]);

test.each(["example.org", "private:mirror.example.org:443", "192.168.1.1:80", "100.100.100.201", "[fd00::1]:80"])(
  "%s is offered",
  (entry) => expect(verdictFor(entry)).toEqual({ missing: [expect.objectContaining({ entry })] }),
);

test.each([
  "169.254.169.254:80",
  "169.254.170.2",
  "168.63.129.16:80",
  "192.0.0.192:80",
  "100.100.100.200:80",
  "[fd00:ec2::254]:80",
  "[64:ff9b::a9fe:a9fe]:80",
])("%s gets a warning about metadata instead of a command", (entry) => {
  expect(verdictFor(entry)).toEqual({ remedy: expect.stringContaining(`${entry} may be a cloud metadata service`) });
});

test("a query for the runtime's name for the host gets advice, because no entry makes that name resolve", () => {
  expect(verdictFor("host.docker.internal")).toEqual({
    remedy: expect.stringContaining("--add-host host.docker.internal:host-gateway"),
  });
});
