/** The situations of `--router-cost`, in the order of the report. */
import { churn } from "./churn.ts";
import { join } from "./join.ts";
import { metered } from "./metered.ts";
import { policy } from "./policy.ts";
import { query } from "./query.ts";
import type { Situation } from "./situation.ts";

export const costSituations: readonly Situation[] = [churn, policy, query, join, metered];
