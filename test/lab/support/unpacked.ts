/** Debian packages with daemons, which `./weave --install dev` unpacks and does not install (prepare-clone.sh). */
import { fileURLToPath } from "node:url";

/** The root folder of the unpacked packages. */
export const unpacked: string = fileURLToPath(new URL("../../../build/debian", import.meta.url));
