/**
 * A tag on a fork: the steps of the release workflow run in a copy of this clone, and publish to a server on loopback. The tests then
 * use the release as its users would. They cannot show that GitHub's runners and Sigstore's public services behave the same.
 */
import { globSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { parse } from "yaml";
import { run } from "../../host/run.ts";
import { bootHostWith } from "./apt-or-dnf.ts";
import { convertPackage, copyClone, expectBoringSsl, hashOf, newSigningKey, version } from "./built.ts";
import { type Forge, startForge } from "./forge.ts";
import { type SigningServices, startSigningServices } from "./signing-services.ts";

type Variables = Readonly<Record<string, string>>;

interface Job {
  readonly permissions?: Variables;
  readonly steps: readonly { readonly run?: string; readonly env?: Variables }[];
}

const minute = 60_000;
const clone = fileURLToPath(new URL("../..", import.meta.url));
const cosign = join(clone, "build/release-programs/cosign");
const helm = join(clone, "build/kubernetes-clients/helm");
const tag = `v${version}`;

async function shell(directory: string, line: string, environment: Variables = {}): Promise<string> {
  const words = ["-euc", `cd "$1"; ${line}`, "sh", directory];
  return (await run("sh", words, { timeoutMs: 45 * minute, environment })).stdout;
}

test("actionlint accepts the workflows, and shellcheck the scripts", async () => {
  await shell(clone, "build/package-programs/bin/actionlint >&2");
  await shell(
    clone,
    "shellcheck -x -P SCRIPTDIR --severity=warning deploy/build deploy/*.sh deploy/*/*.sh test/*.sh test/runner/*.sh weave-cli/lab/*.sh test/package/*.sh test/package/whole-machine/*.sh test/kubernetes/k3s-guides/*.sh test/kubernetes/k3s-guides/k3s >&2",
  );
});

describe.runIf(process.arch === "x64")("a tag on a fork", () => {
  const directory = mkdtempSync(join(tmpdir(), "weave-release-"));
  const downloads = join(directory, "downloads");
  let forge: Forge;
  let signing: SigningServices;
  let notes = "";

  const repository = () => `https://${forge.host}/${forge.repository}`;
  const identityOf = (url: string) => `${url}/.github/workflows/release.yml@refs/tags/${tag}`;
  const image = () => `${forge.host}/fork/weave`;
  const download = (name: string) => join(downloads, name);
  const trust = () => ({
    SSL_CERT_FILE: forge.certificate,
    CURL_CA_BUNDLE: forge.certificate,
    ...signing.forVerifying,
  });
  /** Without credentials. */
  const asUser = (line: string) =>
    shell(downloads, line, { ...trust(), PATH: `${dirname(cosign)}:${process.env["PATH"]}` });

  beforeAll(async () => {
    forge = await startForge(join(directory, "forge"));
    signing = await startSigningServices(join(directory, "signing"), cosign);
    const fork = await copyClone(join(directory, "fork"));
    const remote = `https://${forge.owner}:${forge.token}@${forge.host}/${forge.repository}`;
    // Over HTTP/2, Debian 12's git can hang at the end of a large upload (https://github.com/git/git/pull/1608).
    await shell(fork, `git -c http.version=HTTP/1.1 push ${remote} HEAD:refs/heads/main HEAD:refs/tags/${tag}`, {
      GIT_SSL_CAINFO: forge.certificate,
    });
    await runWorkflow(fork);

    mkdirSync(downloads);
    const latest = await asUser(`curl -fsS https://${forge.host}/api/v1/repos/${forge.repository}/releases/latest`);
    const { assets, body } = JSON.parse(latest) as { assets: readonly { name: string }[]; body: string };
    for (const { name } of assets) await asUser(`curl -fsSLO ${repository()}/releases/download/${tag}/${name}`);
    notes = body;
  }, 60 * minute);
  afterAll(async () => {
    await forge.stop();
    signing.stop();
    rmSync(directory, { recursive: true, force: true });
  }, 5 * minute);

  /** Each `run` of the jobs that make the release, with the variables that it sets and those of a runner. */
  async function runWorkflow(fork: string): Promise<void> {
    const { env, jobs } = parse(readFileSync(join(fork, ".github/workflows/release.yml"), "utf8")) as {
      env: Variables;
      jobs: Record<"preflight" | "build" | "sign" | "publish", Job>;
    };
    // The steps also download packages, so they keep this machine's certificates.
    const certificates = join(directory, "certificates");
    await shell(
      directory,
      `cat "\${SSL_CERT_FILE:-/etc/ssl/certs/ca-certificates.crt}" ${forge.certificate} >${certificates}`,
    );
    const runner = {
      SSL_CERT_FILE: certificates,
      CURL_CA_BUNDLE: certificates,
      GITHUB_SERVER_URL: `https://${forge.host}`,
      GITHUB_API_URL: `https://${forge.host}/api/v1`,
      GITHUB_REPOSITORY: forge.repository,
      GITHUB_ACTOR: forge.owner,
      GITHUB_REF_NAME: tag,
      GITHUB_RUN_ID: "1",
    };
    const context: Variables = {
      "github.token": forge.token,
      "vars.REGISTRY": forge.host,
      "secrets.SIGNING_KEY": await newSigningKey(),
    };
    const expand = (value: string) => value.replace(/\$\{\{ (.*) \}\}/, (_, name: string) => context[name] ?? "");
    // The second publication replaces dnf's index, as each later release does.
    for (const { permissions, steps } of [jobs.preflight, jobs.build, jobs.sign, jobs.publish, jobs.publish]) {
      const identity = permissions?.["id-token"] === "write" ? signing.forSigningAs(identityOf(repository())) : {};
      for (const step of steps) {
        const own = Object.entries({ ...env, ...step.env }).map(([name, value]) => [name, expand(value)] as const);
        if (step.run !== undefined) await shell(fork, step.run, { ...runner, ...identity, ...Object.fromEntries(own) });
      }
    }
  }

  test("has all files, and the commands in its notes verify them", async () => {
    const perArchitecture = ["amd64", "arm64"].flatMap((architecture) => [
      `weave_${version}_${architecture}.deb`,
      `weave_${version}_${architecture}.cdx.json`,
      `weave-${version}-linux-${architecture}.tar.gz`,
    ]);
    const rpms = ["x86_64", "aarch64"].map((architecture) => `weave-${version}-1.${architecture}.rpm`);
    const files = [
      ...perArchitecture,
      ...rpms,
      "InRelease",
      "Packages",
      "weave.asc",
      `weave-${version}.tgz`,
      "weave.yaml",
      "install.sh",
      "provenance.json",
    ];
    expect(readdirSync(downloads).toSorted()).toEqual([...files, "SHA256SUMS", "SHA256SUMS.sigstore.json"].toSorted());
    const commands = notes.match(/^ {4}(cosign|sha256sum) .*$/gm) ?? [];
    expect(commands).toHaveLength(2);
    expect((await asUser(commands.join("\n"))).match(/: OK$/gm)).toHaveLength(files.length);
  });

  test("has provenance that names the commit and each file", async () => {
    const text = readFileSync(download("provenance.json"), "utf8");
    const { subject } = JSON.parse(text) as { subject: unknown[] };
    const names = readdirSync(downloads).filter((name) => !/^SHA256SUMS|^provenance/.test(name));
    for (const name of names) expect(subject).toContainEqual({ name, digest: { sha256: hashOf(download(name)) } });
    expect(text).toContain((await shell(join(directory, "fork"), "git rev-parse HEAD")).trim());
    expect(text).toContain(identityOf(repository()));
  });

  test("has the same packages as a build in another folder", { timeout: 15 * minute }, async () => {
    // The chart in a release's packages names that release's image.
    const named = { WEAVE_IMAGE: `${image()}:${version}` };
    const own = (await shell(clone, `sh deploy/debian/build.sh ${join(directory, "own")}`, named)).trim();
    for (const file of [own, await convertPackage(own, "archive")])
      expect(hashOf(download(basename(file)))).toBe(hashOf(file));
    // The signature changes the file, but not its header, which has the digest of the content.
    const rpm = await convertPackage(own, "rpm");
    const digestOf = (file: string) => shell(directory, `rpm --dbpath "$PWD/rpm" -qp --qf '%{SHA256HEADER}' ${file}`);
    expect(await digestOf(download(basename(rpm)))).toBe(await digestOf(rpm));
  });

  test("has a chart and a manifest that name the image by its digest, and both signatures", async () => {
    const digest = (await asUser(`skopeo inspect --raw docker://${image()}:${version} | sha256sum`)).slice(0, 64);
    const rendered = await asUser(`${helm} template weave oci://${image()}/charts/weave --version ${version}`);
    for (const text of [rendered, readFileSync(download("weave.yaml"), "utf8")]) {
      expect(new Set(text.match(/(?<= image: ).*/g))).toEqual(new Set([`${image()}:${version}@sha256:${digest}`]));
    }
    const signer = `--certificate-identity ${identityOf(repository())} --certificate-oidc-issuer ${signing.issuer}`;
    await asUser(`${cosign} verify ${signer} ${image()}:${version} ${image()}/charts/weave:${version}`);
  });

  test.for(["amd64", "arm64"])(
    "has an image for %s whose programs run",
    { timeout: 15 * minute },
    async (architecture) => {
      const [layers, root] = [join(directory, `layers-${architecture}`), join(directory, `root-${architecture}`)];
      await asUser(`skopeo copy --override-arch ${architecture} docker://${image()}:${version} dir:${layers}`);
      await shell(layers, `mkdir ${root} && tar -C ${root} -xf $(jq -r '.layers[0].digest[7:]' manifest.json)`);
      const inside = (line: string) =>
        shell(root, architecture === "arm64" ? `qemu-aarch64 -L . ./${line}` : `chroot . /${line}`);
      const [node = ""] = globSync("usr/libexec/weave/node_modules/*/bin/node", { cwd: root });
      const place = `${architecture === "arm64" ? root : ""}/usr/libexec/weave`;
      expect(await inside(`${node} ${place}/weave-cli/main.js --help`)).toContain("weave launch");
      const load = `for (const part of ["host", "datapath"]) console.log(typeof require("${place}/build/" + part + ".node"))`;
      expect(await inside(`${node} -e '${load}'`)).toBe("object\nobject\n");
      expect(await inside("usr/libexec/weave/build/weave-datapath 2>&1 || true")).toContain("--socket PATH is missing");
      expect(await inside("usr/bin/ip -Version")).toContain("iproute2");
      const emulator = architecture === "arm64" ? ["qemu-aarch64", "-L", root] : [];
      await expectBoringSsl(
        join(root, "usr/libexec/weave"),
        architecture,
        [...emulator, join(root, node)],
        join(directory, "fork"),
      );
    },
  );

  // Last, because the server moves into the host.
  test.for(["apt", "dnf"] as const)(
    "the line in the notes installs with %s",
    { timeout: 30 * minute },
    async (manager) => {
      const host = await bootHostWith(manager, directory);
      onTestFinished(() => host.end(), 5 * minute);
      await forge.moveTo(host.name);
      await host.ok("cp", forge.certificate.replace(directory, "/packages"), "/etc/ssl/certs/ca-certificates.crt");
      // Gitea lacks GitHub's address releases/latest/download, which apt uses by default.
      const options = manager === "apt" ? ` -s -- --version ${version}` : "";
      const result = await host.exec("sh", "-c", `${/^ {4}curl .*$/m.exec(notes)?.[0]}${options}`);
      expect(result).toMatchObject({ status: 0, stderr: "", stdout: expect.stringContaining(`with ${manager}`) });
      expect(await host.ok("weave", "version")).toContain(version);
    },
  );
});
