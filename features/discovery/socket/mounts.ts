/** Finds containers that mount a discovery socket that does not exist, or in a way that breaks later or endangers other clients. */
import type { ContainerInfo } from "dockerode";
import type { Sent } from "../../../host/runtimes/runtime-container.ts";
import { socketName } from "./socket-file.ts";

/** A running container of Docker or podman. */
export interface Mounting {
  readonly name: string;
  readonly mounts: Sent<ContainerInfo>["Mounts"];
}

/**
 * Returns a warning for each such mount.
 * @param root the parent of the networks' directories
 * @param served the networks that this host serves
 */
export function mountWarnings(
  containers: readonly Mounting[],
  root: string,
  served: Pick<ReadonlySet<string>, "has">,
): readonly string[] {
  return containers.flatMap(({ name, mounts }) =>
    (mounts ?? []).flatMap(({ Source, RW }) => {
      const source = (Source ?? "").replace(/^\/var\/run\//, "/run/").replace(/\/$/, "");
      if (source !== root && !source.startsWith(`${root}/`)) return [];
      const subject = `container ${name} mounts ${source}`;
      const [network, file] = source.slice(root.length + 1).split("/");
      const warnings: string[] = [];
      if (network && !served.has(network))
        warnings.push(
          `${subject}, but this host does not serve discovery for ${network}. Run weave discovery add ${network}, or correct the mount. To list the served networks, run weave discovery ls`,
        );
      if (file === socketName)
        warnings.push(
          `${subject}, so it will lose the socket after weave stop or a reboot. Mount the directory instead: ${root}/${network}:/discovery:ro`,
        );
      else if (RW)
        warnings.push(
          `${subject} read-write, so it can replace the socket that other containers use. Add :ro to the mount`,
        );
      return warnings;
    }),
  );
}
