/** `node --import sandbox-probe.js process.js`: prints what the process can still do in its sandbox, as JSON, and stops it. */
import { writeSync } from "node:fs";
import { createRequire } from "node:module";

const hooks = createRequire(import.meta.url)("../../build/testing/hooks.node");

setInterval(() => {
  if (process.getuid?.() === 0) return;
  writeSync(1, `${hooks.probeSandbox()}\n`);
  process.emit("SIGTERM");
}, 10);
