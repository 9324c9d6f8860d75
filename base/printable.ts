/**
 * Sanitizes text from other hosts, containers and files before it reaches a terminal or a log. A terminal obeys some
 * characters instead of printing them, and some characters end a line of the log.
 */
import { utf8Encode } from "./bytes.ts";

/** Controls (C0 and C1), marks that change the direction of text, line separators, and halves of surrogate pairs. */
const unprintable = /[\p{Cc}\p{Bidi_Control}\p{Zl}\p{Zp}\p{Cs}]/gu;

export function isPrintable(text: string, bytesMax: number): boolean {
  return (
    text.length <= bytesMax &&
    text.search(unprintable) < 0 &&
    (text.length * 3 <= bytesMax || utf8Encode(text).length <= bytesMax)
  );
}

/** Replaces unprintable characters and cuts the text, so that `isPrintable` accepts it. */
export function printable(text: string, bytesMax: number): string {
  const characters = Array.from(text.slice(0, bytesMax).replace(unprintable, "?"));
  while (utf8Encode(characters.join("")).length > bytesMax) characters.pop();
  return characters.join("");
}

/**
 * Replaces unprintable characters with JSON's escapes, so the result is one line. If the text is JSON, its value does
 * not change.
 * @example escapeControls("\x1b[2J") // "\\u001b[2J"
 */
export function escapeControls(text: string): string {
  return text.replace(unprintable, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, "0")}`);
}

/** Like `escapeControls`, but keeps line breaks and tabs. Use it for text whose layout the program itself has made. */
export function escapeLines(text: string): string {
  return text.replace(/[^\n\t]+/g, escapeControls);
}
