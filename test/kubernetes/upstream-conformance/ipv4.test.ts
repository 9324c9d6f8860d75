/** A cluster whose nodes have IPv6 disabled. */
import { singleStackTests } from "./single-stack.ts";

singleStackTests("ipv4");
