/**
 * Detects hardware support for AES-GCM: instructions for AES rounds and carry-less multiplication. /proc/cpuinfo lists
 * them under `flags` on x86 (`aes`, with `pclmulqdq` or `vpclmulqdq`) and under `Features` on arm64 (`aes`, `pmull`).
 * With them AES-GCM is faster than ChaCha20-Poly1305, and without them several times slower. Only the first processor
 * is checked, because all processors of a machine are alike.
 */
import { readText } from "../files/text-file.ts";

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
