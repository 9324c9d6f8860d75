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
