/** The signing and publishing of a release candidate, with a real Gitea. A tiny package stands in for the build, which `release.test.ts` covers. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, onTestFinished, test } from "vitest";
import { run } from "../../host/run.ts";
import { until } from "../lab/support/mesh-lab.ts";
import { newSigningKey, version } from "./built.ts";
import { startForge } from "./forge.ts";

const clone = join(import.meta.dirname, "../..");
const timeoutMs = 300_000;

const signAndPublish = `cd "$1"; out=$2
mkdir -p "$out/files" "$out/tree/DEBIAN"
printf '%s\\n' 'Package: weave' 'Version: 1' 'Architecture: all' 'Maintainer: none' 'Description: none' >"$out/tree/DEBIAN/control"
dpkg-deb --build "$out/tree" "$out/files"
tar -cf "$out/tree.tar" -C "$out/tree" .
skopeo --insecure-policy copy "tarball:$out/tree.tar" "oci:$out/image"
sh deploy/release/sign.sh "$out"
sh deploy/release/publish.sh "$out"`;

test("a release candidate is a prerelease, and changes nothing that apt or dnf follow", async () => {
  const directory = mkdtempSync(join(tmpdir(), "weave-candidate-"));
  onTestFinished(() => rmSync(directory, { recursive: true, force: true }));
  const forge = await startForge(join(directory, "forge"));
  onTestFinished(() => forge.stop());
  const api = `https://${forge.host}/api/v1`;
  const runner = {
    CURL_CA_BUNDLE: forge.certificate,
    GIT_SSL_CAINFO: forge.certificate,
    GITHUB_SERVER_URL: `https://${forge.host}`,
    GITHUB_API_URL: api,
    GITHUB_REPOSITORY: forge.repository,
    // As by hand, without cosign.
    GITHUB_RUN_ID: "",
    GITHUB_TOKEN: forge.token,
    REGISTRY: forge.host,
    SIGNING_KEY: await newSigningKey(),
  };
  const publish = (tag: string) =>
    run("sh", ["-euc", signAndPublish, "sh", clone, join(directory, tag)], {
      environment: { ...runner, GITHUB_REF_NAME: tag },
      timeoutMs,
    });
  const get = async (path: string) => {
    const url = `${api}/repos/${forge.repository}${path}`;
    const { stdout } = await run("curl", ["-fsS", url], { environment: runner, timeoutMs });
    return JSON.parse(stdout) as Readonly<Record<string, unknown>>;
  };
  const [release, candidate] = [`v${version}`, `v${version}-rc.1`];
  const remote = `https://${forge.owner}:${forge.token}@${forge.host}/${forge.repository}`;
  const references = ["heads/main", `tags/${release}`, `tags/${candidate}`].map((name) => `HEAD:refs/${name}`);
  await run("git", ["-C", clone, "push", remote, ...references], { environment: runner, timeoutMs });
  await until(async () => (await get(""))["empty"] === false, { what: "Gitea to process the push", everyMs: 500 });

  await publish(release);
  const index = await get("/releases/tags/repodata");
  await publish(candidate);

  expect(await get(`/releases/tags/${candidate}`)).toMatchObject({
    prerelease: true,
    body: expect.stringContaining(`/${candidate}/install.sh | sh -s -- --version ${version}-rc.1\n`),
  });
  expect(await get("/releases/latest")).toMatchObject({ tag_name: release, prerelease: false });
  expect(await get("/releases/tags/repodata")).toMatchObject({ id: index["id"], body: index["body"] });
});
