/**
 * Stand-ins on loopback for the two internet services behind signing without a key: the one that gives a workflow its token, and
 * Sigstore's certificate authority, which exchanges the token for a certificate with the workflow's identity. They check nothing,
 * and there is no transparency log. cosign itself is real, and reads its flags from the variables below.
 */
import { once } from "node:events";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { run } from "../../host/run.ts";

export interface SigningServices {
  readonly issuer: string;
  /** Variables with which cosign trusts this authority. They name files in the folder. */
  readonly forVerifying: Readonly<Record<string, string>>;
  /** Variables of a workflow that has this identity, which is a URL. */
  forSigningAs(identity: string): Readonly<Record<string, string>>;
  stop(): void;
}

/** Sigstore's extension for the issuer of the token. */
const issuerOid = "1.3.6.1.4.1.57264.1.1";

export async function startSigningServices(directory: string, cosign: string): Promise<SigningServices> {
  mkdirSync(directory, { recursive: true });
  const file = (name: string) => join(directory, name);
  const openssl = async (words: string) => (await run("openssl", words.split(" "), { timeoutMs: 60_000 })).stdout;
  await openssl(
    `req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=authority -keyout ${file("key")} -out ${file("root")}`,
  );
  const trust = ["trusted-root", "create", `--certificate-chain=${file("root")}`, `--out=${file("trusted-root.json")}`];
  await run(cosign, trust, { timeoutMs: 60_000 });

  const server = createServer((request, response) => {
    const isCertificate = request.method === "POST";
    (isCertificate ? certificateFor(request) : Promise.resolve(tokenFor(request))).then(
      (body) => response.writeHead(isCertificate ? 201 : 200).end(body),
      (error: unknown) => response.writeHead(500).end(String(error)),
    );
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  const issuer = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

  function tokenFor({ url = "" }: IncomingMessage): string {
    const claims = { iss: issuer, sub: new URL(url, issuer).searchParams.get("identity") };
    const parts = [{ alg: "RS256" }, claims, "unsigned"].map((part) =>
      Buffer.from(JSON.stringify(part)).toString("base64url"),
    );
    return JSON.stringify({ value: parts.join(".") });
  }

  async function certificateFor(request: IncomingMessage): Promise<string> {
    const { publicKey } = (await json(request)) as { publicKey: { content: string } };
    const [, claims = ""] = request.headers.authorization?.split(".") ?? [];
    const { sub } = JSON.parse(Buffer.from(claims, "base64url").toString()) as { sub: string };
    writeFileSync(file("public"), Buffer.from(publicKey.content, "base64"));
    const extensions = [
      "keyUsage=critical,digitalSignature",
      "extendedKeyUsage=codeSigning",
      `subjectAltName=critical,URI:${sub}`,
      `${issuerOid}=DER:${Buffer.from(issuer).toString("hex")}`,
    ];
    writeFileSync(file("extensions"), extensions.join("\n"));
    const leaf = await openssl(
      `x509 -new -subj /CN=workflow -force_pubkey ${file("public")} -extfile ${file("extensions")} -CA ${file("root")} -CAkey ${file("key")}`,
    );
    return leaf + readFileSync(file("root"), "utf8");
  }

  const forVerifying = {
    COSIGN_TRUSTED_ROOT: file("trusted-root.json"),
    SIGSTORE_ROOT_FILE: file("root"),
    COSIGN_INSECURE_IGNORE_TLOG: "true",
    COSIGN_INSECURE_IGNORE_SCT: "true",
  };
  const forSigningAs = (identity: string) => ({
    ...forVerifying,
    ACTIONS_ID_TOKEN_REQUEST_URL: `${issuer}/token?identity=${encodeURIComponent(identity)}`,
    ACTIONS_ID_TOKEN_REQUEST_TOKEN: "any",
    COSIGN_FULCIO_URL: issuer,
    COSIGN_INSECURE_SKIP_VERIFY: "true",
    COSIGN_TLOG_UPLOAD: "false",
  });
  return { issuer, forVerifying, forSigningAs, stop: () => void server.close() };
}
