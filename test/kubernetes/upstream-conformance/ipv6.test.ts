/** A cluster whose nodes and control plane have only IPv6 addresses. */
import { singleStackTests } from "./single-stack.ts";

singleStackTests("ipv6");
