/** The other rows of the table in docs/reference/runtimes.md. */
import { otherRows, testRuntimeTable } from "./runtime-table.ts";

testRuntimeTable(otherRows);
