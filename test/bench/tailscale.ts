/** Tailscale: each host is the subnet router of its container. The third host also runs the test control server and the relay. */
import { run } from "../../host/run.ts";
import { awaitLink, containerMtu } from "./ground.ts";
import { builtBy } from "./programs.ts";
import { routedWay } from "./routed.ts";
import type { Row } from "./row.ts";

const link = "tailscale0";
/** Keeps tailscaled from the machine's resolv.conf and D-Bus. */
export const confined = [
  "--mount",
  "sh",
  "-ec",
  'mount -t tmpfs none /run; mount --bind -o ro /etc /etc; exec "$@"',
  "sh",
];

export const tailscale: Row = {
  name: "tailscale",
  what: "Tailscale, ChaCha20-Poly1305, without its firewall rules and NAT",
  async start(ground) {
    const programs = await builtBy("tailscale.sh");
    const { third } = ground;
    await ground.start(third.host, `${programs}/tailscale-control`, [third.address]);
    const processes: number[] = [];
    for (const [index, { host }] of ground.hosts.entries()) {
      const own = `${ground.directory}/tailscale-${index + 1}`;
      const socket = `--socket=${own}.sock`;
      const daemon = [`${programs}/tailscaled`, socket, `--statedir=${own}`, "--port=41641", "--no-logs-no-support"];
      const environment = { TS_DEBUG_MTU: String(containerMtu), TS_LOGS_DIR: ground.directory, NO_PROXY: "*" };
      processes.push(await ground.start(host, "unshare", [...confined, ...daemon], environment));
      await awaitLink(host, link);
      const login = [`--login-server=http://${third.address}:9911`, `--hostname=h${index + 1}`, "--timeout=60s"];
      const routes = ["--accept-routes", `--advertise-routes=10.202.${index + 1}.0/24`, "--snat-subnet-routes=false"];
      const words = [socket, "up", ...login, ...routes, "--accept-dns=false", "--netfilter-mode=off"];
      await run(`${programs}/tailscale`, words, { netns: host, timeoutMs: 90_000 });
    }
    return { ...(await routedWay(ground, () => link, processes)), hasRelay: true };
  },
};
