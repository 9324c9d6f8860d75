/**
 * Tests a real router against `api/openapi.yaml`: valid requests get the described answers, invalid ones are refused,
 * and none causes an internal error.
 */
import { request as ask } from "node:http";
import { text as readText } from "node:stream/consumers";
import * as fc from "fast-check";
import { beforeAll, describe, expect, test } from "vitest";
import { hostsOf, readLab } from "../../../weave-cli/lab/state.ts";
import { answerOf, faultIn, type Operation, operations } from "../../api/description.ts";
import { allowed, forbidden, type Request } from "../../api/requests.ts";
import { meshLab } from "../support/mesh-lab.ts";

const isFull = process.env["WEAVE_TEST_FULL"] === "1";
const runs = isFull ? 200 : 15;
/** These end the router, or the answer. */
const ending = ["/v1/stop", "/v1/leave", "/v1/events"];
/** An address request may wait; this test does not. */
const timeoutMs = 1_500;

const lab = meshLab({ hosts: 2 });
let socket = "";
beforeAll(async () => {
  const [host] = hostsOf(await readLab(lab.name));
  socket = `${host?.directory}/run/weave.sock`;
});

interface Answer {
  readonly status: number;
  readonly type: string;
  readonly text: string;
}

/** Undefined: it waits. */
function answerTo({ method, path, body }: Request): Promise<Answer | undefined> {
  return new Promise((resolve, reject) => {
    const signal = AbortSignal.timeout(timeoutMs);
    const sent = ask({ socketPath: socket, method, path, agent: false, signal }, (response) => {
      const type = response.headers["content-type"] ?? "";
      readText(response).then((text) => resolve({ status: response.statusCode ?? 0, type, text }), reject);
    });
    sent.on("error", (error) => (signal.aborted ? resolve(undefined) : reject(error)));
    sent.end(body);
  });
}

function expectDocumented(operation: Operation, { status, type, text }: Answer): void {
  expect(status, text).toBeLessThan(500);
  const schema = answerOf(operation, status).content?.[type]?.schema;
  expect(schema, `${status} with ${type}`).toBeDefined();
  if (schema !== undefined && text !== "") expect(faultIn(schema, JSON.parse(text)), text).toBeUndefined();
}

describe.each(operations.map((one) => [`${one.method} ${one.path}`, one] as const))("%s", (_name, described) => {
  const { operation, path } = described;

  test.skipIf(ending.includes(path))("answers what is allowed as described", async () => {
    const answers = fc.property(allowed(described), async (request) => {
      const answer = await answerTo(request);
      if (answer !== undefined) expectDocumented(operation, answer);
    });
    await fc.assert(answers, { numRuns: runs });
  });

  const wrong = forbidden(described);
  test.skipIf(wrong === undefined)("refuses what is not", async () => {
    const refusals = fc.property(wrong as fc.Arbitrary<Request>, async (request) => {
      const answer = await answerTo(request);
      expect(answer?.status, answer?.text).toBeGreaterThanOrEqual(400);
      expectDocumented(operation, answer as Answer);
    });
    await fc.assert(refusals, { numRuns: runs });
  });
});
