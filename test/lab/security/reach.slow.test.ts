/** Compares the decision function with the kernel in generated configurations (test/reach/README.md). */
import { describeReach } from "../../reach/suite.ts";

describeReach([2, 8, 44, 130]);
