/** The other rows of the table in docs/runtimes.md. */
import { otherRows, testRuntimeTable } from "./runtime-table.ts";

testRuntimeTable(otherRows);
