/** Certificates from the `openssl` command, for tests of TLS. */
import { execFileSync } from "node:child_process";

// Only `openssl ca` can issue an expired certificate in both OpenSSL 3.0 and 3.5.
const script = `set -e
new="openssl req -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes"
[ -e ca.pem ] || $new -x509 -subj "/CN=Company CA" -keyout ca.key -out ca.pem
printf '%s\\n' [own] database=ca.index serial=ca.serial copy_extensions=copy policy=names [names] CN=supplied >ca.conf
: >ca.index
$new -subj "/CN=$1" -addext "subjectAltName=DNS:$1" -keyout privkey.pem -out request.pem
openssl ca -batch -notext -config ca.conf -name own -cert ca.pem -keyfile ca.key -md sha256 -rand_serial -outdir . \\
  -startdate 20200101000000Z -enddate "$(date -u -d "$2 days" +%Y%m%d%H%M%SZ)" -in request.pem -out fullchain.pem`;

/** Writes `fullchain.pem` and `privkey.pem`, and the first time `ca.pem`. With negative `days` the certificate has expired. */
export function issueCertificate(directory: string, name: string, days = 2): void {
  execFileSync("sh", ["-c", script, "sh", name, String(days)], { cwd: directory, stdio: "pipe" });
}
