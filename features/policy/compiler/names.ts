/**
 * Derives names of chains and maps from their content, so that the same content has the same name, also after a
 * restart. The names have 96 bits of SHA-256, so that an author of policies cannot construct two contents with one
 * name.
 */
import { createHash } from "node:crypto";

export function generatedName(kind: string, content: string): string {
  return `${kind}_${createHash("sha256").update(content).digest("hex").slice(0, 24)}`;
}
