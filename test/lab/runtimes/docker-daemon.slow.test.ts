/** Docker as other packages start it: with its files elsewhere, in a mount namespace of its own as Ubuntu's snap, or hidden from the router. */
import { expect, test } from "vitest";
import { containerLab, soon } from "../support/container-lab.ts";

const lab = containerLab({ hosts: 2, containers: 0 });
const { sh, says } = lab;

test("a Docker with another pid file and private mounts gets the network, and its containers the mesh's names", async () => {
  const flags = ["--pidfile=/run/other.pid", "--exec-root=/run/snap.docker"];
  await lab.startDocker("h1", { release: 28, flags, wrapper: "unshare --mount" });
  const far = await lab.attach("h2", "--name far");
  await lab.settled();
  expect(await lab.known("h1", "far")).toBe(far.address);
  await sh("h1", "docker run -d --network weave --name near -l weave.route=default busybox");
  expect(await sh("h1", "stat -f -c %T /run/snap.docker/netns/*")).not.toContain("nsfs");
  expect(await sh("h1", "docker exec near nslookup -type=a far")).toContain(far.address);
  expect(await sh("h1", "docker exec near cat /etc/hosts")).not.toContain("::ffff:");
  await soon(() => sh("h1", "docker exec near ip rule")).toContain("32701");
  expect(await says("h1", "weave status")).not.toMatch(/dockerd|Docker|the container|! container /);
});

test("a proxy keeps 500 aliases, and status names a container with more names than a record holds", async () => {
  const run = (name: string, count: number) =>
    sh("h1", `docker run -d --network weave --name ${name} $(seq -f --network-alias=${name}%g ${count}) busybox`);
  await run("proxy", 500);
  await soon(() => lab.known("h2", "proxy500")).toMatch(/^10\./);
  await run("nn", 2_100);
  await soon(() => lab.warnings("h1")).toMatch(/nn has 21\d\d DNS names .* the limit is 2048/);
  await sh("h1", "docker exec nn ping -c1 -w30 proxy500; docker rm -f nn");
  await soon(() => lab.warnings("h1")).not.toContain("the limit is");
});

test("weave attach adds a network with its names to a container of Docker, and weave detach leaves the multicast route", async () => {
  await sh("h1", "weave network add back");
  const db = await lab.attach("h1", "--network back --name db");
  await sh("h1", "docker run -d --network weave --name both busybox; weave attach --network back both");
  expect(await sh("h1", "docker exec both nslookup -type=a db")).toContain(db.address);
  await sh("h1", "docker restart -t0 both; weave attach --network back both; weave detach --network back both");
  expect(await sh("h1", "docker exec both ip route get 239.1.1.1")).toContain("dev eth0");

  await sh("h1", "docker run -d --name attached busybox; weave attach --network back attached");
  expect(await says("h1", "docker network connect weave attached")).toContain(
    "Use weave attach to add this network too",
  );
  await sh("h1", "docker rm -f both attached");
});

test("a Docker whose process the router cannot find still works, and status says what is lost", async () => {
  const wrapper = await lab.file("renamed", 'ln -s "$(command -v "$1")" /run/engine; shift; exec /run/engine "$@"');
  await lab.startDocker("h2", { release: 28, wrapper: `sh ${wrapper}` });
  await sh("h2", "docker run --rm --network weave busybox ping -c1 -w30 proxy");
  expect(await says("h2", "weave status")).toMatch(/cannot see the dockerd process.*\/etc\/hosts/s);
});
