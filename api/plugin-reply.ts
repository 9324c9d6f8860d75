/** The router's HTTP replies to the executable of the CNI and netavark plugins. The executable prints their text. */
import type { HttpReply } from "./routes.ts";

export const pluginDone: HttpReply = { status: 200, text: "" };
export const printed = (json: object, status = 200): HttpReply => ({ status, text: `${JSON.stringify(json)}\n` });
