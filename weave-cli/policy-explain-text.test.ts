/** How `weave policy explain` describes allowed and denied connections. */
import { expect, test } from "vitest";
import type { PolicyEndView, PolicyOpeningsView, PolicyVerdictView } from "../api/policy.ts";
import { openingsText, verdictText } from "./policy-explain-text.ts";

const end = (pod: string | null, isolatedBy: readonly string[] = []): PolicyEndView => ({
  address: "10.32.0.1",
  pod,
  here: pod === "shop/web",
  isolatedBy,
});
const relation = { state: "in-force", trouble: null, source: "kubernetes", exempt: null } as const;
const everything = { firstPort: 0, lastPort: 65_535, egressRule: null, ingressRule: null };
const linesOf = (from: PolicyEndView, to: PolicyEndView, rest: Partial<PolicyVerdictView>) => {
  const answer = {
    ...relation,
    allowed: true,
    protocol: "TCP",
    port: 80,
    egressRule: null,
    ingressRule: null,
  } as const;
  return verdictText({ ...answer, from, to, ...rest }).split("\n");
};

test("a verdict names the rule that allows, or the policies that would have to", () => {
  const web = end("shop/web", ["shop/a", "shop/b"]);
  expect(linesOf(web, end("shop/db", ["shop/db"]), { allowed: false, egressRule: "shop/b egress 1" })).toEqual([
    "shop/web (10.32.0.1) may not connect to shop/db (10.32.0.1) on TCP port 80",
    "  egress of shop/web  isolated by shop/a, shop/b; the rule shop/b egress 1 allows it",
    "  ingress of shop/db  isolated by shop/db, which does not allow it",
  ]);
  const [, egress, ingress] = linesOf(end("shop/web", ["shop/a", "shop/b"]), end("shop/db"), { allowed: false });
  expect(egress).toMatch(/isolated by shop\/a, shop\/b; none of them allows it$/);
  expect(ingress).toMatch(/isolated by no policy$/);
});

test("a verdict says what policies do not decide, and what the router cannot know", () => {
  const web = end("shop/web", ["shop/a"]);
  const [itself, ...ends] = linesOf(web, web, { exempt: "itself" });
  expect(itself).toMatch(
    /^shop\/web \(10.32.0.1\) may connect to .* port 80, because policies do not apply to a connection to itself$/,
  );
  expect(ends.join()).not.toContain("would have to");
  expect(linesOf(end(null), web, { exempt: "own-host" })).toEqual([
    expect.stringMatching(/^10.32.0.1 may connect to .*, because policies do not apply to this direction between/),
    "  egress of 10.32.0.1  is not a container, so no policy isolates it",
    "  ingress of shop/web  isolated by shop/a",
  ]);
  const elsewhere = end("shop/db", ["shop/a"]);
  const [isHost, isService] = [
    /^ {2}! if 10.32.0.1 is the host of shop\/db, the connection is allowed/,
    /^ {2}! if 10.32.0.1 is a Service/,
  ];
  const notes = (from: PolicyEndView, to: PolicyEndView) => linesOf(from, to, { allowed: false }).slice(3);
  expect(notes(end(null), elsewhere)).toEqual([expect.stringMatching(isHost)]);
  expect(notes(elsewhere, end(null))).toEqual([expect.stringMatching(isHost), expect.stringMatching(isService)]);
  expect(notes(end(null), web)).toEqual([]);
  expect(notes(web, elsewhere)).toEqual([]);
  const withoutKubernetes = linesOf(web, end(null), { allowed: false, source: "mesh" }).slice(3);
  expect(withoutKubernetes).toEqual([expect.stringMatching(/no podSelector matches.*ipBlock/)]);
  expect(linesOf(web, web, { state: "failing", trouble: "nft" }).at(-1)).toMatch(/^ {2}! .*nft$/);
});

test("without a port all that is open is listed, with the rules that open it", () => {
  const [from, to] = [end("shop/web"), end("shop/db", ["shop/db"])];
  const linesWith = (openings: PolicyOpeningsView["openings"], rest: Partial<PolicyOpeningsView> = {}) =>
    openingsText({ ...relation, from, to, openings, ...rest }).split("\n");
  const passes = { egressRule: "shop/web egress 1", ingressRule: "shop/db ingress 2" };
  expect(
    linesWith([
      { ...everything, protocol: "TCP", ingressRule: "shop/db ingress 1" },
      { ...passes, protocol: "UDP", firstPort: 53, lastPort: 53 },
      { ...everything, protocol: "UDP", firstPort: 8000, lastPort: 8999 },
    ]),
  ).toEqual([
    "shop/web (10.32.0.1) may connect to shop/db (10.32.0.1) on these ports only",
    "  every TCP port  by shop/db ingress 1",
    "  UDP 53          by shop/web egress 1, shop/db ingress 2",
    "  UDP 8000-8999",
    "  egress of shop/web  isolated by no policy",
    "  ingress of shop/db  isolated by shop/db",
  ]);
  expect(linesWith([{ ...everything, protocol: "TCP" }], { to: end(null) })[0]).toMatch(
    /may connect to .* on every port$/,
  );
  expect(linesWith([])[0]).toMatch(/may not connect to .* on any port$/);
  const [first, second] = linesWith([{ ...everything, protocol: "TCP" }], { exempt: "itself" });
  expect(first).toMatch(/on every port, because policies do not apply to a connection to itself$/);
  expect(second).toMatch(/^ {2}egress/);
});
