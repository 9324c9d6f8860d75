/** The label weave.egress as users write it, and as they mistype it. */
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { allowCommand, coversEntry, formatEntry, parseAllowlist } from "./allowlist.ts";
import { settingsOf } from "./settings.ts";

test.each([
  ["API.Example.com.", { name: "api.example.com" }],
  ["*.example.org:443", { name: "*.example.org", port: 443 }],
  ["shop_db-1:5432", { name: "shop_db-1", port: 5432 }],
  ["private:*.corp.example:443", { name: "*.corp.example", port: 443, isPrivate: true }],
  ["private:5432", { name: "private", port: 5432 }],
  ["192.0.2.7", { network: "192.0.2.7/32" }],
  ["192.168.5.0/24:65535", { network: "192.168.5.0/24", port: 65_535 }],
  ["2001:DB8::1:22", { network: "2001:db8::1:22/128" }],
  ["[2001:db8::1]:22", { network: "2001:db8::1/128", port: 22 }],
  ["[2001:db8::/32]:1", { network: "2001:db8::/32", port: 1 }],
])("%s is read", (text, entry) => expect(parseAllowlist([text])).toEqual([entry]));

test.each([
  "*",
  "*.",
  "a.*.example.org",
  "*example.org",
  "example..org",
  "https://example.org",
  "example.org/path",
  "bücher.example",
  "example.org:",
  "example.org:0",
  "example.org:65536",
  "example.org:https",
  "example.org:80-90",
  ":80",
  "192.168.5.1/24",
  "192.168.5",
  "192.168.5.256",
  "2001:db8::/32:22",
  "[example.org]:80",
  "[::1",
  "private:",
  "private:db",
  "private:db.",
  "private:192.168.5.0/24",
  "private:private:example.org",
])("%s is refused with examples", (text) => expect(() => parseAllowlist([text])).toThrow(/invalid entry .* db:5432/));

test("an empty label permits nothing, which differs from no label; too many entries are refused", () => {
  expect(settingsOf({ "weave.egress": "" }).allowlist).toEqual([]);
  expect(settingsOf({}).allowlist).toBeUndefined();
  expect(settingsOf({ "weave.egress": " db,\n  example.org " }).allowlist).toHaveLength(2);
  expect(() => parseAllowlist(Array.from({ length: 257 }, () => "db"))).toThrow("more than 256 entries");
});

test("any text is one entry that outlasts the store, or an error of the label", async () => {
  const unit = fc.constantFrom(..."a1.:*[]/-".split(""), "::", "10.0.0.0", "/8");
  await fc.assert(
    fc.property(fc.string({ unit, maxLength: 8 }), (text) => {
      let entries: ReturnType<typeof parseAllowlist>;
      try {
        entries = parseAllowlist([text]);
      } catch (error) {
        expect(error).toMatchObject({ code: "API_REQUEST_INVALID" });
        return;
      }
      expect(JSON.parse(JSON.stringify(entries))).toEqual(entries);
      expect(parseAllowlist(entries.map(formatEntry))).toEqual(entries);
    }),
  );
});

test.each([
  ["container", "db:5432", "weave egress add job db:5432"],
  ["host", "*.example.org", "weave egress add --network job '*.example.org'"],
  ["mesh", "[2001:db8::1]:22", "weave egress add --network job --mesh '[2001:db8::1]:22'"],
  ["container", "a';reboot", "weave egress add job 'a'\\'';reboot'"],
] as const)("the command for a list of the scope %s quotes %s for a shell", (scope, entry, command) => {
  expect(allowCommand({ scope, name: "job" }, entry)).toBe(command);
});

test.each([
  ["*.internal", "db.internal", true],
  ["*.internal", "host.docker.internal", false],
  ["host.docker.internal", "host.docker.internal:11434", true],
])("whether %s covers %s is %s", (wider, entry, expected) => {
  const [a, b] = parseAllowlist([wider, entry]);
  expect(a && b && coversEntry(a, b)).toBe(expected);
});
