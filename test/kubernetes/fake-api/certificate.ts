/** A certificate as a cluster's API server has one: signed by itself, for these addresses. */
import { join } from "node:path";
import { run } from "../../../host/run.ts";

/** @returns the files, in `directory` */
export async function makeCertificate(
  directory: string,
  ...addresses: string[]
): Promise<{ readonly key: string; readonly cert: string }> {
  const [key, cert] = [join(directory, "key"), join(directory, "cert")];
  const kind = ["-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "1"];
  const names = addresses.map((address) => `IP:${address}`).join();
  const subject = ["-subj", "/CN=kubernetes", "-addext", `subjectAltName=${names}`];
  await run("openssl", ["req", ...kind, ...subject, "-keyout", key, "-out", cert]);
  return { key, cert };
}
