/** Property tests draw the same cases in each run, so that only a change can fail them. `./test/run --new-seeds` sets a new seed. */
import * as fc from "fast-check";

fc.configureGlobal({ seed: Number(process.env["WEAVE_TEST_SEED"] ?? 1) });
