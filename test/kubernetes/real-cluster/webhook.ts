/** An admission webhook in a pod. It refuses ConfigMaps with the label `refused`, and names its node. */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../../host/run.ts";

const program = `require("https").createServer({ key: process.env.KEY, cert: process.env.CERT }, async (request, response) => {
  const { apiVersion, kind, request: { uid } } = await require("stream/consumers").json(request);
  const status = { message: "refused on " + process.env.NODE };
  response.setHeader("content-type", "application/json");
  response.end(JSON.stringify({ apiVersion, kind, response: { uid, allowed: false, status } }));
}).listen(443)`;

export async function webhookObjects(directory: string, nodeName: string): Promise<readonly object[]> {
  const [keyFile, certFile] = [join(directory, "webhook.key"), join(directory, "webhook.cert")];
  const kind = ["-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1"];
  const subject = ["-subj", "/CN=webhook", "-addext", "subjectAltName=DNS:webhook.default.svc"];
  await run("openssl", ["req", ...kind, ...subject, "-keyout", keyFile, "-out", certFile]);
  const [key, cert] = await Promise.all([readFile(keyFile, "utf8"), readFile(certFile, "utf8")]);
  const metadata = { name: "webhook", labels: { app: "webhook" } };
  const container = {
    name: "webhook",
    // For its Node.
    image: "weave:latest",
    imagePullPolicy: "Never",
    command: ["sh", "-c", 'exec /usr/libexec/weave/node_modules/node-linux-*/bin/node -e "$0"', program],
    env: Object.entries({ KEY: key, CERT: cert, NODE: nodeName }).map(([name, value]) => ({ name, value })),
  };
  const webhook = {
    name: "webhook.example.com",
    admissionReviewVersions: ["v1"],
    sideEffects: "None",
    objectSelector: { matchExpressions: [{ key: "refused", operator: "Exists" }] },
    rules: [{ apiGroups: [""], apiVersions: ["v1"], operations: ["CREATE"], resources: ["configmaps"] }],
    clientConfig: { service: { namespace: "default", name: "webhook" }, caBundle: btoa(cert) },
  };
  return [
    { apiVersion: "v1", kind: "Pod", metadata, spec: { nodeName, containers: [container] } },
    { apiVersion: "v1", kind: "Service", metadata, spec: { selector: metadata.labels, ports: [{ port: 443 }] } },
    {
      apiVersion: "admissionregistration.k8s.io/v1",
      kind: "ValidatingWebhookConfiguration",
      metadata,
      webhooks: [webhook],
    },
  ];
}
