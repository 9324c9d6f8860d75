/** Finds the containers that have lost the rules which translate service addresses. */
import type { ReportView } from "../../api/report.ts";
import { fallBackTo } from "../../base/ignored-errors.ts";
import { serviceRulesIn, servicesTableId } from "../../host/containers/service-rules.ts";
import { plural } from "../render.ts";
import { attachedHere, nameOf } from "./attached.ts";
import { type Finding, fail, okFinding } from "./finding.ts";

/** Looks into each running container's namespace. Returns nothing without root, or if no container has services. */
export async function serviceClientFindings(report: ReportView): Promise<readonly Finding[]> {
  const names = { "in-force": new Set<string>(), lost: new Set<string>(), none: new Set<string>() };
  for (const attachment of attachedHere()) {
    if (attachment.inside === undefined) continue;
    const state = await serviceRulesIn(attachment.inside.netns).catch(
      fallBackTo(undefined, "doctor-finds-a-container-gone"),
    );
    names[state ?? "none"].add(nameOf(attachment, report));
  }
  if (names.lost.size > 0)
    return [
      fail(
        "service-addresses",
        `a program removed the rules from the ${servicesTableId.name} table inside these containers: ${[...names.lost].toSorted().join(", ")}`,
        "their connections to services fail",
        "stop that program from flushing nftables. A container's rules are restored the next time it resolves a service name or restarts",
      ),
    ];
  const count = names["in-force"].size;
  return count === 0
    ? []
    : [okFinding("service-addresses", `service rules are installed in ${plural(count, "container")}`)];
}
