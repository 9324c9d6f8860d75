/** The routes of the API for DNS names. */
import * as v from "valibot";
import { NameRequest, NamesView, RegisteredName, RemoveNamesRequest } from "./names.ts";
import { integer } from "./schema.ts";

export const namesRoutes = {
  "GET /v1/names": {
    summary: "List the DNS names of all hosts' containers, and the state of this host's DNS server",
    answer: NamesView,
  },
  "POST /v1/names": {
    summary: "Add a DNS name for a container or for addresses",
    request: NameRequest,
    answer: RegisteredName,
    errors: ["NAME_INVALID", "CONTAINER_UNKNOWN"],
  },
  "DELETE /v1/names": {
    summary: "Remove names that this host published: by container, name or address",
    request: RemoveNamesRequest,
    answer: v.object({ removed: integer }),
  },
} as const;
