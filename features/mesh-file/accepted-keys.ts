/**
 * The shared value `accepted/KEY/NAME`: an admin has confirmed that the member with this key is the host that mesh files call NAME
 * (decision 0182). NAME is in lower case. The value gives no right by itself, and ends when its host is removed.
 */
import * as v from "valibot";
import { SharedValue } from "../shared-value.ts";

/** Only its existence counts, and only admins write it. */
export const acceptedKeys = new SharedValue({ name: "accepted/KEY/NAME", schema: v.object({}) });
