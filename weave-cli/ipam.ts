/** `weave ipam ADDRESS|PEER`. Exit status 0: no problem; 1: action needed. */

import { WeaveClient } from "../api/client.ts";
import type { ClaimView, ExplainView, PeerExplainView } from "../api/diagnosis.ts";
import { hostLabel } from "../api/host-label.ts";
import { exitStatuses } from "./exit-code.ts";
import { print } from "./output.ts";
import { labelled, table } from "./render.ts";

export async function explain(about: string, options: { readonly json?: boolean }): Promise<void> {
  const answer = await new WeaveClient().call("GET /v1/ipam/explain", { about });
  print(options, answer, explainText);
  if (answer.attention) process.exitCode = exitStatuses.failed.status;
}

export function explainText({ sentence, todo, address, peer: about }: ExplainView): string {
  return [
    sentence,
    ...(address ? claimsText(address.claims) : []),
    ...(about ? peerTexts(about) : []),
    ...todo.map((line) => `  ! ${line}`),
  ].join("\n");
}

function claimsText(claims: readonly ClaimView[]): readonly string[] {
  return claims.map(
    ({ range, origin, ...owner }) => `  ${range} is ${owner.self ? "this host" : hostLabel(owner)}'s: ${origin}`,
  );
}

function peerTexts(found: PeerExplainView): readonly string[] {
  const facts = labelled(
    [
      ["Key", found.key],
      ["Mesh", found.otherMeshId === null ? undefined : `another one, ${found.otherMeshId}`],
      ["Ranges", found.ranges.length === 0 ? undefined : someOf(found.ranges)],
      ["Records", String(found.records)],
    ],
    width,
  );
  const apart = found.quarantined.map(({ count, reason, meaning }) => [`${count} invalid`, `${meaning} (${reason})`]);
  return [
    facts,
    ...(apart.length > 0 ? [table(apart, "  ")] : []),
    ...found.disputed.flatMap(({ range, claims }) => [`  disputed: ${range}`, ...claimsText(claims)]),
  ];
}

const width = 10;
const rangesShown = 8;

function someOf(ranges: readonly string[]): string {
  const rest = ranges.length - rangesShown;
  const shown = ranges.slice(0, rangesShown).join(", ");
  return rest > 0 ? `${shown} and ${rest} more (--json has all)` : shown;
}
