/** `GET /v1/report`: everything that a bug report needs, without secrets. */
import * as v from "valibot";
import { ContainerView } from "./containers.ts";
import { NamesView } from "./names.ts";
import { about, integer, type Json } from "./schema.ts";
import { StatusView } from "./status.ts";

export type ReportView = Json<typeof ReportView>;
export const ReportView = v.object({
  status: StatusView,
  containers: v.array(ContainerView),
  names: NamesView,
  events: about(v.record(v.string(), integer), "How many times each event has occurred since the router started."),
  options: about(v.record(v.string(), v.union([v.string(), v.number(), v.boolean()])), "The options in effect."),
  internals: about(v.unknown(), "The state of the router's protocols. It may change with any version."),
  host: v.object({ kernel: v.string(), node: v.string(), cpus: integer, memoryBytes: integer }),
});
