/** Names that fit more than one host. */
import { expect, test } from "vitest";
import { resolvePeerKey } from "./peer-lookup.ts";
import type { RouterStatus } from "./router-status.ts";

const host = (digit: string, name: string, state = "member") => ({
  peer: digit.repeat(64),
  id: `02:0${digit}`,
  name,
  state,
});
const hosts = [
  host("1", "office", "removed"),
  host("2", "office"),
  host("3", "db"),
  host("4", "DB"),
  host("5", "old", "removed"),
];
const status = {
  members: { hosts },
  mesh: { key: "3".repeat(64), peers: new Map() },
  ipam: { owners: [], disputed: [] },
} as unknown as RouterStatus;
const found = (text: string, isEjected?: boolean) => resolvePeerKey(status, text, isEjected)[0];

test("a name means a member before an ejected host, unless the command is about ejected hosts", () => {
  expect([found("Office"), found("office", true), found("old")]).toEqual(["2", "1", "5"]);
});

test("a name that two members have is refused with their ids, which work", () => {
  expect(() => found("db")).toThrow("02:03 is running, 02:04 is down");
  expect([found("02:04"), found("333333333333")]).toEqual(["4", "3"]);
  expect(() => found("33")).toThrow('unknown host "33"');
});
