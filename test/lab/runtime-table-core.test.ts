/** Names and policies with each runtime: the first rows of the table in docs/reference/runtimes.md. */
import { coreRows, testRuntimeTable } from "./runtime-table.ts";

testRuntimeTable(coreRows);
