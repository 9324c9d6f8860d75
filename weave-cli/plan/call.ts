/** A request that a command sends, or would send without `--dry-run`. Pure. */
import type { RequestOf, RouteName } from "../../api/routes.ts";

export interface Call {
  readonly route: RouteName;
  readonly request: unknown;
}

export function call<Name extends RouteName>(route: Name, request: RequestOf<Name>): Call {
  return { route, request };
}
