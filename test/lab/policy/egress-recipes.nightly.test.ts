/** docs/guides/egress-recipes.md with its own files and commands and the real tools, and what it says does not work. */
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { blocksIn, Reader } from "../applications/services/reader.ts";
import { soon } from "../support/container-lab.ts";
import type { LabProgram } from "../support/mesh-lab.ts";
import { egressLab, forbidden } from "../support/policy/egress-lab.ts";
import { chooseRelease } from "../support/runtimes/docker-host.ts";
import { install, provideImages, registry, startRegistry } from "./recipes/images.ts";

const guide = join(import.meta.dirname, "../../../docs/guides/egress-recipes");
const long = { timeout: 600_000 };

const lab = egressLab();
let reader: Reader;
let registryProgram: LabProgram | undefined;

const type = (script: string) => reader.type("h1", script);
/** Prints `hello` if the container can reach an unlisted address, and otherwise `denied`. */
const fetchUnlisted = `exec 2>/dev/null; timeout 3 wget -qO- ${forbidden.ipv4} || echo denied`;

/** Writes the files of a section, each of which has its path in a comment on its first line, and types the commands. */
async function follow(heading: string, ...languages: readonly string[]): Promise<void> {
  for (const text of languages.flatMap((language) => blocksIn(guide, heading, language))) {
    const path = /^(?:#|\/\/) (\S+)\n/.exec(text)?.[1] ?? expect.fail(`no path in: ${text}`);
    await lab.file(`projects/h1/${path}`, text);
  }
  await reader.follow(heading);
}

beforeAll(async () => {
  const tools = await install("tools.sh");
  await lab.startDockerWithStub(chooseRelease(28));
  registryProgram = await startRegistry(lab, tools);
  await provideImages(lab, tools);
  await lab.sh("h1", `ln -s ${tools}/bin/docker-buildx /usr/libexec/docker/cli-plugins`);
  // The tools and dockerd look for updates from the host. Reject that, so that only containers can cause a leak.
  const rules = `ip daddr ${forbidden.ipv4} reject; ip6 daddr ${forbidden.ipv6} reject`;
  await lab.sh("h1", `nft 'table inet updates { chain output { type filter hook output priority 0; ${rules}; }; }'`);
  // The tools must find the host's Docker client first, and must write nothing into the real home directory.
  const home = join(lab.directory, "home");
  await lab.sh(
    "h1",
    `mkdir -p ${home}/bin; ln -s /usr/bin/docker ${home}/bin; ln -s ${process.execPath} ${home}/bin/node`,
  );
  const prelude = `export HOME=${home} TMPDIR=${home} PATH=${home}/bin:${tools}/bin:$PATH`;
  reader = new Reader(lab, { guide, hostOfPrompt: { host: "h1" }, prelude });
}, 1_200_000);
afterAll(() => registryProgram?.stop());

test("a dev container with a database", long, async () => {
  await follow("A dev container with a database", "yaml", "jsonc");
  for (const name of ["shop-app-1", "shop-db-1"])
    expect(await type(`docker exec ${name} sh -c '${fetchUnlisted}'`), name).toBe("denied");
  expect(await lab.warnings("h1")).not.toContain("shop");
  expect(await lab.takeLeaks()).toEqual([]);
});

test("a CI job with a service container", long, async () => {
  await follow("A CI job with a service container", "yaml");
  expect(await type(`docker exec db sh -c '${fetchUnlisted}'`)).toBe("denied");
  expect(await lab.warnings("h1")).not.toContain("act-");
  expect(await lab.takeLeaks()).toEqual([]);
});

test("act mounts Docker's socket by default, and leaves the network for a job with services", long, async () => {
  const act = (job: object) =>
    lab
      .file("workflow.yaml", JSON.stringify({ on: "push", jobs: { job: { "runs-on": "ubuntu-latest", ...job } } }))
      .then((file) => type(`act -W ${file} --network ci --pull=false -P ubuntu-latest=${registry}/dev`));
  const steps = [{ run: fetchUnlisted, shell: "sh" }];
  expect(await act({ steps })).toContain("| denied");
  await soon(() => lab.sh("h1", "weave logs")).toMatch(/container act-\S+ .* mounts \/var\/run\/docker\.sock/);
  const services = { db: { image: "postgres:15", env: { POSTGRES_PASSWORD: "example" } } };
  expect(await act({ steps, services, container: `${registry}/dev` })).toContain("| hello");
  await lab.takeLeaks();
});

test("an image build", long, async () => {
  await follow("An image build", "dockerfile");
  const build = (flags: string) => type(`docker buildx build --builder restricted --no-cache ${flags} . 2>&1 || true`);
  expect(await build("")).toContain("bad address 'packages.example.org'");
  await lab.file("projects/h1/Unlisted", `FROM ${registry}/base\nRUN ${fetchUnlisted}\n`);
  expect(await build("--network host -f Unlisted")).toMatch(/^#\d+ [\d.]+ denied$/m);
  expect(await lab.warnings("h1")).toMatch(/buildx_buildkit_restricted0 .*--privileged/);
  expect(await lab.takeLeaks()).toEqual([]);
});

test("the default builder rejects the network, the old one obeys it, and a label restricts neither", long, async () => {
  const build = (buildkit: 0 | 1, flags: string) =>
    type(`DOCKER_BUILDKIT=${buildkit} docker build --no-cache -f Unlisted ${flags} . 2>&1 || true`);
  expect(await build(1, "--network builds")).toContain('network mode "builds" not supported');
  expect(await build(0, "--network builds")).toMatch(/^denied$/m);
  expect(await lab.takeLeaks()).toEqual([]);
  expect(await build(0, "--network weave --label weave.egress=")).toMatch(/^hello$/m);
  expect(await build(1, "--label weave.egress=")).toMatch(/^#\d+ [\d.]+ hello$/m);
});
