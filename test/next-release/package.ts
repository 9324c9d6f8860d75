/** The synthetic next release as a Debian package. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { featureLevel } from "../../api/feature-level.ts";
import { version, withVersion } from "../package/built.ts";
import { edits } from "./additions.ts";
import { copyEdited } from "./install.ts";

/** The values that a router reports, by release. */
export const releases = {
  current: { version, featureLevel },
  next: { version: `1${version}`, featureLevel: featureLevel + 1 },
} as const;
export type Release = keyof typeof releases;

/**
 * Builds the next release's package beside `deb`, and returns its path. `deb` is this clone's package under its usual
 * file name. The new package has its own JavaScript, and shares all other files with `deb`.
 */
export async function buildNextPackage(deb: string): Promise<string> {
  const sources = mkdtempSync(join(tmpdir(), "next-release-"));
  try {
    copyEdited(sources, edits);
    const bundle = `cd usr/libexec/weave; rm -r shared; umask 022
      "${process.execPath}" "${sources}/deploy/package/bundle.ts" "$PWD"; cd ../../..`;
    return await withVersion(deb, releases.next.version, bundle);
  } finally {
    rmSync(sources, { recursive: true });
  }
}
