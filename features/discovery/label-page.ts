/** The content of an answer to a question for labels: a JSON list of containers' `SharedDetails`. Pure. */
import * as v from "valibot";
import { utf8Encode } from "../../base/bytes.ts";
import { jsonIn } from "../../base/json/values.ts";
import { idsPerQueryMax, labelPageBytesMax } from "../../gossip/survey/wire.ts";
import { detailsBytesMax, jsonBytesOf, SharedDetails } from "../containers/shared-labels.ts";
import { validItems } from "../shared-value.ts";

const Bounded = v.pipe(
  SharedDetails,
  v.check((details) => jsonBytesOf(details) <= detailsBytesMax),
);
const Page = v.fallback(
  validItems<SharedDetails>(Bounded, idsPerQueryMax, ({ id }) => id),
  [],
);

/** Encodes as many of the first containers as fit into a page. The asking host asks again for the others. */
export function writePage(containers: readonly SharedDetails[]): Uint8Array {
  let bytes = "[".length;
  const fitting = containers.filter((details) => {
    bytes += jsonBytesOf(details) + ",".length;
    return bytes <= labelPageBytesMax;
  });
  return utf8Encode(JSON.stringify(fitting));
}

/** Parses a page from another host. A container with any invalid field is left out whole, and the others stay. */
export function readPage(page: Uint8Array | undefined): readonly SharedDetails[] {
  return v.parse(Page, jsonIn(page));
}
