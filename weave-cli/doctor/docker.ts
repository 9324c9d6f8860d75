/** Whether an installed Docker runs. A host may use another runtime, so a stopped Docker is only a hint. */
import { isDockerRunning, isDockerStopped } from "../../host/runtimes/docker-daemon.ts";
import { type Finding, okFinding } from "./finding.ts";

export function dockerFindings(): readonly Finding[] {
  if (isDockerRunning()) return [okFinding("docker", "Docker is running")];
  if (!isDockerStopped()) return [];
  const next =
    "run systemctl start docker; if the router is running, it will then create the Docker network named weave";
  return [{ ...okFinding("docker", "Docker is installed but not running"), next }];
}
