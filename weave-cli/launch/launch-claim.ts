/**
 * Allows only one launch at a time on a host. Two concurrent launches would read each other's failure, and stop each
 * other's router. The claim is a file lock in the kernel, so it is taken atomically, and a killed launch releases it.
 */
import type { RunPaths } from "../../api/paths.ts";
import { WeaveError } from "../../base/error.ts";
import { takeFileLock } from "../../host/files/file-lock.ts";

/**
 * Takes the launch lock. It is released when the result is disposed, or when this process ends.
 * @throws ROUTER_ALREADY_RUNNING while another process launches
 */
export function claimLaunch(paths: RunPaths): Disposable {
  const claim = takeFileLock(paths.launchLock);
  if (claim !== undefined) return claim;
  throw new WeaveError(
    "ROUTER_ALREADY_RUNNING",
    "another command is starting the router on this host; run weave status to see when it is ready",
    { socket: paths.socket },
  );
}
