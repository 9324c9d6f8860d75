/** `weave dns rm` names the owner of a name that it could not remove. */
import { expect, test } from "vitest";
import { remainingOwnersText } from "./remaining-name.ts";

const host = { id: "02:02", name: "h2" };
const record = {
  name: "db.weave.internal",
  addresses: ["10.32.0.2"],
  services: {},
  owner: "c0ffee",
  host,
  offline: false,
};
const view = (fields: object) => ({ domain: "weave.internal", names: [{ ...record, ...fields }] });

test.for([
  [{ container: "pg" }, "on h2: weave dns rm db --container pg"],
  [{ container: "pg", service: true }, "container pg on host h2 is a replica"],
  [{ owner: "weave:extern" }, "was added on host h2"],
  [{ owner: "weave:expose" }, "on h2: weave hide"],
  [{ owner: "weave:route" }, "weave route approve"],
] as const)("a record with %o has the remedy %s", ([fields, remedy]) => {
  expect(remainingOwnersText("db", view(fields))).toContain(remedy);
});

test("only records that resolve the name to the given addresses count", () => {
  expect(remainingOwnersText("DB.weave.internal.", view({}), ["10.32.0.2"])).toBeDefined();
  expect(remainingOwnersText("db", view({}), ["10.32.0.3"])).toBeUndefined();
  expect(remainingOwnersText("db", view({ addresses: [] }))).toBeUndefined();
  expect(remainingOwnersText("web", view({}))).toBeUndefined();
});
