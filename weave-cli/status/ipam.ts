/** `weave ipam ADDRESS|PEER`. Exit status 0: no problem; 1: action needed. */

import { WeaveClient } from "../../api/client.ts";
import type { ExplainView } from "../../api/diagnosis.ts";
import { hostLabel } from "../../api/host-label.ts";
import { abridged } from "../../base/lists.ts";
import { exitStatuses } from "../exit-code.ts";
import { print } from "../output.ts";

const rangesShown = 8;

export async function explain(about: string, options: { readonly json?: boolean }): Promise<void> {
  const answer = await new WeaveClient().call("GET /v1/ipam/explain", { about });
  print(options, answer, explainText);
  if (answer.todo.length > 0) process.exitCode = exitStatuses.failed.status;
}

function explainText({ sentence, todo, address, peer }: ExplainView): string {
  const claims = (address?.claims ?? []).map(
    ({ range, origin, ...owner }) => `${range} belongs to ${owner.self ? "this host" : hostLabel(owner)}: ${origin}`,
  );
  const ranges = peer?.ranges.length ? [abridged(peer.ranges, rangesShown)] : [];
  return [sentence, ...claims, ...ranges, ...todo.map((line) => `! ${line}`)].join("\n  ");
}
