/** The place of weave's exceptions, for listings that differ in one rule. firewall.test.ts sends packets through them. */
import { expect, test } from "vitest";
import { changesToAllow, changesToWithdraw } from "./firewall-rules.ts";

const [entering, leaving] = ["-o weave+ -j ACCEPT", "-i weave+ -j WEAVE-FORWARD"];
const hairpin = "-i docker_gwbridge -o docker_gwbridge -m conntrack --ctstate DNAT -j ACCEPT";
const own = ["-o docker0 -j RETURN", "-o docker_gwbridge -j RETURN", "-o br-+ -j RETURN", "-j ACCEPT"];
const dns = ["udp", "tcp"].map((name) => `-d 169.254.67.83/32 -p ${name} -m ${name} --dport 293:295 -j ACCEPT`);
const [user, docker, ufw] = ["-j DOCKER-USER", "-j DOCKER-FORWARD", "-j ufw-after-forward"];
const [ofBridge, shortcut] = ["-o docker0 -j DOCKER", "-i weave -o weave -j ACCEPT"];
const ban = "-s 203.0.113.7/32 -j DROP";

const listing = (chains: Record<string, readonly string[]>) =>
  new Map(Object.entries({ "WEAVE-FORWARD": own, ...chains }));
const withDocker = (...rules: string[]) => listing({ FORWARD: rules, "DOCKER-USER": [] });
const appended = [`-A FORWARD ${entering}`, `-A FORWARD ${leaving}`];
const insertedAt = (position: number) => [
  `-I FORWARD ${position} ${entering}`,
  `-I FORWARD ${position + 1} ${leaving}`,
];
const deleted = [`-D FORWARD ${entering}`, `-D FORWARD ${leaving}`];

test.each<[string[], string[]]>([
  [[user, docker], appended],
  [[user, docker, entering, leaving], []],
  [[user, docker, ban], appended],
  [
    [user, docker, entering, leaving, ban],
    [...deleted, ...appended],
  ],
  [
    [entering, leaving, user, docker],
    [...deleted, ...appended],
  ],
  [[user, docker, "-j DROP"], insertedAt(3)],
  [[user, docker, '-m comment --comment "the rest" -j DROP'], insertedAt(3)],
  [[user, docker, "-j REJECT --reject-with icmp-host-prohibited", ufw], insertedAt(3)],
  [[user, docker, ufw, "-j ufw-after-logging-forward"], insertedAt(4)],
  [["-j DROP", user, docker], appended],
  [
    [user, "-j DROP", ofBridge],
    [`-I FORWARD 3 ${shortcut}`, ...appended],
  ],
  [
    [user, "-j DOCKER-ISOLATION-STAGE-1", ofBridge],
    [`-I FORWARD 2 ${shortcut}`, ...appended],
  ],
  [[user, ofBridge, ban], appended],
  [[user, ofBridge, "-o lan0 -j DOCKER"], appended],
  [
    [user, shortcut, ofBridge, entering, leaving, ban],
    [`-D FORWARD ${shortcut}`, ...deleted, ...appended],
  ],
  [[], [`-A FORWARD ${user}`, ...appended]],
  [[ban], [`-I FORWARD 1 ${user}`, ...appended]],
  [[docker], appended],
  [
    [user, hairpin, docker],
    [`-D FORWARD ${hairpin}`, ...appended],
  ],
])("beside Docker, FORWARD with %j", (rules, changes) => {
  expect(changesToAllow(withDocker(...rules), false)).toEqual(changes);
});

test.each<[string[], string[]]>([
  [[ufw, "-j DROP"], insertedAt(2)],
  [["-j DROP", ufw], appended],
  [["-j DROP"], insertedAt(1)],
])("beside ufw, FORWARD with %j", (rules, changes) => {
  expect(changesToAllow(listing({ FORWARD: rules, "ufw-after-forward": [] }), false)).toEqual(changes);
});

test("without Docker and ufw nothing is added", () => {
  expect(changesToAllow(listing({ FORWARD: ["-j DROP"] }), false)).toEqual([]);
});

test("weave's chain is created before a rule leads to it", () => {
  const found = withDocker(user, docker);
  found.delete("WEAVE-FORWARD");
  const rules = own.map((rule) => `-A WEAVE-FORWARD ${rule}`);
  expect(changesToAllow(found, false)).toEqual([":WEAVE-FORWARD -", ...rules, ...appended]);
});

test("the rule for Docker without its proxy follows DOCKER-USER, and never stands without it", () => {
  expect(changesToAllow(withDocker(ban, user, docker), true)).toEqual([`-I FORWARD 3 ${hairpin}`, ...appended]);
  expect(changesToAllow(withDocker(docker), true)).toEqual(appended);
});

test.each([
  ["DOCKER-BRIDGE", "-o shop -j DOCKER", true],
  ["DOCKER", "-d 172.18.0.2/32 ! -i shop -o shop -j ACCEPT", true],
  ["DOCKER-FORWARD", "-i lan ! -o shop -j ACCEPT", false],
  ["DOCKER-BRIDGE", "-o br-1 -j DOCKER", false],
  ["DOCKER-USER", "-o shop -j DROP", false],
  ["OTHER", "-o shop -j DROP", false],
])("%s %s names a bridge of Docker: %s", (chain, rule, isNamed) => {
  const found = listing({ FORWARD: [user, entering, leaving], "DOCKER-USER": [], [chain]: [rule] });
  const rules = own.toSpliced(3, 0, "-o shop -j RETURN").map((one) => `-A WEAVE-FORWARD ${one}`);
  expect(changesToAllow(found, false)).toEqual(isNamed ? [":WEAVE-FORWARD -", ...rules] : []);
});

test("DNS is accepted after the rules of ufw's last chain, and only weave's rules are withdrawn", () => {
  const chains = { FORWARD: [ufw, entering, leaving], "ufw-after-forward": [], "ufw-after-input": [ban] };
  expect(changesToAllow(listing(chains), false)).toEqual(dns.map((rule) => `-A ufw-after-input ${rule}`));
  expect(changesToWithdraw(listing({ ...chains, "ufw-after-input": [ban, ...dns] }))).toEqual([
    ...deleted,
    ...dns.map((rule) => `-D ufw-after-input ${rule}`),
    "-F WEAVE-FORWARD",
    "-X WEAVE-FORWARD",
  ]);
  expect(changesToWithdraw(new Map([["FORWARD", [ban]]]))).toEqual([]);
});
