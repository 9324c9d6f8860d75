/** Docker's bridge is the reference: all scenarios, with the newest Docker, and with podman. */
import { describe } from "vitest";
import { compareWithBridge } from "../support/reference/table.ts";

describe("Docker 29", () => compareWithBridge({ runtime: "docker", release: 29, flags: [] }, "all"));
describe("podman 5", () => compareWithBridge({ runtime: "podman", release: 20, flags: [] }, "all"));
