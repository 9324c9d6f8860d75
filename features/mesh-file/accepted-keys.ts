/**
 * The shared value `accepted/KEY/NAME`: an admin has confirmed that the member with this key is the host that mesh
 * files call NAME (features/mesh-file/README.md#accepted-keys-and-exports). NAME is in lower case. The value grants no
 * permission, and is dropped when its host is removed.
 */
import * as v from "valibot";
import { SharedValue } from "../shared-value.ts";

/** The value has no content: its existence records the confirmation. Only admins can write it. */
export const acceptedKeys = new SharedValue({ name: "accepted/KEY/NAME", schema: v.object({}) });
