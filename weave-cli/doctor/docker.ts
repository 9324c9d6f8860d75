/** Whether an installed Docker runs. A host may use another runtime, so a stopped Docker is only a hint. */
import { isDockerRunning, isDockerStopped } from "../../host/runtimes/docker-daemon.ts";
import { type Finding, okFinding } from "./finding.ts";

export function dockerFindings(): readonly Finding[] {
  if (isDockerRunning()) return [okFinding("docker", "Docker runs")];
  if (!isDockerStopped()) return [];
  const next = "systemctl start docker; a running router then creates Docker's network weave";
  return [{ ...okFinding("docker", "Docker is installed, but does not run"), next }];
}
