/**
 * Rules that decide access, with real packets that differ in one field (docs/design/access-tests.md#rule-trials). Other
 * trials run beside their rules. Needs root.
 */
import { expect, test } from "vitest";
import { strangerSetUps } from "../datapath/flood-filter/testing/stranger-trials.ts";
import { fastPathSetUps } from "../datapath/kernel/testing/fast-path-trials.ts";
import { routedSetUps } from "../datapath/kernel/testing/routed-trials.ts";
import { allowlistSetUps } from "../features/allowlists/testing/allowlist-trials.ts";
import { dnsPortSetUps } from "../features/dns/testing/port-trials.ts";
import { sandboxSetUps } from "../features/dns/testing/sandbox-trials.ts";
import { dockerDnsSetUps } from "../features/docker/testing/dns-trials.ts";
import { gatewaySetUps } from "../features/host-access/testing/gateway-trials.ts";
import { reversePathSetUps } from "../features/networks/testing/reverse-path-trials.ts";
import { compiledSetUps } from "../features/policy/testing/compiled-trials.ts";
import { translationSetUps } from "../features/services/testing/translation-trials.ts";
import { clientSetUps } from "../features/subnet-routes/testing/client-trials.ts";
import { ownPortSetUps } from "../router/testing/own-port-trials.ts";

test.each([
  ...compiledSetUps,
  ...fastPathSetUps,
  ...routedSetUps,
  ...strangerSetUps,
  ...ownPortSetUps,
  ...gatewaySetUps,
  ...reversePathSetUps,
  ...clientSetUps,
  ...dockerDnsSetUps,
  ...sandboxSetUps,
  ...dnsPortSetUps,
  ...allowlistSetUps,
  ...translationSetUps,
])("$name", async ({ open, trials }) => {
  await using bench = await open();
  expect(await bench.failures(trials)).toEqual([]);
});
