/** `weave version`: the versions of the command and of the running router. */
import { WeaveClient } from "../../api/client.ts";
import { version as command } from "../../api/version.ts";
import { WeaveError } from "../../base/error.ts";
import { print } from "../output.ts";

export async function version(options: { readonly json?: boolean }): Promise<void> {
  const router = await routerVersion();
  print(options, { command, router }, (both) =>
    [`weave command ${both.command}`, `weave router ${both.router ?? "not running"}`].join("\n"),
  );
}

async function routerVersion(): Promise<string | null> {
  try {
    return (await new WeaveClient({ timeoutMs: 2_000 }).call("GET /v1/version")).version;
  } catch (error) {
    if (error instanceof WeaveError) return null;
    throw error;
  }
}
