/** This host's containers, read from the files of the endpoint table, so that no router is needed. */
import { runPaths } from "../../api/paths.ts";
import type { ReportView } from "../../api/report.ts";
import { ignoreError } from "../../base/ignored-errors.ts";
import { type Attachment, sharedContainerId, type TrackedAttachment } from "../../host/containers/attachment.ts";
import { listAttached } from "../../host/containers/endpoint-files.ts";

/**
 * Lists the container interfaces on this host. The list is empty without root, because only root can read the files.
 */
export function attachedHere(): readonly TrackedAttachment[] {
  try {
    return listAttached(runPaths(process.env).endpoints);
  } catch {
    ignoreError("endpoint-table-needs-root");
    return [];
  }
}

/** Returns the name of an interface's container, or its id if the router does not list it. */
export function nameOf(attachment: Attachment, { containers }: ReportView): string {
  const view = containers.find(({ hostInterface }) => hostInterface === attachment.hostInterface);
  return view?.name ?? sharedContainerId(attachment);
}
