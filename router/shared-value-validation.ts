/** Checks that this router can read a shared value: as policies and labels, and as names. */
import { readPage } from "../features/dns/registration.ts";
import { Objects } from "../features/policy/objects/objects.ts";
import { objectsIn } from "../features/policy/objects/shared-values.ts";

/** Every reader gets every value, and ignores those of other readers. @throws anything: then the value must not be stored */
export function validateValue(name: string, value: Uint8Array): void {
  readPage(value);
  new Objects("mesh").replace(objectsIn([name, value]).objects);
}
