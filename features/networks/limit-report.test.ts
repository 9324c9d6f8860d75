/** The report of a host's limit when things happen twice. test/lab/membership/upper-limit.slow.test.ts has real hosts. */
import { expect, test } from "vitest";
import { type Cidr, parseCidr } from "../../base/address.ts";
import type { Terms } from "../../mesh/members/terms.ts";
import type { FeatureContext } from "../feature.ts";
import { home, office, TestMesh } from "../testing/test-mesh.ts";
import { limitReportFeature, networkLimits, reportedLimit } from "./limit-report.ts";

const limitTo = (subnet: string) => [{ name: "shared", number: 7, subnet: parseCidr(subnet) as Cidr }];

/** The host `office` with a limit, and what an admin reads about it. */
async function limitedHost() {
  const mesh = new TestMesh();
  const admin = mesh.launch(home);
  let limit: Terms["networks"] = limitTo("10.36.1.0/24");
  const launch = async () => {
    const context = { ...mesh.launch(office), members: () => ({ hosts: [], limit }) };
    await limitReportFeature(context as unknown as FeatureContext).begin?.();
  };
  const setLimit = async (networks: Terms["networks"]) => {
    limit = networks;
    mesh.revisions.members.advance();
    await mesh.pass(100);
  };
  await launch();
  return { mesh, launch, setLimit, read: () => reportedLimit(admin as unknown as FeatureContext, office) };
}

test("the same limit is shared once, despite changes of the members and a restart", async () => {
  const { mesh, launch, setLimit, read } = await limitedHost();
  await setLimit(limitTo("10.36.1.0/24"));
  await launch();
  expect([read(), mesh.shared.length]).toEqual([[{ name: "shared", subnet: "10.36.1.0/24" }], 1]);
});

test("the report follows a network that returns with another subnet, and a limit that is lifted twice", async () => {
  const { mesh, setLimit, read } = await limitedHost();
  await setLimit(limitTo("10.36.2.0/24"));
  expect(read()).toEqual([{ name: "shared", subnet: "10.36.2.0/24" }]);
  await setLimit([]);
  expect(read()).toEqual([]);
  await setLimit(undefined);
  await setLimit(undefined);
  expect([read(), mesh.shared.length]).toEqual([null, 4]);
});

test("a report from before a restored backup is corrected when it comes back", async () => {
  const { mesh, read } = await limitedHost();
  mesh.set(networkLimits.nameOf({ host: office }), networkLimits.write([{ name: "former", subnet: "10.36.9.0/24" }]));
  await mesh.pass(100);
  expect(read()).toEqual([{ name: "shared", subnet: "10.36.1.0/24" }]);
});
