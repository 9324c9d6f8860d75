/** Reads from Node's streams. */
import type { Readable } from "node:stream";

/**
 * Takes all bytes that a paused stream has buffered, or returns undefined if it has none. A single `read()` returns only
 * the first chunk, and no `readable` event follows for the others. `read(readableLength)` would raise the stream's
 * high-water mark, and so let a sender make the buffer grow.
 */
export function readBuffered(stream: Readable): Buffer | undefined {
  const chunks: Buffer[] = [];
  for (let chunk: Buffer | null = stream.read(); chunk !== null; chunk = stream.read()) chunks.push(chunk);
  return chunks.length > 1 ? Buffer.concat(chunks) : chunks[0];
}

/** Reads a stream to its end as text. If the text exceeds `lengthMax`, it ends the stream and throws `tooLong()`. */
export async function wholeText(
  chunks: AsyncIterable<string>,
  lengthMax: number,
  tooLong = () => new Error(`more than ${lengthMax} bytes`),
): Promise<string> {
  let text = "";
  for await (const chunk of chunks) {
    text += chunk;
    if (text.length > lengthMax) throw tooLong();
  }
  return text;
}
