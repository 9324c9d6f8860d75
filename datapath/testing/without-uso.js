/** `node --import without-uso.js process.js`: the process runs as on a kernel without UDP segmentation offload. */
import { createRequire } from "node:module";

createRequire(import.meta.url)("../../build/testing/hooks.node").refuseUso();
