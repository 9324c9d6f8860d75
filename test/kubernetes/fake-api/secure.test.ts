/** The API server as a pod meets it: by HTTPS, under a certificate of the cluster's own, with a token. */
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ApiServer } from "../../../kube/api-server.ts";
import { accessOfPod } from "../../../kube/service-account.ts";
import { startApiServer, type TestApiServer } from "./api-server.ts";
import { makeCertificate } from "./certificate.ts";

let server: TestApiServer;
let authority: string;
const tokens: (string | undefined)[] = [];

beforeAll(async () => {
  const directory = mkdtempSync(join(tmpdir(), "weave-secure-"));
  const { key, cert } = await makeCertificate(directory, "127.0.0.1");
  authority = readFileSync(cert, "utf8");
  server = await startApiServer({ identity: { key: readFileSync(key, "utf8"), cert: authority } });
  rmSync(directory, { recursive: true });
  server.onRequest((_, authorization) => tokens.push(authorization));
  server.store.create("/api/v1/nodes", { metadata: { name: "n1" } });
});

afterAll(() => server.close());

test("who knows the cluster's certificate is let in by the newest token", async () => {
  const renewed = ["first", "second"];
  const client = new ApiServer({ url: server.url, authority, token: () => renewed.shift() });
  for (let at = 0; at < 2; at++)
    expect(await client.call("GET", "/api/v1/nodes/n1")).toMatchObject({ metadata: { name: "n1" } });
  expect(tokens).toEqual(["Bearer first", "Bearer second"]);
});

test("a server under another certificate never sees the token", async () => {
  const before = tokens.length;
  const client = new ApiServer({ url: server.url, authority: undefined, token: () => "secret" });
  await expect(client.call("GET", "/api/v1/nodes/n1")).rejects.toMatchObject({ code: "KUBE_UNREACHABLE" });
  expect(tokens).toHaveLength(before);
});

test("a pod is told where the server is; elsewhere it must be said", () => {
  const { url } = accessOfPod({ KUBERNETES_SERVICE_HOST: "fd00::1", KUBERNETES_SERVICE_PORT: "6443" });
  expect(url).toBe("https://[fd00::1]:6443");
  expect(accessOfPod({}, "http://127.0.0.1:8001").url).toBe("http://127.0.0.1:8001");
  expect(accessOfPod({ WEAVE_KUBE_SERVER: "http://[::1]:1" }).url).toBe("http://[::1]:1");
  expect(() => accessOfPod({})).toThrow(/WEAVE_KUBE_SERVER/);
});
