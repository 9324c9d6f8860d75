/**
 * Whether the processor computes AES-GCM itself: AES rounds and carry-less multiplication. /proc/cpuinfo lists them as
 * `flags` on x86 (`aes`, with `pclmulqdq` or `vpclmulqdq`) and as `Features` on arm64 (`aes`, `pmull`). Without them AES-GCM
 * is several times slower than ChaCha20-Poly1305, with them faster. Processors of one machine are alike: the first counts.
 */
import { readText } from "./text-file.ts";

/** @param cpuinfo the text of /proc/cpuinfo */
export function hasHardwareAes(cpuinfo: string): boolean {
  const line = /^(?:flags|Features)\s*:(.*)$/m.exec(cpuinfo)?.[1] ?? "";
  const features = new Set(line.trim().split(/\s+/));
  return features.has("aes") && ["pclmulqdq", "vpclmulqdq", "pmull"].some((name) => features.has(name));
}

/** Checks this machine; false if /proc/cpuinfo cannot be read. */
export function readHardwareAes(): boolean {
  return hasHardwareAes(readText("/proc/cpuinfo") ?? "");
}
