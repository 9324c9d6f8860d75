/** Policy objects with which a member may try to crash routers: a pod has a field of 50,000 nested lists. */
const deep = "[".repeat(50_000) + "]".repeat(50_000);
const port = `{"name":"","protocol":"TCP","port":1,"more":${deep}}`;
const pod = `{"namespace":"","name":"","uid":"1","labels":{},"addresses":[],"ports":[${port}]}`;

export const nestedName = "namespace/nested";
export const nestedValue: Uint8Array = Buffer.from(`{"namespaces":[],"pods":[${pod}],"policies":[]}`);
