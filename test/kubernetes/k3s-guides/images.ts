/**
 * The images that k3s and weave's chart name, without a registry. metrics-server is the real program in k3s's version, and CoreDNS an
 * older release. The images of k3s's Helm job and load balancer are scripts around helm and iptables: ours do the same in a few lines.
 */
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { run } from "../../../host/run.ts";
import { archiveLayers, packLayer } from "../../lab/support/runtimes/image-archive.ts";
import { makeBusyboxImage } from "../../lab/support/runtimes/podman-host.ts";
import { goProgram, longBuild, programImage, root, standardPath, weaveImage } from "../real-cluster/images.ts";

export const k3sDirectory = join(root, "build/k3s");

/** k3s's Helm controller calls it with `install ARGUMENTS...` or `delete`. */
const helmJob = `export HOME=/home/klipper-helm
[ "$1" = install ] || exec helm uninstall "$NAME" --namespace "$TARGET_NAMESPACE" --ignore-not-found
shift
base64 -d "/chart/$NAME.tgz.base64" >/tmp/chart.tgz
for file in /config/*.yaml; do set -- "$@" --values "$file"; done
exec helm upgrade --install "$NAME" /tmp/chart.tgz "$@"`;

/** ServiceLB gives the pod a hostPort, and tells it the Service's address. */
const loadBalancer = `iptables -t nat -A PREROUTING -p "$DEST_PROTO" --dport "$SRC_PORT" -j DNAT --to "$DEST_IPS:$DEST_PORT"
iptables -t nat -A POSTROUTING -d "$DEST_IPS" -j MASQUERADE
trap exit TERM
sleep infinity & wait`;

const copyIptables = `program=$(readlink -f /usr/sbin/iptables-nft); cp "$program" bin/iptables
extensions=$(ls /usr/lib/*/xtables/lib*t_[DM][NA][AS]*.so /usr/lib/*/xtables/libxt_NAT.so /usr/lib/*/xtables/libxt_tcp.so 2>/dev/null || true)
{ ldd "$program" | grep -o '/[^ ]*'; echo "$extensions"; echo /etc/protocols; } | xargs cp --dereference --parents -t .`;

/** Writes docker archives into `directory`, and returns their paths. `directory/root` then has busybox. */
export async function k3sImages(directory: string): Promise<readonly string[]> {
  await makeBusyboxImage(directory);
  const names = (await readFile(join(k3sDirectory, "images"), "utf8")).trim().split("\n");
  const named = (part: string) => `docker.io/${names.find((name) => name.includes(part))}`;
  const pause = { [named("pause")]: { Entrypoint: ["/bin/sleep", "infinity"] } };
  const busybox = { "docker.io/library/busybox:1.37": { Cmd: ["sh"] } };
  const layer = await packLayer(join(directory, "root"), join(directory, "root.tar"));
  return [
    await archiveLayers(join(directory, "pause.tar"), [layer], standardPath, { ...pause, ...busybox }),
    await programImage(directory, named("coredns"), join(root, "build/kubernetes/coredns/bin/coredns")),
    await programImage(directory, named("metrics-server"), await goProgram("metrics-server")),
    await scriptImage(directory, named("klipper-helm"), helmJob, `cp "${root}/build/kubernetes-clients/helm" bin/`),
    await scriptImage(directory, named("klipper-lb"), loadBalancer, copyIptables),
    await weaveImage(directory),
  ];
}

/** An image with busybox that runs `entry`. The script `fill` runs in its root folder, and adds programs. */
async function scriptImage(directory: string, image: string, entry: string, fill: string): Promise<string> {
  const tree = join(directory, image.replaceAll(/\W/g, "-"));
  await run("sh", ["-euc", `cp -a "$1/root" "$2"; cd "$2"; ${fill}`, "sh", directory, tree], longBuild);
  const command = { Entrypoint: ["/bin/sh", "-euc", entry, "entry"] };
  // The Helm job must not run as root.
  const user = image.includes("helm") ? { User: "1000" } : {};
  return archiveLayers(`${tree}.tar`, [await packLayer(tree, `${tree}-layer.tar`)], standardPath, {
    [image]: { ...command, ...user },
  });
}
