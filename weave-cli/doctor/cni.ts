/** Checks that container runtimes choose weave's CNI configuration, if that configuration is installed. */
import { existsSync } from "node:fs";
import { earlierNetworks, networkFile } from "../../host/runtimes/cni-files.ts";
import { type Finding, okFinding, warn } from "./finding.ts";

/** @param confDir the folder in which container runtimes look for CNI configurations */
export function cniFindings(confDir: string): readonly Finding[] {
  const file = networkFile({ confDir });
  if (!existsSync(file)) return [];
  const earlier = earlierNetworks({ confDir });
  if (earlier.length === 0) return [okFinding("cni", `container runtimes load ${file} first`)];
  return [
    warn(
      "cni",
      `container runtimes load ${earlier.join(" and ")} before ${file}`,
      "containerd, CRI-O and kubelet attach containers to the network whose file name sorts first, so they will not use weave",
      `remove ${earlier.join(" and ")}, or rename ${earlier.length === 1 ? "it" : "them"} to sort after 10-weave.conflist`,
    ),
  ];
}
