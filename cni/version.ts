/** The supported CNI versions, oldest first. `native/plugin.cc` repeats the list, because it answers VERSION itself. */

export const supportedVersions = ["0.3.0", "0.3.1", "0.4.0", "1.0.0", "1.1.0"] as const;
export type CniVersion = (typeof supportedVersions)[number];

/** The commands that reach the router, each with the first supported CNI version that has the command. */
export const commandsSince = {
  ADD: "0.3.0",
  DEL: "0.3.0",
  CHECK: "0.4.0",
  STATUS: "1.1.0",
  GC: "1.1.0",
} as const satisfies Readonly<Record<string, CniVersion>>;
export type CniCommand = keyof typeof commandsSince;

export function isSupported(version: string): version is CniVersion {
  return (supportedVersions as readonly string[]).includes(version);
}

export function isAtLeast(version: CniVersion, least: CniVersion): boolean {
  return supportedVersions.indexOf(version) >= supportedVersions.indexOf(least);
}
