/**
 * The images that Kubernetes' tests name, without a registry. All are one file system: agnhost and CoreDNS, busybox, and the
 * tools that agnhost's own image has, copied from this machine.
 */
import { join } from "node:path";
import { run } from "../../../host/run.ts";
import { archiveLayers, type ImageCommand, packLayer } from "../../lab/support/runtimes/image-archive.ts";
import { longBuild, root, standardPath } from "../real-cluster/images.ts";

const agnhost = { Entrypoint: ["/agnhost"], Cmd: ["pause"] };
const shell = { Cmd: ["sh"] };
/** By the image's name without registry and tag. The tests only start nginx, and send it nothing. */
const commands: Readonly<Record<string, ImageCommand>> = {
  agnhost,
  pause: agnhost,
  nginx: agnhost,
  busybox: shell,
  "jessie-dnsutils": shell,
  "distroless-iptables": shell,
  "regression-issue-74839": { Entrypoint: ["/regression-issue-74839"] },
};

// Debian's busybox is not the shell, because it would prefer its own nc and wget.
const fill = `set -e; build=$2
cp -a "$1/root" "$1/tests" && cd "$1/tests"
for name in bash conntrack curl dash dig getent ip nc.openbsd nslookup ss wget; do
  program=$(command -v $name)
  cp --remove-destination "$program" bin/
  ldd "$program" | grep -o '/[^ ]*' | xargs cp --dereference --parents --update -t .
done
# The loader needs its cache for a library outside the standard directories, such as the libstdc++ of a newer GCC.
cp /etc/ld.so.cache etc/
chroot . /bin/dig -v
ln -sf dash bin/sh && ln -sf nc.openbsd bin/nc
echo "hosts: files dns" >etc/nsswitch.conf
mkdir uploads && chmod 1777 tmp uploads
cp "$build/go/agnhost" agnhost-whole
cp "$build/go/agnhost-front" agnhost
cp "$build/go/regression-issue-74839" "$build/kubernetes/coredns/bin/coredns" .
openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=localhost -keyout localhost.key -out localhost.crt
chmod 644 localhost.key`;

/** The full names, as the tests ask for them. */
export async function imageNames(): Promise<string[]> {
  const { stdout } = await run(join(root, "build/go/e2e.test"), ["--list-images"], longBuild);
  return stdout.trim().split("\n");
}

export const shortName = (image: string): string => /([^/]+):[^:]+$/.exec(image)?.[1] ?? "";

/** Writes the docker archive into a cluster's folder. `more`: further names of agnhost. */
export async function testImages(directory: string, more: readonly string[]): Promise<string> {
  await run("sh", ["-c", fill, "sh", directory, join(root, "build")], longBuild);
  const images = [...(await imageNames()), ...more].flatMap((image) => {
    const command = commands[shortName(image)];
    return command === undefined ? [] : [[image, command] as const];
  });
  const layer = await packLayer(join(directory, "tests"), join(directory, "tests-layer.tar"));
  return await archiveLayers(join(directory, "tests.tar"), [layer], standardPath, Object.fromEntries(images));
}
